package mirror

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/register"
)

// VersionCeiling returns an upper bound on the key versions of bucketType at the sites that this
// mirror has copied from, as last reported, or 0 if none was reported. If the mirror is promoted,
// its versions start at that bound, so that fencing tokens keep growing.
func VersionCeiling(ctx context.Context, m Member, bucketType string) (uint64, error) {
	job := Job{Member: m, Type: replica.BucketType{Name: bucketType}}
	stored, _, err := job.readValue(ctx, job.ceilingKey())
	return decodeNumber(stored), err
}

func (j *Job) ceilingKey() replica.Key { return j.ownKey("ceiling") }

// ceiling returns the upper bound on key versions that this site reports to its mirrors. If this
// site is itself a mirror, the bound also covers its own source.
func (s *sourceServer) ceiling(ctx context.Context) (uint64, error) {
	clusterState := s.Member.State()
	own := uint64(clusterState.Settings.VersionFloor) +
		uint64(register.GenerationEnd(clusterState.Ring.Epoch().Generation))
	if !s.Type.IsMirror() {
		return own, nil
	}
	inherited, err := VersionCeiling(ctx, s.Member, s.Type.Name)
	return max(own, inherited), err
}

// raiseCeiling fetches the source site's upper bound on key versions, and stores it if it has
// risen. Only the follower that is responsible for section 0 (the first subset of the keys) does so.
func (f *follower) raiseCeiling(ctx context.Context) error {
	if !slices.Contains(f.progress.sections, 0) {
		return nil
	}
	source, err := f.source.describe(ctx)
	if err != nil {
		return err
	}
	err = f.updateValue(ctx, f.ceilingKey(), func(stored []byte) []byte {
		return strconv.AppendUint(nil, max(decodeNumber(stored), source.VersionCeiling), 10)
	})
	if err != nil {
		return fmt.Errorf("storing the source site's upper bound on key versions at the mirror: %w", err)
	}
	return nil
}
