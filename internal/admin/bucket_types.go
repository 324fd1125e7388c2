package admin

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/format/counts"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
)

// bucketTypesMax bounds the bucket types, because members save and send the cluster state as a whole.
// A restore may exceed it, since a cluster of an earlier release may have had more.
const bucketTypesMax = 1000

// CreateBucketType implements ringdv1.AdminServer.
func (s *Admin) CreateBucketType(
	ctx context.Context, r *ringdv1.CreateBucketTypeRequest,
) (*ringdv1.CreateBucketTypeResponse, error) {
	clusterState, err := freshState(ctx, s.backend)
	if err != nil {
		return nil, err
	}
	if r.GetBucketType().GetName() == request.CallsType && !r.Restored {
		// A restore is exempt, because the backup may come from a release that did not reserve this name.
		return nil, grpcfront.StatusOf(replica.Invalid("name",
			"%q is reserved, because grants use that type name for the permission to call services: choose another name",
			request.CallsType))
	}
	n := int(r.GetBucketType().GetN())
	if n == 0 {
		n = clusterState.Ring.Replicas()
	}
	made := replica.NewBucketType(r.GetBucketType().GetName(), n)
	switch asked := r.GetBucketType(); {
	case asked.GetStrict():
		made = replica.NewStrictBucketType(made.Name, n)
		made.Everywhere = asked.GetEverywhere() // invalid for a strict type; copied so that validation rejects it
	case asked.GetEverywhere():
		made = replica.NewBucketTypeEverywhere(made.Name, n)
	}
	made.Data = replica.DataType{
		Kind:      crdt.Kind(r.GetBucketType().GetData()),
		Precision: int(r.GetBucketType().GetPrecision()),
	}
	if made.Data.Kind == crdt.HyperLogLog && made.Data.Precision == 0 {
		made.Data.Precision = crdt.PrecisionDefault
	}
	t, err := updateType(made, r.BucketType)
	if err == nil {
		err = s.changes.change(ctx, func(clusterState *state.State) (state.Command, error) {
			create, err := dryRun(clusterState, state.Command{CreateBucketType: &t})
			if n := len(clusterState.BucketTypes); err == nil && n >= bucketTypesMax && !r.Restored {
				err = replica.Errorf(replica.KindPrecondition,
					"the cluster has %d bucket types, and the limit is %d: use one of them, which can have any number of buckets", n, bucketTypesMax)
			}
			return create, err
		})
	}
	if replica.KindOf(err) == replica.KindPrecondition {
		// The type may exist because another client has just created it. Send the newest cluster
		// state to the other members, because this client may use the type immediately.
		if _, err := freshState(ctx, s.backend); err == nil {
			s.backend.Spread()
		}
	}
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	s.backend.Spread()
	return &ringdv1.CreateBucketTypeResponse{BucketType: typeTo(t)}, nil
}

// UpdateBucketType implements ringdv1.AdminServer.
func (s *Admin) UpdateBucketType(
	ctx context.Context, r *ringdv1.UpdateBucketTypeRequest,
) (*ringdv1.UpdateBucketTypeResponse, error) {
	if _, err := s.state(); err != nil {
		return nil, err
	}
	var t replica.BucketType
	areLosersChecked := false
	change := func(clusterState *state.State) (state.Command, error) {
		was, err := bucketTypeOf(clusterState, r.GetBucketType().GetName())
		if err != nil {
			return state.Command{}, err
		}
		if err := request.CheckTypeCondition(ctx, typeTo(was)); err != nil {
			return state.Command{}, err
		}
		if t, err = withoutIndexes(was, r.RemoveIndexes); err != nil {
			return state.Command{}, err
		}
		if t, err = updateType(t, r.BucketType); err != nil {
			return state.Command{}, err
		}
		if r.FeedOn && r.BucketType.FeedRetention == nil && !t.Feed.IsOn() {
			setRetention(&t, request.FeedRetentionDefault)
		}
		// The following fields can't be changed. They are copied so that the command is refused if they differ.
		if n := int(r.GetBucketType().GetN()); n != 0 {
			t.N = n
		}
		if data := r.GetBucketType().GetData(); data != ringdv1.DataKind_DATA_KIND_NONE {
			t.Data.Kind = crdt.Kind(data)
		}
		if precision := r.GetBucketType().GetPrecision(); precision != 0 {
			t.Data.Precision = int(precision)
		}
		t.Everywhere = t.Everywhere || r.GetBucketType().GetEverywhere()
		t.Linearizable = t.Linearizable || r.GetBucketType().GetStrict()
		update, err := dryRun(clusterState, state.Command{UpdateBucketType: &t, TypeWas: &was})
		err = cmp.Or(err, checkResolutionChange(was, t))
		if err == nil && was.LastWriteWins && !t.LastWriteWins && !areLosersChecked {
			err = errLosersUnchecked
		}
		return update, err
	}
	err := s.backend.Change(ctx, change)
	if errors.Is(err, errLosersUnchecked) {
		if err = s.checkNoLosers(ctx, t.Name); err == nil {
			areLosersChecked = true
			err = s.backend.Change(ctx, change)
		}
	}
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	s.backend.Spread()
	return &ringdv1.UpdateBucketTypeResponse{BucketType: typeTo(t)}, nil
}

// errLosersUnchecked ends a change of the cluster state that has to wait for checkNoLosers. That check may
// take longer than a change is allowed to.
var errLosersUnchecked = errors.New("the losers of last-write-wins are not checked yet")

// checkNoLosers returns an error if a key of a bucket type would gain siblings without last-write-wins.
func (s *Admin) checkNoLosers(ctx context.Context, bucketType string) error {
	hasLosers, err := s.backend.HasLosers(ctx, bucketType)
	switch {
	case err != nil:
		return replica.Errorf(replica.KindUnavailable,
			"last_write_wins stays on, because the keys of bucket type %q could not be read from all owners: %v", bucketType, err)
	case hasLosers:
		return replica.Errorf(replica.KindPrecondition,
			"without last_write_wins, overwritten or deleted values of bucket type %q would come back: "+
				`pause its writers, erase these values with "ringctl purge --wait", and try again`, bucketType)
	}
	return nil
}

// checkResolutionChange returns an error if an update from was to t must not change how the type
// resolves conflicts. Stored keys have all their siblings, so such a change alters what reads show.
// The cluster state does not check this, because the raft log of release 0.8 may have such updates.
func checkResolutionChange(was, t replica.BucketType) error {
	isChanged := t.LastWriteWins != was.LastWriteWins || t.Data.DisableWins != was.Data.DisableWins
	if isChanged && was.Feed.IsOn() && t.Feed.IsOn() {
		return replica.Errorf(replica.KindPrecondition,
			"another conflict resolution changes values of bucket type %q, and its feed would not report that: switch the feed off first", t.Name)
	}
	return nil
}

// dryRun applies c to a copy of the cluster state, and returns c and the resulting error. This
// keeps refused commands out of the raft log. They may use newer features, such as strict bucket
// types or feeds, and a member of an older release exits on a command that it can't decode.
func dryRun(clusterState *state.State, c state.Command) (state.Command, error) {
	_, err := clusterState.Apply(c)
	return c, err
}

// ListBucketTypes implements ringdv1.AdminServer.
func (s *Admin) ListBucketTypes(
	ctx context.Context, _ *ringdv1.ListBucketTypesRequest,
) (*ringdv1.ListBucketTypesResponse, error) {
	clusterState, _, err := latestState(ctx, s.backend)
	if err != nil {
		return nil, err
	}
	out := new(ringdv1.ListBucketTypesResponse)
	for _, t := range clusterState.BucketTypes {
		out.BucketTypes = append(out.BucketTypes, visibleType(ctx, t))
	}
	slices.SortFunc(out.BucketTypes, func(a, b *ringdv1.BucketType) int { return cmp.Compare(a.Name, b.Name) })
	return out, nil
}

// DescribeBucketType implements ringdv1.AdminServer.
func (s *Admin) DescribeBucketType(
	ctx context.Context, r *ringdv1.DescribeBucketTypeRequest,
) (*ringdv1.DescribeBucketTypeResponse, error) {
	if _, err := s.state(); err != nil {
		return nil, err
	}
	// Clients call this RPC before reading or writing data, so it must not wait for the raft leader.
	t, err := s.backend.BucketType(ctx, r.Name)
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	return &ringdv1.DescribeBucketTypeResponse{BucketType: visibleType(ctx, t)}, nil
}

func bucketTypeOf(clusterState *state.State, name string) (replica.BucketType, error) {
	t, ok := clusterState.BucketType(name)
	if !ok {
		return t, replica.NoBucketType(name)
	}
	return t, nil
}

// updateType returns t updated with the fields that are set in r.
func updateType(t replica.BucketType, r *ringdv1.BucketType) (replica.BucketType, error) {
	if r == nil {
		return t, replica.Invalid("bucket_type", "is missing")
	}
	if ringdv1.DataKind(crdt.Kind(r.Data)) != r.Data {
		return t, replica.Invalid("data", "%v is not a known data type", r.Data)
	}
	for _, f := range []struct {
		name string
		from *ringdv1.Count
		to   *replica.Count
	}{{"r", r.R, &t.R}, {"w", r.W, &t.W}, {"pr", r.Pr, &t.PR}, {"pw", r.Pw, &t.PW}, {"dw", r.Dw, &t.DW}} {
		if f.from == nil {
			continue
		}
		count, err := counts.From(f.name, f.from)
		if err != nil {
			return t, err
		}
		*f.to = count
	}
	timeout, err := checks.TimeoutFrom(r.Timeout)
	if err != nil {
		return t, err
	}
	if timeout > 0 {
		t.Time = timeout
	}
	if r.DefaultTtl != nil {
		t.DefaultTTL, err = checks.TTLFrom("default_ttl", r.DefaultTtl)
		if err != nil {
			return t, err
		}
	}
	if r.Sloppy != nil {
		t.SetSloppy(*r.Sloppy)
	}
	if r.RepairBlocking != nil {
		t.RepairBlocking = *r.RepairBlocking
	}
	if r.LastWriteWins != nil {
		t.LastWriteWins = *r.LastWriteWins
	}
	if r.DisableWins != nil {
		t.Data.DisableWins = *r.DisableWins
	}
	if r.Ordered != nil {
		t.Ordered = *r.Ordered
	}
	t.Separator = cmp.Or(r.Separator, t.Separator)
	if r.RequestRate != nil {
		t.RequestRate = int(*r.RequestRate)
	}
	if r.FeedRetention != nil {
		if !r.FeedRetention.IsValid() {
			return t, replica.Invalid("feed_retention", "is not a valid duration")
		}
		setRetention(&t, r.FeedRetention.AsDuration())
	}
	if t.Quotas, err = updateQuotas(t.Quotas, r); err != nil {
		return t, err
	}
	t.Indexes, err = replica.NewIndexes(append(t.Indexes.Names(), r.Indexes...)...)
	return t, err
}

// setRetention changes the retention of t's feed. If that enables the feed, it gets a new id.
func setRetention(t *replica.BucketType, retention time.Duration) {
	wasOn := t.Feed.IsOn()
	t.Feed.Retention = retention
	if t.Feed.IsOn() && !wasOn {
		t.Feed.ID = rand.Uint64() | 1
	}
}

// withoutIndexes returns t without the named indexes. It fails if t lacks any of them.
func withoutIndexes(t replica.BucketType, names []string) (_ replica.BucketType, err error) {
	for _, name := range names {
		if err := t.CheckIndex(name); err != nil {
			return t, err
		}
	}
	t.Indexes, err = replica.NewIndexes(slices.DeleteFunc(t.Indexes.Names(), func(name string) bool {
		return slices.Contains(names, name)
	})...)
	return t, err
}

func typeTo(t replica.BucketType) *ringdv1.BucketType {
	sloppy, rate := t.Sloppy(), uint32(t.RequestRate)
	var ordered *bool // absent unless it is on, so that older releases can read backups of other types
	if t.Ordered {
		ordered = &t.Ordered
	}
	bytesMax, bucketQuotas := quotasTo(t.Quotas)
	return &ringdv1.BucketType{
		Name:           t.Name,
		N:              uint32(t.N),
		R:              counts.To(t.R),
		W:              counts.To(t.W),
		Pr:             counts.To(t.PR),
		Pw:             counts.To(t.PW),
		Dw:             counts.To(t.DW),
		Sloppy:         &sloppy,
		Timeout:        durationpb.New(t.Time),
		RepairBlocking: &t.RepairBlocking,
		LastWriteWins:  &t.LastWriteWins,
		DefaultTtl:     durationpb.New(t.DefaultTTL),
		Everywhere:     t.Everywhere,
		Strict:         t.Linearizable,
		Data:           ringdv1.DataKind(t.Data.Kind),
		Precision:      uint32(t.Data.Precision),
		DisableWins:    &t.Data.DisableWins,
		RequestRate:    &rate,
		FeedRetention:  durationpb.New(t.Feed.Retention),
		Separator:      t.Separator,
		Indexes:        t.Indexes.Names(),
		Ordered:        ordered,
		BytesMax:       bytesMax,
		BucketQuotas:   bucketQuotas,
		Shared:         t.IsShared(),
		HomeElsewhere:  t.Sharing.HomeElsewhere,
		ReadOnly:       t.Sharing.ReadOnly,
	}
}

// separatorsOf returns the separators of the bucket types that have one.
func separatorsOf(clusterState *state.State) map[string]string {
	separators := make(map[string]string)
	for name, t := range clusterState.BucketTypes {
		if t.Separator != "" {
			separators[name] = t.Separator
		}
	}
	return separators
}

// seedsOf returns the hash seeds of the bucket types whose seed differs from the ring's.
func seedsOf(clusterState *state.State) map[string]uint64 {
	seeds := make(map[string]uint64)
	for name, t := range clusterState.BucketTypes {
		if t.IsShared() && t.Sharing.Seed != clusterState.Ring.Seed() {
			seeds[name] = t.Sharing.Seed
		}
	}
	return seeds
}

// lastDeletion returns the sequence number of the latest deletion of a bucket type, or 0.
func lastDeletion(clusterState *state.State) (number uint64) {
	for _, deleted := range clusterState.DeletedTypes {
		number = max(number, deleted.Number)
	}
	return number
}
