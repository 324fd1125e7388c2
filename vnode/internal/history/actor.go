package history

import (
	"encoding/binary"
	"slices"
	"strconv"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode/internal/records"
)

// actor issues the dots (write IDs) for one class of keys, that is, all keys with the same replica
// count.
//
// Invariant: counter is the highest counter that was ever issued under id. A crash may lose the
// latest counters. So after a restart, the vnode reuses an actor only if all of the following
// holds:
//
//   - The actor's record says that the member stopped cleanly.
//   - The cluster state confirms that this start directly follows the start that wrote the record.
//   - A member that still runs has seen that start. Otherwise all members may have been restored
//     from snapshots, of which another one has later dots.
//   - The cluster shares no bucket type with another site. Otherwise the whole cluster may have
//     been restored from a backup, while the other site still has later dots.
type actor struct {
	id      causal.Actor // zero if the next dot needs a new actor
	counter uint64       // the counter of the last dot issued
	// isUnsaved is set if the open batch has dots of the actor, but not yet the actor's record.
	isUnsaved bool
}

func (s *roleHistory) actor(class int) *actor {
	for len(s.actors) <= class {
		s.actors = append(s.actors, actor{})
	}
	return &s.actors[class]
}

// Actor returns the actor ID under which the vnode, as an owner, writes keys of the given
// replication class. It returns 0 if the next write needs a new ID.
func (h *History) Actor(class int) causal.Actor { return h.sides[Owner].actor(class).id }

// NextDot returns the dot for a new write. Each class (the keys with the same replica count) has an actor of its own.
func (h *History) NextDot(as VnodeRole, class int) causal.Dot {
	s := &h.sides[as]
	a := s.actor(class)
	if a.id == 0 {
		*a = actor{id: replica.NewActor(h.executor.config.Random(), class)}
		h.markRecent(as, a.id)
		// The new actor overwrites the former actor's record. So store the version vector, which
		// also covers the former actor's dots.
		h.saveSeen()
		h.batch.Report(records.Event{Kind: records.NewActor})
	}
	a.isUnsaved = true
	if !h.isUnsaved {
		h.isUnsaved = true
		h.executor.unsaved = append(h.executor.unsaved, h)
	}
	return s.advance(a)
}

// NextUnsavedDot is like NextDot(Owner, class), but does not store the actor's counter. A crash may
// lose the counter, so the dot must not be used for a write. The replication class must already
// have an actor.
func (h *History) NextUnsavedDot(class int) causal.Dot {
	s := &h.sides[Owner]
	return s.advance(s.actor(class))
}

func (s *roleHistory) advance(a *actor) causal.Dot {
	a.counter++
	s.all = nil
	return causal.Dot{Actor: a.id, Counter: a.counter}
}

// Stamp returns the timestamp for a new write. It is later than the timestamps of the given
// siblings, except for those that are more than Config.MaxSkew in the future.
func (h *History) Stamp(siblings []causal.Sibling) causal.HLC {
	clock := h.clock
	now := h.view.TimeOfDay
	maxSkew := h.executor.config.MaxSkew
	for i := range siblings {
		observed, err := clock.Observe(siblings[i].Time, now, maxSkew)
		if err != nil {
			h.batch.Report(records.Event{Kind: records.Skew, Detail: err.Error()})
			continue
		}
		clock = observed
	}
	stamp := clock.Next(now)
	// Advance h.clock only if the time of day is known well enough. If it is not, the timestamp may
	// be hours ahead, and h.clock could never go back from there.
	if h.view.Doubt <= maxSkew {
		h.clock = stamp
	}
	return stamp
}

// RetireActors stops using all current actor IDs. Later writes are issued under new ones.
func (h *History) RetireActors() {
	h.sides[Owner].retire()
	h.sides[Fallback].retire()
}

func (s *roleHistory) retire() {
	s.seen = s.merged()
	s.actors = nil
	s.pasts = nil
}

// CheckDots checks a context that came in a message. If the context has a dot of one of the vnode's
// present actors that the vnode does not remember issuing, then its disk was rolled back, for
// example to a backup. CheckDots then retires the actors, so that no dot is issued twice.
func (h *History) CheckDots(context causal.Vector) {
	if h.sides[Owner].isBehind(context) || h.sides[Fallback].isBehind(context) {
		h.batch.Report(records.Event{Kind: records.OwnDots})
		h.RetireActors()
	}
}

// isBehind reports whether context contains a counter that one of the vnode's current actors has
// not issued yet.
func (s *roleHistory) isBehind(context causal.Vector) bool {
	return slices.ContainsFunc(s.actors, func(a actor) bool { return a.id != 0 && context.Get(a.id) > a.counter })
}

// SaveActors writes the counters of the actors that have issued dots into the open batch. So if a
// dot survives a crash, its counter survives too.
func (g *ExecutorState) SaveActors() {
	for _, h := range g.unsaved {
		h.isUnsaved = false
		for _, as := range VnodeRoles {
			for class, a := range h.sides[as].actors {
				if a.isUnsaved {
					h.saveActor(as, class, false)
				}
			}
		}
	}
	g.unsaved = g.unsaved[:0]
}

// MarkCleanStop records that the counters of the actors are final. Call ExecutorState.SaveActors first.
func (h *History) MarkCleanStop() {
	for _, as := range VnodeRoles {
		for class, a := range h.sides[as].actors {
			if a.id != 0 {
				h.saveActor(as, class, true)
			}
		}
	}
}

func (h *History) actorKey(as VnodeRole, class int) []byte {
	return h.key(actorRecords[as] + strconv.Itoa(class))
}

func (h *History) saveActor(as VnodeRole, class int, isClean bool) {
	a := h.sides[as].actor(class)
	a.isUnsaved = false
	h.batch.SetOften(h.actorKey(as, class), actorRecord{
		isClean: isClean, actor: a.id, counter: a.counter, clock: h.clock, startCount: h.executor.config.StartCount,
	}.encode())
}

// LoadActor loads the stored actor for the given role and replication class. The vnode reuses that
// actor if that is safe (see the comment on type actor). Otherwise LoadActor only adds the actor's
// dots to the vnode's version vector.
//
// The result isLost is true if the record is corrupt. The version vector may then lack dots that
// the vnode has issued. The caller must handle that loss, and call DeleteActor.
func (h *History) LoadActor(as VnodeRole, class int) (isLost bool, err error) {
	encoded, found, err := h.batch.Lookup(h.actorKey(as, class))
	if err != nil || !found {
		return false, err
	}
	r, err := decodeActorRecord(encoded)
	if err != nil {
		h.batch.ReportUnreadable("actor record: " + err.Error())
		return true, nil
	}
	h.clock = max(h.clock, r.clock)
	if r.actor != 0 {
		h.markRecent(as, r.actor)
	}
	s := &h.sides[as]
	r.isClean = r.isClean && !h.view.HasShared()
	if r.isClean && h.executor.config.Proven && r.startCount+1 == h.executor.config.StartCount {
		*s.actor(class) = actor{id: r.actor, counter: r.counter}
	} else if r.counter > 0 {
		s.seen = s.seen.With(causal.Dot{Actor: r.actor, Counter: r.counter})
	}
	s.all = nil
	return false, nil
}

// DeleteActor deletes the stored actor for the given role and replication class.
func (h *History) DeleteActor(as VnodeRole, class int) { h.batch.Delete(h.actorKey(as, class)) }

// actorRecord is the stored form of an actor.
type actorRecord struct {
	isClean    bool // the member stopped cleanly, so counter is final
	actor      causal.Actor
	counter    uint64 // the actor's highest counter when the record was written
	clock      causal.HLC
	startCount uint64 // Config.StartCount when the record was written
}

const actorRecordBytes = 1 + 1 + 4*8 + 4

// encode returns r as a record:
//
//	+--------------+--------------+------------+--------------+------------+-----------------+----------+
//	| version (1B) | isClean (1B) | actor (8B) | counter (8B) | clock (8B) | startCount (8B) | CRC (4B) |
//	+--------------+--------------+------------+--------------+------------+-----------------+----------+
func (r actorRecord) encode() []byte {
	b := append(make([]byte, 0, actorRecordBytes), records.Version, 0)
	if r.isClean {
		b[1] = 1
	}
	for _, n := range [...]uint64{uint64(r.actor), r.counter, uint64(r.clock), r.startCount} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return records.Seal(b)
}

func decodeActorRecord(record []byte) (actorRecord, error) {
	body, err := records.Unseal(record)
	if err != nil {
		return actorRecord{}, err
	}
	if len(record) != actorRecordBytes || body[0] > 1 {
		return actorRecord{}, causal.ErrMalformed
	}
	return actorRecord{
		isClean:    body[0] == 1,
		actor:      causal.Actor(binary.BigEndian.Uint64(body[1:])),
		counter:    binary.BigEndian.Uint64(body[9:]),
		clock:      causal.HLC(binary.BigEndian.Uint64(body[17:])),
		startCount: binary.BigEndian.Uint64(body[25:]),
	}, nil
}

// The following methods serve package hints, which delivers the writes that this vnode has coordinated as a fallback.

// SeenAsFallback returns a vector that covers the writes which the vnode has coordinated as a fallback.
func (h *History) SeenAsFallback() causal.Vector { return h.sides[Fallback].merged() }

// IsRecentFallback reports whether a is an actor for writes that this vnode coordinates as a
// fallback, and was created or loaded from disk since the vnode last started.
func (h *History) IsRecentFallback(a causal.Actor) bool { return h.sides[Fallback].recent[a] }

func (h *History) markRecent(as VnodeRole, a causal.Actor) {
	if as != Fallback {
		return
	}
	s := &h.sides[as]
	if s.recent == nil {
		s.recent = make(map[causal.Actor]bool)
	}
	s.recent[a] = true
}

// RetireFallbackIfIn checks whether context names one of the actor IDs under which the vnode
// coordinates writes for unreachable owners. If so, all further such writes get new actor IDs.
func (h *History) RetireFallbackIfIn(context causal.Vector) {
	s := &h.sides[Fallback]
	if slices.ContainsFunc(s.actors, func(a actor) bool { return a.id != 0 && context.Get(a.id) > 0 }) {
		s.retire()
	}
}

// EraseFallbackActors stops using the actor IDs under which the vnode coordinates writes for
// unreachable owners, and erases them from the disk. After the next start, IsRecentFallback is
// false for them.
func (h *History) EraseFallbackActors() {
	h.sides[Fallback].retire()
	h.saveSeen()
	for class := 1; class <= h.view.ClassesStored(); class++ {
		h.batch.Set(h.actorKey(Fallback, class),
			actorRecord{clock: h.clock, startCount: h.executor.config.StartCount}.encode())
	}
}
