package mirror_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// hanging is a member at which the copy of a key hangs until the key's gate is closed. A key without a gate passes.
type hanging struct {
	*member.Member
	gates   map[string]chan struct{}
	reached sync.Map
	// checkpoint is the key of the first section's checkpoint, and stored counts its writes.
	checkpoint string
	stored     atomic.Int64
}

func (h *hanging) Write(ctx context.Context, w replica.Write) (quorum.Result, error) {
	if gate := h.gates[w.Key.Key]; gate != nil && w.Mirrored != nil {
		h.reached.Store(w.Key.Key, true)
		select {
		case <-gate:
		case <-ctx.Done():
			return quorum.Result{}, ctx.Err()
		}
	}
	result, err := h.Member.Write(ctx, w)
	if err == nil && w.Key.Type == state.FeedGroupsType && w.Key.Key == h.checkpoint {
		h.stored.Add(1)
	}
	return result, err
}

func (h *hanging) awaitCopy(t *testing.T, key string) {
	wait.Until(t, "the copy of "+key+" hangs", func() bool { _, ok := h.reached.Load(key); return ok })
}

// awaitCheckpoint calls cause, and waits for a further checkpoint of the first section.
func (h *hanging) awaitCheckpoint(t *testing.T, cause func()) {
	before := h.stored.Load()
	cause()
	wait.Until(t, "a checkpoint is stored", func() bool { return h.stored.Load() > before })
}

// copyHanging starts a copier at which the given keys hang.
func (s site) copyHanging(source site, keys ...string) (*copier, *hanging) {
	h := &hanging{Member: s.member, gates: make(map[string]chan struct{}), checkpoint: s.name + "/0"}
	for _, key := range keys {
		h.gates[key] = make(chan struct{})
	}
	s.through = h
	return s.copyFrom(source), h
}

// inFirstSection returns a key of the first section that begins with a name. The home has the fewer partitions.
func inFirstSection(home site, name string) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint(name, i); home.member.State().Partition(replica.Key{Type: home.name, Bucket: "b", Key: key}) == 0 {
			return key
		}
	}
}

// The end of a comparison stores a checkpoint. Its positions in the feed must be from before a change that is not copied yet.
func testCheckpointWhileAChangeHangs(t *testing.T, home, standby site) {
	old, changed := inFirstSection(home, "old"), inFirstSection(home, "changed")
	home.put(old, "1")
	first, h := standby.copyHanging(home, old, changed)
	h.awaitCopy(t, old)
	home.put(changed, "2")
	h.awaitCopy(t, changed)
	h.awaitCheckpoint(t, func() { close(h.gates[old]) })
	first.stop()
	standby.copyFrom(home).awaitCaughtUp()
	standby.await(old, "1")
	standby.await(changed, "2")
}

// Progress in the feed stores a checkpoint. It must not count a page as compared whose keys are not copied yet.
func testCheckpointWhileTheFirstCopyHangs(t *testing.T, home, standby site) {
	old, changed := inFirstSection(home, "old"), inFirstSection(home, "changed")
	home.put(old, "1")
	first, h := standby.copyHanging(home, old)
	h.awaitCopy(t, old)
	h.awaitCheckpoint(t, func() { home.put(changed, "2") })
	first.stop()
	standby.copyFrom(home).awaitCaughtUp()
	standby.has(old, "1")
	standby.await(changed, "2")
}
