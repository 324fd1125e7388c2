package feed

import (
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/ring"
)

// Readers join, leave and take turns in any order. No partition ever has two holders, and the shares even out within three
// turns of each reader once nobody joins or leaves.
func TestRosterSharesThePartitions(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		partitions := rapid.IntRange(1, 16).Draw(t, "partitions")
		var r groupRoster
		held := make(map[string][]ring.PartitionID)
		turn := func(id string, givesUp bool) {
			next, own, share := r.heartbeat(id, held[id], partitions)
			if slices.ContainsFunc(held[id], func(p ring.PartitionID) bool { return !slices.Contains(own.Partitions, p) }) {
				t.Fatalf("%s reads %v, and has %v in the roster", id, held[id], own.Partitions)
			}
			if r, held[id] = next, own.Partitions; givesUp {
				held[id] = held[id][:min(share, len(held[id]))]
			}
			var all []ring.PartitionID
			for _, s := range r.Readers {
				all = append(all, s.Partitions...)
			}
			if slices.Sort(all); len(slices.Compact(slices.Clone(all))) != len(all) {
				t.Fatalf("a partition has two holders: %+v", r)
			}
		}
		anyReader := rapid.SampledFrom([]string{"a", "b", "c", "d", "e"})
		t.Repeat(map[string]func(*rapid.T){
			"turn": func(t *rapid.T) { turn(anyReader.Draw(t, "reader"), rapid.Bool().Draw(t, "gives up")) },
			"leave": func(t *rapid.T) {
				id := anyReader.Draw(t, "reader")
				r = r.without(id)
				delete(held, id)
			},
		})
		ids := slices.Sorted(maps.Keys(held))
		for range 3 { // a reader learns its share, frees its surplus, and takes what the others have freed
			for _, id := range rapid.Permutation(ids).Draw(t, "order") {
				turn(id, true)
			}
		}
		sum := 0
		for _, id := range ids {
			if n := len(held[id]); n < partitions/len(ids) || n > partitions/len(ids)+1 {
				t.Fatalf("the shares are uneven: %v", held)
			}
			sum += len(held[id])
		}
		if len(ids) > 0 && sum != partitions {
			t.Fatalf("some of %d partitions have no reader: %v", partitions, held)
		}
	})
}

func TestReaderIsSilentAfterTheLease(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	r := groupRoster{[]readerLease{{ID: "alive"}, {ID: "dead", Beat: 5}}}
	var seen heartbeatTracker
	for _, step := range []struct {
		after  time.Duration
		silent []string
	}{{0, nil}, {leaseTTL, nil}, {1, []string{"dead"}}} {
		now = now.Add(step.after)
		r, _, _ = r.heartbeat("alive", nil, 4)
		var silent []string
		if seen, silent = seen.observe(r, now); !slices.Equal(silent, step.silent) {
			t.Errorf("after %v, these are silent: %v", step.after, silent)
		}
	}
}
