package listing

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// failingMember has one key in each partition, and can't list those from the partition failsFrom on.
type failingMember struct {
	filledMember
	failsFrom ring.PartitionID
}

var errListing = errors.New("too few owners have answered")

func (m *failingMember) List(_ context.Context, p ring.PartitionID, _ replica.List, _ replica.Options) (quorum.List, error) {
	if p >= m.failsFrom {
		return quorum.List{}, errListing
	}
	return quorum.List{Names: []string{fmt.Sprint("t/", p)}, Done: true}, nil
}

func TestWalkResumesWhereAListingHasFailed(t *testing.T) {
	r, err := ring.New(ring.Config{Partitions: partitions, Replicas: 1})
	if err != nil {
		t.Fatal(err)
	}
	m := &failingMember{filledMember{state: &state.State{Ring: r, Settings: state.DefaultSettings()}}, 3}
	s, visited := New(m, nil, nil), 0
	w := PrefixWalk{Bucket: "b", Prefix: "t/", KeysMax: 10, Visit: func(keys [][]byte) error {
		visited += len(keys)
		return nil
	}}
	w.Type.Time = time.Minute
	var cursor []byte
	finish := func() error {
		for {
			next, err := s.Walk(t.Context(), w, cursor)
			if err != nil || next == nil {
				return err
			}
			cursor = next
		}
	}
	if err := finish(); !errors.Is(err, errListing) || visited != 3 {
		t.Fatalf("after %d keys: %v", visited, err)
	}
	m.failsFrom = partitions
	if err := finish(); err != nil || visited != partitions {
		t.Errorf("after %d keys: %v", visited, err)
	}
}
