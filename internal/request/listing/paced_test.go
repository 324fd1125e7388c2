package listing

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/request/workpool"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

const partitions, keysEach = 8, 2000

// filledMember has keysEach keys in each partition, and answers at once.
type filledMember struct {
	Member
	RangeReader
	state *state.State
}

func (m filledMember) State() *state.State { return m.state }
func (filledMember) Waiting() string       { return "" }
func (filledMember) TimeOfDay() clock.Span {
	return clock.Span{Earliest: time.Now(), Latest: time.Now()}
}

func (filledMember) BucketType(_ context.Context, name string) (t replica.BucketType, _ error) {
	t.Name = name
	t.Time = 5 * time.Second
	return t, nil
}

func (filledMember) List(context.Context, ring.PartitionID, replica.List, replica.Options) (quorum.List, error) {
	return quorum.List{Names: make([]string, keysEach), Done: true}, nil
}

func (filledMember) ScanRange(context.Context, replica.MemberScan, replica.Options) (quorum.Parts, error) {
	page := quorum.Parts{Done: true}
	for i := range keysEach {
		page.Parts = append(page.Parts, quorum.Part{
			Name:   fmt.Sprintf("%04d", i),
			Object: causal.Object{Siblings: make([]causal.Sibling, 1)},
		})
	}
	return page, nil
}

// runLimited runs ten clients at a rate of one page a second. Each request gets its context from begin().
func runLimited(t *testing.T, kind pacing.ScanKind, client func(t *testing.T, s *Service, begin func() context.Context)) {
	synctest.Test(t, func(t *testing.T) {
		r, err := ring.New(ring.Config{Partitions: partitions, Replicas: 1})
		if err != nil {
			t.Fatal(err)
		}
		workers := workpool.New()
		s := New(filledMember{state: &state.State{Ring: r, Settings: state.DefaultSettings()}}, workers, nil)
		pacer := pacing.New(2, pacing.Discard)
		pacer.SetRates(map[string]int{"u": 10}, nil)
		begin := func() context.Context { return pacer.WithScan(t.Context(), admission.Ticket{User: "u"}, kind) }
		var clients sync.WaitGroup
		for range 10 {
			clients.Go(func() { client(t, s, begin) })
		}
		clients.Wait()
		time.Sleep(time.Hour) // idle workers end
	})
}

func TestLimitedListingIsNeverSilent(t *testing.T) {
	runLimited(t, pacing.Stream, func(t *testing.T, s *Service, begin func() context.Context) {
		heard, keys := time.Now(), 0
		request := &ringdv1.ListKeysRequest{Bucket: []byte("b")}
		err := s.ListKeys(begin(), request, func(_ context.Context, page *ringdv1.ListKeysResponse) error {
			if silent := time.Since(heard); silent > time.Second {
				return fmt.Errorf("nothing was sent for %v", silent)
			}
			heard = time.Now()
			keys += len(page.Keys)
			return nil
		})
		if err != nil || keys != partitions*keysEach {
			t.Errorf("got %d keys, %v", keys, err)
		}
	})
}

func TestLimitedCountIsNotBrokenOff(t *testing.T) {
	runLimited(t, pacing.Resumable, func(t *testing.T, s *Service, begin func() context.Context) {
		var page *ringdv1.CountKeysResponse
		var err error
		for i := 0; i < 1000 && err == nil && page.GetTotal() == nil; i++ {
			page, err = s.CountKeys(begin(), &ringdv1.CountKeysRequest{Bucket: []byte("b"), Cursor: page.GetCursor()})
		}
		if keys := page.GetTotal().GetKeys(); err != nil || keys != partitions*keysEach {
			t.Errorf("got %d keys, %v", keys, err)
		}
	})
}
