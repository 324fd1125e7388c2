package restoring

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/format/counts"
)

// configure restores the settings and bucket types from the backup's header. It changes nothing if
// an existing bucket type is incompatible with the backup.
func (r *restorer) configure(ctx context.Context) error {
	admin := r.Cluster.Client.Admin()
	list, err := admin.ListBucketTypes(ctx, &ringdv1.ListBucketTypesRequest{})
	if err != nil {
		return err
	}
	present := make(map[string]*ringdv1.BucketType)
	for _, t := range list.BucketTypes {
		present[t.Name] = t
		if saved := r.types[t.Name]; saved != nil && (saved.Data != t.Data || saved.Precision != t.Precision) {
			return fmt.Errorf("bucket type %s has another data type or precision than in the backup, and that can't be changed: restore the other types with --bucket-type, or use another cluster", t.Name)
		}
		if saved := r.types[t.Name]; saved.GetStrict() && !t.Strict {
			return fmt.Errorf("bucket type %s is strict in the backup but not in this cluster, and that can't be changed: restore the other types with --bucket-type, or use another cluster", t.Name)
		}
		if r.types[t.Name] != nil && t.Strict && t.HomeElsewhere {
			return fmt.Errorf("bucket type %s is a mirror in this cluster, so its keys can't be changed: restore the other types with --bucket-type, and this one at its home site", t.Name)
		}
		if r.types[t.Name] != nil && t.ReadOnly {
			return fmt.Errorf("bucket type %s is read-only in this cluster, which is a standby: restore the other types with --bucket-type, and this one at the main site", t.Name)
		}
	}
	if err := r.raiseVersionFloor(ctx, admin, present); err != nil {
		return fmt.Errorf("raising the versions of strict keys: %w", err)
	}
	if r.isWhole() {
		if err := r.restoreSettings(ctx, admin); err != nil {
			return fmt.Errorf("restoring the settings: %w", err)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.types)) {
		if err := r.refuseGroups(ctx, r.types[name]); err != nil {
			return fmt.Errorf("restoring bucket type %s: %w", name, err)
		}
		if err := r.restoreType(ctx, admin, r.types[name], present[name]); err != nil {
			if present[name] == nil && exists(ctx, admin, name) {
				// The type was created meanwhile, by a service that is starting or by an earlier
				// attempt whose response was lost. Start over.
				return r.configure(ctx)
			}
			return fmt.Errorf("restoring bucket type %s: %w", name, err)
		}
	}
	return nil
}

// exists reports whether the cluster has the named bucket type. It returns false if the lookup
// fails.
func exists(ctx context.Context, admin ringdv1.AdminClient, name string) bool {
	list, _ := admin.ListBucketTypes(ctx, &ringdv1.ListBucketTypesRequest{})
	return slices.ContainsFunc(list.GetBucketTypes(), func(t *ringdv1.BucketType) bool { return t.Name == name })
}

// restoreType restores one bucket type, given its definitions in the backup (saved) and in the
// cluster (present). If the latter is nil, it creates the type. Otherwise it either keeps the
// current options or applies the backup's.
func (r *restorer) restoreType(
	ctx context.Context, admin ringdv1.AdminClient, saved, present *ringdv1.BucketType,
) error {
	wanted := r.fitted(saved, present)
	if present == nil {
		return r.storeType(ctx, admin, wanted, nil)
	}
	if present.Shared {
		r.notef("bucket type %s is shared: its links carry the restored keys to other sites", saved.Name)
	}
	if present.Separator != saved.Separator {
		r.notef("bucket type %s keeps its separator %q; the backup has %q",
			saved.Name, present.Separator, saved.Separator)
		wanted.Separator = present.Separator
	}
	if present.Strict && !saved.Strict {
		r.notef("bucket type %s is strict in this cluster, so it keeps its options, and only the newest sibling of each key is restored", saved.Name)
		return nil
	}
	if slices.Contains(r.journal.state.PostponedRates, saved.Name) {
		wanted.RequestRate = present.RequestRate
	}
	if slices.Contains(r.journal.state.PostponedQuotas, saved.Name) {
		wanted.BytesMax = present.BytesMax
		wanted.BucketQuotas = present.BucketQuotas
	}
	differing := differences(wanted, present)
	if len(differing) == 0 {
		return nil
	}
	// Every cluster already has the default bucket type, so a restore can't create it. Instead, apply
	// the backup's options to it if it is still empty.
	takes := r.Overwrite && len(r.Buckets) == 0
	if !takes && r.isWhole() && r.isOtherCluster() && present.Name == DefaultBucketType {
		var err error
		if takes, err = r.isDefaultTypeEmpty(ctx); err != nil {
			return err
		}
	}
	if takes {
		r.notef("bucket type %s gets these options from the backup: %v", saved.Name, differing)
		return r.storeType(ctx, admin, wanted, present)
	}
	r.notef("bucket type %s keeps options that differ from the backup: %v", saved.Name, differing)
	if present.GetLastWriteWins() && !saved.GetLastWriteWins() {
		r.notef("bucket type %s has last_write_wins, so only the newest sibling of each key is restored", saved.Name)
	}
	return nil
}

func (r *restorer) isDefaultTypeEmpty(ctx context.Context) (bool, error) {
	for _, err := range r.Cluster.Client.Buckets(ctx) {
		return false, err
	}
	return true, nil
}

// fitted adapts a bucket type from the backup to this cluster: it adjusts the replication factor,
// and caps the quorums at that factor. If the type already has a change feed in the cluster, the
// feed stays on, because disabling it would invalidate its readers' positions.
func (r *restorer) fitted(saved, present *ringdv1.BucketType) *ringdv1.BucketType {
	t := proto.CloneOf(saved)
	// These three fields are managed by cross-site replication, so ignore the backup's values.
	t.Shared = present.GetShared()
	t.HomeElsewhere = present.GetHomeElsewhere()
	t.ReadOnly = present.GetReadOnly()
	if !records.HasFeed(saved) {
		t.FeedRetention = present.GetFeedRetention()
	}
	if present != nil {
		t.N = present.N
		t.Everywhere = present.Everywhere
		// A restore never removes an index.
		t.Indexes = slices.Compact(slices.Sorted(slices.Values(append(t.Indexes, present.Indexes...))))
		if present.GetOrdered() {
			t.Ordered = present.Ordered
		}
		// Nor does it remove a quota.
		t.BytesMax = cmp.Or(t.BytesMax, present.BytesMax)
		if len(t.BucketQuotas) == 0 {
			t.BucketQuotas = present.BucketQuotas
		}
	} else if t.Everywhere || t.N > r.status.Replicas {
		t.N = r.status.Replicas
	} else if t.N < r.status.Replicas && t.N == r.savedReplicas() {
		counts.Widen(t, r.status.Replicas)
	}
	if replicasText(t) != replicasText(saved) {
		r.notef("bucket type %s has n=%s in this cluster; the backup has n=%s",
			t.Name, replicasText(t), replicasText(saved))
	}
	quorums := []*ringdv1.Count{t.R, t.W, t.Pr, t.Pw, t.Dw}
	if present.GetN() > saved.N &&
		slices.ContainsFunc(quorums, func(c *ringdv1.Count) bool { return c.GetNumber() > 0 }) {
		r.notef("bucket type %s keeps its quorums: the numbers in the backup are meant for fewer replicas", t.Name)
		t.R = present.R
		t.W = present.W
		t.Pr = present.Pr
		t.Pw = present.Pw
		t.Dw = present.Dw
	}
	for _, count := range quorums {
		if count.GetNumber() > t.N {
			count.Count = &ringdv1.Count_Number{Number: t.N}
		}
	}
	return t
}

func replicasText(t *ringdv1.BucketType) string {
	if t.Everywhere {
		return "all"
	}
	return fmt.Sprint(t.N)
}

// differences names the options in which two bucket types differ.
func differences(a, b *ringdv1.BucketType) []string {
	var names []string
	fields := a.ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		if f := fields.Get(i); !a.ProtoReflect().Get(f).Equal(b.ProtoReflect().Get(f)) {
			names = append(names, string(f.Name()))
		}
	}
	return names
}
