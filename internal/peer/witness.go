package peer

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/internal/peer/wire"
	"github.com/ringd/ringd/ring"
)

// Storage members are each other's *witnesses*. A member adds the position up to which its disk is
// synced to the frames that it sends. The peer keeps it in memory, and repeats it in its next hello.
// So a member whose disk has gone back in time learns that before the two exchange a message.

// announceEvery is how long a new position waits for a frame that is sent anyway. It is gossip's
// interval, so an idle member wakes no more often.
const announceEvery = 250 * time.Millisecond

// Disk is what a storage member knows of its own disk.
type Disk interface {
	// Position returns how far the store and the raft log are synced. The first grows with each write,
	// and the transport does not look into the second. Each is zero while it is unknown.
	Position() (store uint64, log string)
	// CheckSeen returns an error if the disk lacks writes up to a position that a witness has seen.
	CheckSeen(store uint64, log string) error
}

// witnessed holds the positions that this process and one other member have told each other.
type witnessed struct {
	seenStore, toldStore atomic.Uint64
	seenLog              atomic.Pointer[string]
}

// witnesses has an entry for every storage member that was ever connected. It outlasts the peer's link,
// because the peer remembers what it was told for as long as it runs.
type witnesses struct{ byID sync.Map }

func (w *witnesses) of(id ring.MemberID) *witnessed {
	entry, _ := w.byID.LoadOrStore(id, new(witnessed))
	return entry.(*witnessed)
}

// Seen returns the last position that the given member has told this process, as in Disk.Position.
func (t *Transport) Seen(id ring.MemberID) (store uint64, log string) {
	entry, ok := t.witnesses.byID.Load(id)
	if !ok {
		return 0, ""
	}
	w := entry.(*witnessed)
	if last := w.seenLog.Load(); last != nil {
		log = *last
	}
	return w.seenStore.Load(), log
}

// isWitness reports whether this member tells its position, and keeps those of others.
func (t *Transport) isWitness() bool {
	return t.config.Disk != nil && t.config.WireMax >= wire.PositionsSince
}

// seenForHello returns the field Seen of a hello to the given member.
func (t *Transport) seenForHello(to ring.MemberID) *peerpb.Position {
	if !t.isWitness() {
		return nil
	}
	store, log := t.Seen(to)
	return &peerpb.Position{Store: store, Log: []byte(log)}
}

// admit registers a stream as peerRestartTracker.admit does, and checks what the peer has seen of this
// member. The check comes second, so that a refused copy of a member is not believed.
func (t *Transport) admit(h hello, stream openStream) error {
	if err := t.starts.admit(h, stream); err != nil || h.seen == nil || !t.isWitness() {
		return err
	}
	store := h.seen.GetStore()
	// The current position would not do here. A virtual machine that resumes from a snapshot of its
	// memory may have written past the witnessed one by now.
	if store <= t.witnesses.of(h.member).toldStore.Load() {
		store = 0
	}
	if err := t.config.Disk.CheckSeen(store, string(h.seen.GetLog())); err != nil {
		t.starts.leave(h.member, stream)
		return refuseForNow("%v", err)
	}
	return nil
}

// positionExchange is the part of a session that sends and receives positions.
type positionExchange struct {
	disk Disk
	peer *witnessed // nil unless both members are witnesses
	// The fields store and log are the position that was last sent on this session.
	store atomic.Uint64
	log   atomic.Pointer[string]
}

// init sets the exchange up after the peer's hello was admitted.
func (e *positionExchange) init(t *Transport, h hello) {
	if h.seen != nil && t.isWitness() {
		e.disk = t.config.Disk
		e.peer = t.witnesses.of(h.member)
		e.log.Store(new(""))
	}
}

// hasNews reports whether the position has changed since it was last sent.
func (e *positionExchange) hasNews() bool {
	if e.peer == nil {
		return false
	}
	store, log := e.disk.Position()
	return store != e.store.Load() || log != *e.log.Load()
}

// appendNews appends to a frame what has changed of the position.
func (e *positionExchange) appendNews(frame []byte) []byte {
	if e.peer == nil {
		return frame
	}
	store, log := e.disk.Position()
	if store != e.store.Load() {
		e.store.Store(store)
		raise(&e.peer.toldStore, store)
		frame = wire.AppendStorePosition(frame, store)
	}
	if log != *e.log.Load() {
		e.log.Store(new(log))
		frame = wire.AppendLogPosition(frame, log)
	}
	return frame
}

// note keeps the position that the parser has found in its last frame.
func (e *positionExchange) note(p *wire.FrameParser) {
	if e.peer == nil {
		return
	}
	raise(&e.peer.seenStore, p.StorePosition)
	if p.LogPosition != "" {
		e.peer.seenLog.Store(new(p.LogPosition))
	}
}

// raise sets v to n, unless it is higher already.
func raise(v *atomic.Uint64, n uint64) {
	for old := v.Load(); old < n && !v.CompareAndSwap(old, n); {
		old = v.Load()
	}
}

// announcePositions sends the positions for which no frame has come along, until the transport is closed.
func (t *Transport) announcePositions() {
	clock.Every(t.ctx, announceEvery, func() {
		told := 0
		for _, l := range t.links() {
			l.clients.mu.Lock()
			s := l.clients.mu.session
			l.clients.mu.Unlock()
			if s != nil && told < NeighboursMax && s.positions.hasNews() {
				s.writer.beat()
				told++
			}
		}
	})
}
