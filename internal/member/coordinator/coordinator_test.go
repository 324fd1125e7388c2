package coordinator

import (
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// TestNewerRingWaitsForTheDiskAlone: a refusal carries a newer ring, and the disk is stuck. Answers of other
// members are still passed on. When the disk works again, the newest ring is installed.
func TestNewerRingWaitsForTheDiskAlone(t *testing.T) {
	t.Parallel()
	c := newRig(t)
	var adopting sync.WaitGroup
	adopting.Go(func() { c.AdoptStates(t.Context()) })
	t.Cleanup(adopting.Wait)
	// Opening a pipe for writing hangs until somebody reads it.
	file := c.dir.Path("state.json.new")
	if err := syscall.Mkfifo(file, 0o600); err != nil {
		t.Fatal(err)
	}
	goOn := func() {
		if os.Rename(file, file+".pipe") != nil {
			return // the disk already works again
		}
		pipe, err := os.OpenFile(file+".pipe", os.O_RDONLY|syscall.O_NONBLOCK, 0)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { pipe.Close() })
	}
	t.Cleanup(goOn)

	state := *c.node.State()
	first := state.Version
	hear := func(newer uint64) {
		state.Version = first + newer
		encoded, err := state.Encode()
		if err != nil {
			t.Fatal(err)
		}
		refusal := replica.Failure{Err: replica.Errorf(replica.KindStaleRing, "the ring is old"), State: encoded}
		var passedOn atomic.Bool
		go func() {
			c.Learn(otherOwner, ring.Epoch{Generation: 1, Number: newer}, refusal)
			passedOn.Store(true)
		}()
		wait.Until(t, "the refusal is passed on", passedOn.Load)
	}
	hear(1)
	wait.Until(t, "the disk hangs", func() bool { return len(c.newer) == 0 })
	hear(3)
	hear(2)
	goOn()
	wait.Until(t, "the newest ring is taken over", func() bool { return c.node.State().Version == first+3 })
}
