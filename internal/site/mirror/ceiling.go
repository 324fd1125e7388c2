package mirror

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/register"
	"github.com/ringd/ringd/replica"
)

// VersionCeiling returns a number above all versions that a type had at the sites from which this one has copied it, when it last
// heard of them. That is 0 if it never has. A new home that begins there keeps fencing tokens growing.
func VersionCeiling(ctx context.Context, m Member, bucketType string) (uint64, error) {
	ceiling, _, err := readCeiling(ctx, m, bucketType)
	return ceiling, err
}

func ceilingKey(bucketType string) replica.Key {
	return replica.Key{Type: state.FeedGroupsType, Bucket: checkpointBucket, Key: bucketType + "/ceiling"}
}

func readCeiling(ctx context.Context, m Member, bucketType string) (ceiling uint64, _ causal.Context, _ error) {
	found, err := m.Get(ctx, replica.Get{Key: ceilingKey(bucketType)})
	if found.Object.Live() {
		ceiling, _ = strconv.ParseUint(string(found.Object.State().Value), 10, 64) // other text counts as 0, and is replaced
	}
	return ceiling, found.Context, err
}

// ceiling returns the ceiling for this site's mirrors. A site that relays passes on that of its source.
func (s *server) ceiling(ctx context.Context) (uint64, error) {
	agreed := s.Member.State()
	own := uint64(agreed.Settings.VersionFloor) + uint64(register.GenerationEnd(agreed.Ring.Epoch().Generation))
	if !s.Type.IsMirror() {
		return own, nil
	}
	inherited, err := VersionCeiling(ctx, s.Member, s.Type.Name)
	return max(own, inherited), err
}

// raiseCeiling stores the source's ceiling if that has risen. Only the follower of section 0 does so.
func (f *follower) raiseCeiling(ctx context.Context) error {
	if !slices.Contains(f.progress.sections, 0) {
		return nil
	}
	source, err := f.source.describe(ctx)
	if err != nil {
		return err
	}
	stored, replaces, err := readCeiling(ctx, f.Member, f.Type.Name)
	if err == nil && source.VersionCeiling > stored {
		_, err = f.Member.Write(ctx, replica.Write{
			Key: ceilingKey(f.Type.Name), Value: strconv.AppendUint(nil, source.VersionCeiling, 10), Request: f.runtime().NewRequestID(),
			Context: replaces, IfAbsent: replaces.Empty(), IfMatch: !replaces.Empty(),
		})
	}
	if err != nil {
		return fmt.Errorf("the mirror can't store how high its source's versions are: %w", err)
	}
	return nil
}
