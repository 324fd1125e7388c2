package vnode

import (
	"encoding/binary"
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode/internal/records"
)

// history records which writes a vnode has merged, and has the actors that issue dots for new writes. A vnode has two
// separate histories: one for the objects that it stores as an owner, and one for the writes that it coordinates as a
// fallback.
type history struct {
	isFallback bool
	actors     []actor // by class
	// seen covers the merged writes of this vnode's former actors and of other members. Invariant: seen never reaches
	// the disk before those writes, and it is emptied when data is lost. The "seen" of docs/design.md also covers the
	// present actors; the method merged returns that larger vector.
	seen causal.Vector
	// imported covers the merged writes of other sites, with the same invariant (see imported.go).
	imported replica.Imports
	// all caches the result of merged. It is nil if the result has to be computed again.
	all causal.Vector
	// pasts has earlier states of keys with long contexts. Each stays until all owners have merged it; see
	// shortenContext.
	pasts map[replica.Key]past
}

// actor gives dots to the writes of one class of keys.
//
// Invariant: counter is the highest counter that was ever issued under id. A crash may lose the latest counters, so a
// vnode reuses an actor after a restart only if the actor's record says "clean stop". In addition, the agreed state
// must confirm that this start directly follows the one that wrote the record. A cluster that shares a bucket type
// never reuses an actor: its agreed state may have been put back with the record, while another site has the later dots.
type actor struct {
	id      causal.Actor // zero if the next dot needs a new actor
	counter uint64       // of the last dot
	// isUnsaved is set if the open batch has dots of the actor, but not yet the actor's record.
	isUnsaved bool
}

func (h *history) actor(class int) *actor {
	for len(h.actors) <= class {
		h.actors = append(h.actors, actor{})
	}
	return &h.actors[class]
}

// merged returns a vector that covers all merged writes, those of the present actors included.
func (h *history) merged() causal.Vector {
	if h.all != nil {
		return h.all
	}
	h.all = h.seen
	for _, a := range h.actors {
		if a.id != 0 && a.counter > 0 {
			h.all = h.all.With(causal.Dot{Actor: a.id, Counter: a.counter})
		}
	}
	return h.all
}

// addSeen notes that all writes that seen covers were merged.
func (h *history) addSeen(seen causal.Vector) { h.seen, h.all = h.seen.Join(seen), nil }

// retire ends the use of the present actors. New actors give the next dots.
func (h *history) retire() { h.seen, h.actors, h.pasts = h.merged(), nil, nil }

// hasActorIn reports whether context has an entry for one of the present actors.
func (h *history) hasActorIn(context causal.Vector) bool {
	return slices.ContainsFunc(h.actors, func(a actor) bool { return a.id != 0 && context.Get(a.id) > 0 })
}

// isBehind reports whether context has a higher counter for one of the present actors than the actor itself has.
func (h *history) isBehind(context causal.Vector) bool {
	return slices.ContainsFunc(h.actors, func(a actor) bool { return a.id != 0 && context.Get(a.id) > a.counter })
}

func (p *partition) histories() [2]*history { return [...]*history{&p.asOwner, &p.asFallback} }

func (p *partition) retireActors() {
	p.asOwner.retire()
	p.asFallback.retire()
}

// nextDot names a new write to a key of the class.
func (p *partition) nextDot(h *history, class int) causal.Dot {
	a := h.actor(class)
	if a.id == 0 {
		*a = actor{id: replica.NewActor(p.x.config.Random(), class)}
		if h.isFallback {
			p.delivered.track(a.id)
		}
		// The new actor's record overwrites that of the former actor, so seen has to record the former actor's dots.
		p.saveSeen()
		p.notice(NoticeNewActor, "")
	}
	a.isUnsaved = true
	if !p.isUnsaved {
		p.isUnsaved = true
		p.x.unsaved = append(p.x.unsaved, p)
	}
	return h.advance(class)
}

// advance returns the next dot of an actor that exists. Unlike nextDot, it does not have the actor's counter stored. So it
// must not be used for the dot of a write.
func (h *history) advance(class int) causal.Dot {
	a := h.actor(class)
	a.counter++
	h.all = nil
	return causal.Dot{Actor: a.id, Counter: a.counter}
}

// checkDots checks a context that came in a message. If the context has a higher counter for one of this vnode's
// actors than the vnode remembers, the vnode's disk was rolled back, for example to a backup. The vnode then takes new
// actors, so that it issues no dot twice.
func (p *partition) checkDots(context causal.Vector) {
	if p.asOwner.isBehind(context) || p.asFallback.isBehind(context) {
		p.notice(NoticeOwnDots, "")
		p.retireActors()
	}
}

// saveActors writes each actor's counter into the same batch as the actor's new dots. So if a dot survives a crash, the
// counter survives too.
func (x *Executor) saveActors() {
	for _, p := range x.unsaved {
		p.isUnsaved = false
		for _, h := range p.histories() {
			for class := range h.actors {
				if h.actors[class].isUnsaved {
					p.saveActor(h, class, false)
				}
			}
		}
	}
	x.unsaved = x.unsaved[:0]
}

// markCleanStop records on disk that the actors' counters are final. Call saveActors first.
func (p *partition) markCleanStop() {
	for _, h := range p.histories() {
		for class, a := range h.actors {
			if a.id != 0 {
				p.saveActor(h, class, true)
			}
		}
	}
}

func (p *partition) saveActor(h *history, class int, isClean bool) {
	a := h.actor(class)
	a.isUnsaved = false
	p.batch.SetOften(h.actorKey(p.id, class), actorRecord{
		isClean: isClean, actor: a.id, counter: a.counter, clock: p.clock, startCount: p.x.config.StartCount,
	}.encode())
}

func (p *partition) loadActors() error {
	for class := 1; class <= p.view.ClassesStored(); class++ {
		for _, h := range p.histories() {
			if err := p.loadActor(h, class); err != nil {
				return err
			}
		}
	}
	return nil
}

// loadActor loads the stored actor of a class. If the actor's invariant allows it, the vnode keeps using the actor.
// Otherwise loadActor only adds the actor's dots to seen.
func (p *partition) loadActor(h *history, class int) error {
	encoded, found, err := p.batch.Lookup(h.actorKey(p.id, class))
	if err != nil || !found {
		return err
	}
	r, err := decodeActorRecord(encoded)
	if err != nil {
		// The vnode takes a new actor, for which it needs no record. But seen may now lack the dots of the former one.
		p.notice(NoticeReadFailed, "actor record: "+err.Error())
		p.dropChangeLogs()
		p.batch.Delete(h.actorKey(p.id, class))
		if !h.isFallback && p.refutesDropped() {
			p.becomeIncomplete()
		}
	}
	p.clock = max(p.clock, r.clock)
	if r.actor != 0 && h.isFallback {
		p.delivered.track(r.actor)
	}
	r.isClean = r.isClean && !p.view.HasShared()
	if r.isClean && p.x.config.Proven && r.startCount+1 == p.x.config.StartCount {
		*h.actor(class) = actor{id: r.actor, counter: r.counter}
	} else if r.counter > 0 {
		h.seen = h.seen.With(causal.Dot{Actor: r.actor, Counter: r.counter})
	}
	h.all = nil
	return nil
}

// actorRecord is the stored form of an actor.
type actorRecord struct {
	isClean    bool // the member stopped cleanly, so counter is final
	actor      causal.Actor
	counter    uint64 // of the last dot in this batch and those before it
	clock      causal.HLC
	startCount uint64 // Config.StartCount when the record was written
}

const actorRecordBytes = 1 + 1 + 4*8 + 4

// encode returns version, isClean, four big-endian numbers, CRC-32C.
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
