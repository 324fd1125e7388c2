package restoring

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/bytesize"
)

const diskReserveSetting = "disk_reserve_bytes"

// restoreSettings applies the settings of the backup, with these exceptions:
//   - Without Overwrite, it changes only settings that are at their defaults, and none at all in
//     the cluster that was backed up.
//   - It never changes the settings of scheduled backups, so that a restore can't stop backups or
//     cause old ones to be pruned.
//   - It postpones stricter limits. restoreLimits applies them after the records are restored.
//   - It skips version_floor (see version_floor.go).
func (r *restorer) restoreSettings(ctx context.Context, admin ringdv1.AdminClient) error {
	present, err := admin.GetSettings(ctx, &ringdv1.GetSettingsRequest{})
	if err != nil {
		return err
	}
	changes, unknown := make(map[string]string), maps.Clone(r.backup.Settings)
	r.lowerLimits = make(map[string]string)
	for _, s := range present.Settings {
		delete(unknown, s.Name)
		saved, ok := r.backup.Settings[s.Name]
		if !ok {
			saved = s.DefaultValue
		}
		isUnset := r.isOtherCluster() && s.Value == s.DefaultValue
		takes := !strings.HasPrefix(s.Name, "backup_") && (r.Overwrite || isUnset)
		isAmount := s.Kind == ringdv1.Setting_BYTES || s.Kind == ringdv1.Setting_COUNT
		switch {
		case saved == s.Value, s.Name == versionFloorSetting:
		case !takes:
			r.notef("setting %s stays %s; the backup has %s", s.Name, s.Value, saved)
		case s.Name == diskReserveSetting && amountOf(saved) > amountOf(s.Value):
			r.higherReserve = saved
		case s.Name != diskReserveSetting && isAmount && amountOf(saved) < amountOf(s.Value):
			r.lowerLimits[s.Name] = saved
			r.notef("setting %s changes from %s to %s, as in the backup, once all records are restored",
				s.Name, s.Value, saved)
		default:
			changes[s.Name] = saved
			r.notef("setting %s changes from %s to %s, as in the backup", s.Name, s.Value, saved)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(unknown)) {
		r.notef("setting %q is left out: the cluster does not know it", name)
	}
	err = r.updateSettings(ctx, changes)
	if errors.Is(err, client.ErrInvalid) && len(r.lowerLimits) > 0 {
		// Some size settings share a combined limit, so raising one may require lowering another. Retry
		// with the postponed lower limits included.
		maps.Copy(changes, r.lowerLimits)
		return r.updateSettings(ctx, changes)
	}
	return err
}

func (r *restorer) updateSettings(ctx context.Context, values map[string]string) error {
	if len(values) == 0 {
		return nil
	}
	_, err := r.Cluster.Client.Admin().UpdateSettings(ctx, &ringdv1.UpdateSettingsRequest{Values: values})
	return err
}

// amountOf parses the value of a size or count setting. It returns 0 if the text is invalid.
func amountOf(text string) int64 {
	n, _ := bytesize.Parse(text)
	return n
}
