package mirror

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/internal/feature/feed"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func TestFeedIsReadAheadUpToALimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sink := newFeedSink()
		go func() {
			for i := range 1 + changesKeysMax + 5 {
				_ = sink.Send(t.Context(), feed.Batch{
					Changes:   []replica.Change{{Key: replica.Key{Key: fmt.Sprint(i)}}},
					Positions: map[ring.PartitionID]replica.Position{0: {At: int64(i + 1)}},
				})
			}
		}()
		total := 0
		for _, want := range []int{1, changesKeysMax, 5} {
			synctest.Wait()
			got := <-sink.ready
			total += want
			if len(got.entries) != want || got.positions[0].At != int64(total) {
				t.Fatalf("got %d keys up to %d, want %d up to %d", len(got.entries), got.positions[0].At, want, total)
			}
		}
	})
}

func TestWaitingChangesCountAsBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for wait, want := range map[time.Duration]time.Duration{200 * time.Millisecond: 0, time.Minute: time.Minute} {
			sink := newFeedSink()
			_ = sink.Send(t.Context(), feed.Batch{Changes: make([]replica.Change, 1)})
			time.Sleep(wait)
			if got := sink.take().backlog; got != want {
				t.Errorf("after %v, the backlog is %v", wait, got)
			}
		}
	})
}

// A mirror's lag grows until an answer has no backlog, so that answer must not wait for a write.
func TestBacklogEndsWithoutAFurtherWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sink := newFeedSink()
		_ = sink.Send(t.Context(), feed.Batch{Changes: make([]replica.Change, 1)})
		time.Sleep(time.Minute)
		var backlogs []time.Duration
		go func() {
			for c := sink.take(); c != nil; c = sink.take() {
				backlogs = append(backlogs, c.backlog)
			}
		}()
		synctest.Wait()
		if !slices.Equal(backlogs, []time.Duration{time.Minute, 0}) {
			t.Errorf("the answers have the backlogs %v, want a minute and then none", backlogs)
		}
		close(sink.ready)
	})
}

func TestKeyWithSeveralStatesMatchesNone(t *testing.T) {
	var c Changes
	c.Add(feed.Batch{})
	for _, stamp := range []uint64{2, 1, 1} {
		c.addEntry(stampedKey{key: replica.Key{Key: "changed"}, stamp: stamp})
		c.addEntry(stampedKey{key: replica.Key{Key: "repeated"}, stamp: 7})
	}
	if len(c.entries) != 2 || c.entries[0].stamp <= 2 || c.entries[1].stamp != 7 {
		t.Errorf("got %+v", c.entries)
	}
}

func TestWindowIsShared(t *testing.T) {
	var w Window
	first, release := w.reserve(3, windowBytes/4)
	second, _ := w.reserve(3, windowBytes/4)
	release()
	third, _ := w.reserve(9, windowBytes/4)
	if first != 3 || second != 1 || third != 3 {
		t.Errorf("%d, %d and %d rounds have got room, want 3, 1 and 3", first, second, third)
	}
}
