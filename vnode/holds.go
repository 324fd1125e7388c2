package vnode

import (
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A joint write holds its keys from the moment at which a vnode reads them until it has stored their new
// states. Meanwhile the stored states may be outdated, so three kinds of requests wait:
//
//   - A request for a held key waits until the key is released.
//   - A request that reads many strict keys waits for the holds that are older than it is.
//   - A request that begins an anti-entropy session or a fence waits until the partition has no hold, and
//     new holds wait for it. Its answer vouches for all that the vnode has promised or accepted.
//
// Anti-entropy may still merge a state into a held key, because a joint write merges its states too.

// longHold is the age from which a hold makes the vnode refuse requests, so that other owners serve them.
// A hold usually lasts for two syncs. One that is older waits for owners that can't be reached.
const longHold = time.Second

// A hold reserves some keys of one partition for a joint write.
type hold struct {
	// number orders the holds of an executor, from 1.
	number uint64
	joint  uint64 // the id of the joint write
	keys   []replica.Key
	// since is when the hold began. For one from before the member's start, it is when a request first met it.
	since time.Time
	// isPending is true if the member coordinates the joint write.
	isPending bool
	waiting   []Request
	// delaysSession is true if one of the waiting requests needs the partition without holds.
	delaysSession bool
}

// holds has the holds of one executor. The zero value has none.
type holds struct {
	byPartition map[ring.PartitionID][]*hold
	last        uint64 // the number of the latest hold
	count       int
	waiting     int // the requests that wait for a hold
	// checkAt is when the executor next looks for requests that wait for long holds.
	checkAt time.Time
	// resumed has the requests that the executor handles as soon as the current one is done.
	resumed []Request
}

// heldError means that the current request has to wait until a hold ends.
type heldError struct{ hold *hold }

func (heldError) Error() string { return "request postponed: a joint write holds its keys" }

var errHeldTooLong = replica.Errorf(replica.KindUnavailable,
	"this owner has an unfinished transaction in the key's partition, and waits for the other owners to finish it")

// Holds returns how many holds the executor's vnodes have.
func (x *Executor) Holds() int { return x.holds.count }

func (hs *holds) add(id ring.PartitionID, h *hold) {
	if hs.byPartition == nil {
		hs.byPartition = make(map[ring.PartitionID][]*hold)
	}
	hs.count++
	hs.last++
	h.number = hs.last
	hs.byPartition[id] = append(hs.byPartition[id], h)
}

// release ends the hold of a joint write in a partition, if it has one.
func (hs *holds) release(id ring.PartitionID, joint uint64) {
	list := hs.byPartition[id]
	i := slices.IndexFunc(list, func(h *hold) bool { return h.joint == joint })
	if i < 0 {
		return
	}
	hs.count--
	hs.resume(list[i])
	if len(list) == 1 {
		delete(hs.byPartition, id)
	} else {
		hs.byPartition[id] = slices.Delete(list, i, i+1)
	}
}

func (hs *holds) resume(h *hold) {
	hs.resumed = append(hs.resumed, h.waiting...)
	hs.waiting -= len(h.waiting)
	h.waiting = nil
	h.delaysSession = false
}

// resumeAll resumes the requests that wait for any hold that matches.
func (hs *holds) resumeAll(matches func(*hold) bool) {
	for _, id := range slices.Sorted(maps.Keys(hs.byPartition)) {
		for _, h := range hs.byPartition[id] {
			if matches(h) {
				hs.resume(h)
			}
		}
	}
}

// find returns the oldest hold of a partition that matches, or nil.
func (hs *holds) find(id ring.PartitionID, matches func(*hold) bool) *hold {
	list := hs.byPartition[id]
	if i := slices.IndexFunc(list, matches); i >= 0 {
		return list[i]
	}
	return nil
}

// of returns the oldest hold of k that matches, or nil. Only a restart can leave a key with several.
func (hs *holds) of(id ring.PartitionID, k replica.Key, matches func(*hold) bool) *hold {
	return hs.find(id, func(h *hold) bool { return matches(h) && slices.Contains(h.keys, k) })
}

func isAnyHold(*hold) bool { return true }

// runResumed handles the requests whose hold has ended, and the joint writes that go on at this executor.
func (x *Executor) runResumed() {
	hs := &x.holds
	for i := 0; i < len(hs.resumed); i++ { // a request may add further ones
		x.request(hs.resumed[i])
	}
	clear(hs.resumed)
	hs.resumed = hs.resumed[:0]
}

// awaitHolds returns an error if a hold is in the way of the current request.
func (x *Executor) awaitHolds(env *replica.Envelope) error {
	if x.holds.count == 0 || env.Fallback {
		return nil
	}
	return x.await(x.holdBefore(env))
}

// holdBefore returns a hold for which the current request has to wait, or nil.
func (x *Executor) holdBefore(env *replica.Envelope) *hold {
	if m, ok := env.Message.(replica.Prepare); ok && m.Revokes {
		// A recovery asks its own member too. And after a move, the coordinators of two pending records may
		// each need the other's answer.
		return x.holds.of(env.Partition, m.Key, func(h *hold) bool { return !h.isPending })
	}
	if k, ok := keyOf(env.Message); ok {
		return x.holds.of(env.Partition, k, isAnyHold)
	}
	if needsNoHolds(env.Message) {
		return x.holds.find(env.Partition, isAnyHold)
	}
	isEarlier := func(h *hold) bool { return h.number <= x.current.lastHold }
	switch env.Message.(type) {
	case replica.WatchTransactions, replica.Unsettled, replica.ListCell, replica.ExportRange:
		return x.holds.find(env.Partition, isEarlier)
	}
	if !x.view.Types[typeOf(env.Message)].IsStrict {
		return nil
	}
	switch env.Message.(type) {
	case replica.List, replica.Range, replica.Changes:
		return x.holds.find(env.Partition, isEarlier)
	case replica.MemberScan:
		for id := range x.ids() {
			if h := x.holds.find(id, isEarlier); h != nil {
				return h
			}
		}
	}
	return nil
}

// needsNoHolds reports whether a vnode handles m only while it has no hold at all.
func needsNoHolds(m replica.Message) bool {
	switch m.(type) {
	case replica.Status, replica.BeginSession, replica.Fence:
		return true
	}
	return false
}

// awaitFreeKeys returns an error unless a joint write may now hold the given keys of one partition.
func (x *Executor) awaitFreeKeys(keys []replica.JointState) error {
	id := keys[0].Partition
	if h := x.holds.find(id, func(h *hold) bool { return h.delaysSession }); h != nil && !x.isLong(h) {
		return heldError{h}
	}
	for i := range keys {
		if h := x.holds.of(id, keys[i].Key, isAnyHold); h != nil {
			return x.await(h)
		}
	}
	return nil
}

// await returns the error that makes the current request wait for h, which may be nil.
func (x *Executor) await(h *hold) error {
	switch {
	case h == nil:
		return nil
	case x.isLong(h) && !x.outwaitsLongHolds(&x.current):
		return errHeldTooLong
	}
	return heldError{h}
}

func (x *Executor) isLong(h *hold) bool {
	if h.since.IsZero() {
		h.since = x.view.Now
	}
	return x.view.Now.Sub(h.since) >= longHold
}

// outwaitsLongHolds reports whether r is a write that this member coordinates, and still has time. No other
// owner would take it over.
func (x *Executor) outwaitsLongHolds(r *Request) bool {
	_, isPropose := r.Envelope.Message.(replica.Propose)
	return isPropose && x.view.Now.Before(r.Envelope.Deadline)
}

// resumeBehindLongHolds has the requests that wait for a long hold handled again, which refuses most of them.
func (x *Executor) resumeBehindLongHolds() {
	hs := &x.holds
	if hs.waiting > 0 && !x.view.Now.Before(hs.checkAt) {
		hs.checkAt = x.view.Now.Add(longHold / 4)
		hs.resumeAll(x.isLong)
	}
}

// waitForHold keeps the current request until h ends.
func (x *Executor) waitForHold(h *hold) {
	if x.holds.waiting >= x.config.HeldMax {
		x.fail(&x.current, replica.Errorf(replica.KindOverloaded, "too many requests wait for unfinished transactions"))
		return
	}
	h.waiting = append(h.waiting, x.current)
	h.delaysSession = h.delaysSession || needsNoHolds(x.current.Envelope.Message)
	x.holds.waiting++
}
