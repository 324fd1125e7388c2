package restoring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// The versions of strict (linearizable) keys serve as fencing tokens. The backed-up cluster may
// have issued more tokens after the backup, even for keys that the backup lacks. A restore into
// another cluster therefore raises the version floor, the lower bound for new versions, above any
// version that the old cluster can have reached. replica/register/DESIGN.md describes the layout of a
// version.
const (
	versionFloorSetting = "version_floor"
	// floorStep is the base amount by which a restore raises the version_floor setting, so that new
	// versions exceed those that the old cluster issued after the backup. Versions jump at each
	// disaster recovery and each change of a key's Paxos leader. floorStep allows for 15 recoveries,
	// followed by 2^30 leader changes.
	floorStep = 1 << 56
	// floorPerTick makes a later restore of the same backup yield higher versions: version_floor rises
	// by this much for each floorTick of the backup's age, up to floorAgeMax. A key's version rises by
	// the same amount when its Paxos leader changes.
	floorPerTick = 1 << 20
	floorTick    = 10 * time.Millisecond
	floorAgeMax  = 10 * 365 * 24 * time.Hour
	// floorAgeSpread is the range of the random offset that floorStepAt uses if a backup's age is
	// negative or above floorAgeMax.
	floorAgeSpread = 100 * 24 * time.Hour
)

// floorStepAt returns the amount by which to raise the version_floor setting when restoring a
// backup of the given age. A negative or excessive age means that a clock is wrong. It is replaced
// with a random age, so that two clusters restored from one backup still issue different versions.
func floorStepAt(age time.Duration) uint64 {
	switch {
	case age < 0:
		age = -rand.N(floorAgeSpread)
	case age > floorAgeMax:
		age = floorAgeMax + rand.N(floorAgeSpread)
	}
	return uint64(floorStep + int64(age/floorTick)*floorPerTick)
}

// raiseVersionFloor ensures that new versions of strict (linearizable) keys exceed all versions
// that the backed-up cluster has issued. When restoring into that same cluster, this is needed only
// if a strict bucket type has since been deleted. A whole restore into another cluster always needs
// it, because the old cluster may have created its first strict type after the backup.
func (r *restorer) raiseVersionFloor(
	ctx context.Context, admin ringdv1.AdminClient, present map[string]*ringdv1.BucketType,
) error {
	beginsAnew := func(t *ringdv1.BucketType) bool { return t.Strict && (r.isOtherCluster() || present[t.Name] == nil) }
	replacesCluster := r.isWhole() && r.isOtherCluster()
	if !replacesCluster && !slices.ContainsFunc(slices.Collect(maps.Values(r.types)), beginsAnew) {
		return nil
	}
	saved, err := strconv.ParseUint(cmp.Or(r.backup.Settings[versionFloorSetting], "0"), 10, 63)
	if err != nil {
		return fmt.Errorf("parsing the backup's %s: %w", versionFloorSetting, err)
	}
	floor := strconv.FormatUint(saved+floorStepAt(time.Since(r.backup.Started)), 10)
	_, err = admin.UpdateSettings(ctx, &ringdv1.UpdateSettingsRequest{
		Values: map[string]string{versionFloorSetting: floor},
	})
	switch {
	case err == nil:
		r.notef("strict keys get new versions, above all versions and fencing tokens of the cluster of the backup (%s)",
			versionFloorSetting)
	case errors.Is(err, client.ErrDenied), errors.Is(err, client.ErrInvalid), errors.Is(err, client.ErrPrecondition):
		r.notef(`strict keys get new versions, which may be LOWER than the fencing tokens of the cluster of the backup, until an administrator runs "ringctl settings set %s %s": %v`,
			versionFloorSetting, floor, err)
	default:
		return err
	}
	return nil
}
