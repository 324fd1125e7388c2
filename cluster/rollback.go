package cluster

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/ring"
)

// A disk that was put back to a snapshot is consistent in itself. Only a witness can tell: another
// storage member whose process has seen this one at a later position. A starting member asks the
// witnesses before it opens its raft log and its store, and treats whichever is behind as lost. A
// witness that shows up later makes it start again. DESIGN.md has the reasons and the limits.

// ErrRolledBack is delivered by Node.Failed if a witness shows that the open store or raft log lacks
// synced writes. The directory keeps that finding for the next start.
var ErrRolledBack = errors.New("this member's disk has gone back in time: start the member again, and it gets the lost writes from the others")

// StoreEraShift splits the position of a store. The bits above it are the store's *era*, which rises
// whenever the member deals with a loss of the store's latest writes. The others count its writes.
const StoreEraShift = 48

// logPosition is what witnesses keep of a raft log. They don't decode it.
type logPosition struct {
	datadir.LogSummary
	Process uint64 `json:"process"`
}

// positionTracker holds the member's own position, and what witnesses have seen of it.
type positionTracker struct {
	// The fields store and log are the current position. Each is nil until its files are open.
	store atomic.Pointer[func() uint64]
	log   atomic.Pointer[string]

	mu struct {
		sync.Mutex
		// opened is where this process has found the store and the log. Witnesses' positions are compared
		// with it, because this process may since have written past them.
		opened datadir.DiskPosition
		// written is the current position of the log.
		written datadir.LogSummary
		// seenStore and seenLogs are the latest positions that witnesses have reported. seenLogs is keyed
		// by the name of the log.
		seenStore    uint64
		seenLogs     map[string]datadir.LogSummary
		isRolledBack bool
	}
}

// init begins with the position that an earlier process has found its disk to lack.
func (t *positionTracker) init(missed datadir.DiskPosition) {
	t.mu.seenStore = missed.Store
	t.mu.seenLogs = map[string]datadir.LogSummary{missed.Log.Name: missed.Log}
}

// seenLog returns the latest position of the named log that a witness has reported.
func (t *positionTracker) seenLog(name string) datadir.LogSummary {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.mu.seenLogs[name]
}

// logWritten publishes a position of the log, which has to be durable.
func (b *nodeBase) logWritten(s datadir.LogSummary) {
	t := &b.positions
	t.mu.Lock()
	t.mu.written = s
	t.mu.Unlock()
	encoded, _ := json.Marshal(logPosition{s, b.process}) // never fails for these types
	t.log.Store(new(string(encoded)))
}

// logOpened records where the member has found its log. It returns an error if a witness has reported
// a later position since the log was checked.
func (b *nodeBase) logOpened(found datadir.LogSummary) error {
	return b.comparePositions(func(t *positionTracker) { t.mu.opened.Log = found })
}

// StoreSeenAt returns the latest position of this member's store that a witness has reported. Call it after Start.
func (n *Node) StoreSeenAt() uint64 {
	n.positions.mu.Lock()
	defer n.positions.mu.Unlock()
	return n.positions.mu.seenStore
}

// StoreOpened makes the node tell witnesses the store's position, which must only count synced
// writes. found is the position before this process' first write. The error is ErrRolledBack.
func (n *Node) StoreOpened(found uint64, position func() uint64) error {
	err := n.comparePositions(func(t *positionTracker) { t.mu.opened.Store = found })
	if err == nil {
		n.positions.store.Store(&position)
	}
	return err
}

// Position returns how far the store and the raft log are synced. Each is zero until it is open.
func (n *Node) Position() (store uint64, log string) {
	if position := n.positions.store.Load(); position != nil {
		store = (*position)()
	}
	if encoded := n.positions.log.Load(); encoded != nil {
		log = *encoded
	}
	return store, log
}

// CheckSeen takes note of the Position at which a witness has last seen this member. The store's
// position must be 0 if this process knows that it has sent it. If the member has opened its files at an
// earlier position, it fails with ErrRolledBack.
func (n *Node) CheckSeen(store uint64, log string) error { return n.checkSeen(store, log) }

func (b *nodeBase) checkSeen(store uint64, log string) error {
	var seen logPosition
	if log != "" && json.Unmarshal([]byte(log), &seen) != nil {
		seen = logPosition{}
	}
	return b.comparePositions(func(t *positionTracker) {
		t.mu.seenStore = max(t.mu.seenStore, store)
		// A position of this very process is ahead only if its memory was put back too.
		isOwn := seen.Process == b.process && !(seen.Name == t.mu.written.Name && t.mu.written.IsBefore(seen.LogSummary))
		if !isOwn && t.mu.seenLogs[seen.Name].IsBefore(seen.LogSummary) {
			t.mu.seenLogs[seen.Name] = seen.LogSummary
		}
	})
}

// comparePositions applies a change to the tracker. If the open store or log is then behind a witness,
// it saves that finding, ends the member, and returns ErrRolledBack from then on.
func (b *nodeBase) comparePositions(change func(*positionTracker)) error {
	t := &b.positions
	t.mu.Lock()
	change(t)
	missed := t.missedLocked()
	wasKnown := t.mu.isRolledBack
	t.mu.isRolledBack = wasKnown || missed != datadir.DiskPosition{}
	t.mu.Unlock()
	switch {
	case wasKnown:
		return ErrRolledBack
	case missed == datadir.DiskPosition{}:
		return nil
	}
	event.DiskRolledBack.Report(b.log, "store", missed.Store != 0, "raft_log", missed.Log != datadir.LogSummary{}, "restarts", true)
	err := b.progress.TakeBack(func(p *datadir.Progress) {
		p.Missed.Store = cmp.Or(missed.Store, p.Missed.Store)
		p.Missed.Log = cmp.Or(missed.Log, p.Missed.Log)
	})
	if err != nil {
		b.fail(fmt.Errorf("this member's disk has gone back in time, and can't be written: %w", err))
	}
	b.fail(ErrRolledBack)
	return ErrRolledBack
}

// missedLocked returns a position for whichever of the open store and log is behind a witness. Further
// writes can't pass that position: only a new era of the store does, and a new file of the log.
func (t *positionTracker) missedLocked() (missed datadir.DiskPosition) {
	opened := t.mu.opened
	if opened.Store != 0 && opened.Store < t.mu.seenStore {
		missed.Store = t.mu.seenStore | (1<<StoreEraShift - 1)
	}
	if seen := t.mu.seenLogs[opened.Log.Name]; opened.Log.Transaction != 0 && opened.Log.IsBefore(seen) {
		missed.Log = seen
		missed.Log.Transaction = math.MaxUint64
	}
	return missed
}

// seenPosition is what a witness answers to a starting member: its last Node.Position.
type seenPosition struct {
	Store uint64 `json:"store,omitempty"`
	Log   string `json:"log,omitempty"`
}

// seenOf returns the position at which this process has last seen the given member.
func (b *nodeBase) seenOf(id ring.MemberID) (seen seenPosition) {
	if b.config.Seen != nil {
		seen.Store, seen.Log = b.config.Seen(id)
	}
	return seen
}
