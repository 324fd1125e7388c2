package handoff

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Drop removes the keys of a bucket from one partition, without tombstones. Any member can run it.
//
//  1. Drop asks each owner for its seen vector, which covers the writes that the owner has merged.
//     The owners that answer take part, and have to be a majority.
//  2. These owners run anti-entropy with each other. Each of them then has every write that any
//     majority had acknowledged.
//  3. Each owner removes the siblings that any of the vectors covers, page by page. If values are
//     left in a page, a second request removes those too.
//
// A vnode treats a write that it has seen but no longer stores as deleted. After a drop, every
// majority includes such a vnode, so majority reads don't return the old values. Anti-entropy
// removes them from the owners that did not take part.
type Drop struct {
	config DropConfig
	calls  callTable
	// slots lists the replica slots whose owners take part in the drop. The field cut is the union of
	// those owners' seen vectors, and covers the writes to remove.
	slots []int
	cut   causal.Vector
	// empty counts the owners that store no values in the bucket.
	empty   int
	refusal *replica.Error

	stage   bucketDropStage
	waiting int       // owners that have not finished the stage
	peers   []int     // the replica slots still to run anti-entropy with the owner of d.slots[0]
	session *Session  // in progress, or nil
	tick    time.Time // when the anti-entropy session needs its next Tick event
	err     *replica.Error
}

// DropConfig says what a Drop removes, and where.
type DropConfig struct {
	Type, Bucket string
	// Owners lists the owners of the bucket's keys, by replica slot. Up reports whether an owner is reachable.
	Owners []ring.MemberID
	Up     func(ring.MemberID) bool
	// Session configures the anti-entropy sessions, except for their members and slots.
	Session SessionConfig
}

type bucketDropStage uint8

const (
	dropAsking bucketDropStage = iota
	dropComparing
	dropRemoving
)

// NewDrop returns the op that drops a bucket in the partition c.Session.Partition. If it fails, some keys may be gone.
func NewDrop(c DropConfig) *Drop { return &Drop{config: c} }

// Progress implements Op.
func (d *Drop) Progress() Progress {
	first := d.config.Owners[0]
	return Progress{Kind: KindDrop, Partition: d.config.Session.Partition, From: first, To: first}
}

// Step implements Op.
func (d *Drop) Step(now time.Time, e replica.Event) (fx Effects) {
	switch e.(type) {
	case replica.Begin:
		d.askOwners(&fx)
	case replica.Tick:
		d.stepSession(now, d.session, e, &fx)
	default:
		d.calls.dispatch(now, e, &fx)
	}
	for d.err == nil && d.waiting == 0 && d.session == nil && !fx.Finished {
		d.advance(now, &fx)
	}
	fx.Tick = d.tick
	fx.Err = d.err
	fx.Finished = fx.Finished || d.err != nil
	return fx
}

// advance starts the next step. It is called when no request or session is in flight.
func (d *Drop) advance(now time.Time, fx *Effects) {
	switch n := len(d.config.Owners); {
	case d.stage == dropRemoving || d.empty == n:
		fx.Finished = true
	case len(d.slots) <= n/2:
		d.fail(replica.Errorf(replica.KindUnavailable,
			"only %d of %d owners are available, but dropping a bucket needs a majority: %v",
			len(d.slots), n, d.refusal))
	case d.stage == dropAsking:
		// Sync the first owner with each of the others, so that it has all their writes. Then sync it again
		// with all but the last, to distribute those writes.
		slices.Sort(d.slots)
		d.stage = dropComparing
		d.peers = slices.Concat(d.slots[1:], d.slots[1:max(1, len(d.slots)-1)])
	case len(d.peers) > 0:
		c := d.config.Session
		c.SelfSlot, c.PeerSlot = d.slots[0], d.peers[0]
		d.peers = d.peers[1:]
		c.Self = d.config.Owners[c.SelfSlot]
		c.Peer = d.config.Owners[c.PeerSlot]
		d.session = NewConcurrentSession(c)
		d.stepSession(now, d.session, replica.Begin{}, fx)
	default:
		d.stage = dropRemoving
		d.waiting = len(d.slots)
		for _, slot := range d.slots {
			d.remove(bucketDropCursor{slot: slot, cut: d.cut}, fx)
		}
	}
}

func (d *Drop) fail(err *replica.Error) { d.err = wrapError(d.config.Session.Partition, "drop", err) }

// bucketDropCursor tracks the page-by-page removal of a bucket at one owner.
type bucketDropCursor struct {
	slot int
	from string
	cut  causal.Vector
	// A page is requested a second time if the first request left values in it. During that repeat,
	// again points to the key at which the page ended. Otherwise it is nil.
	again *string
}

func (d *Drop) nextPage(p bucketDropCursor) replica.Send {
	from := replica.Key{Type: d.config.Type, Bucket: d.config.Bucket, Key: p.from}
	return replica.Send{To: d.config.Owners[p.slot], Message: replica.DropBucket{From: from, Cut: p.cut}}
}

// askOwners fetches the version vector of the writes that each owner has merged. It does so with a
// DropBucket request that selects no writes to remove (its Cut is empty).
func (d *Drop) askOwners(fx *Effects) {
	for slot, id := range d.config.Owners {
		if !d.config.Up(id) {
			d.refusal = replica.Errorf(replica.KindUnavailable, "member %v can't be reached", id)
			continue
		}
		d.waiting++
		d.calls.send(fx, d.nextPage(bucketDropCursor{slot: slot}), func(_ time.Time, m replica.Message, _ *Effects) {
			d.waiting--
			a, ok := m.(replica.DropBucketAnswer)
			if !ok {
				d.refusal = answerError(m)
				return
			}
			d.slots = append(d.slots, slot)
			d.cut = d.cut.Join(a.Seen)
			if a.Next == "" && len(a.Kept) == 0 {
				d.empty++
			}
		})
	}
}

// stepSession passes an event to x, unless x has ended.
func (d *Drop) stepSession(now time.Time, x *Session, e replica.Event, fx *Effects) {
	if x == nil || x != d.session {
		return
	}
	inner := x.Step(now, e)
	for _, s := range inner.Sends {
		d.calls.send(fx, s, func(now time.Time, m replica.Message, fx *Effects) {
			d.stepSession(now, x, replica.Answer{Seq: s.Seq, Message: m}, fx)
		})
	}
	d.tick = inner.Tick
	if !inner.Finished {
		return
	}
	d.session = nil
	d.tick = time.Time{}
	d.err = inner.Err
	if d.err == nil && !x.Agreed() {
		d.fail(replica.Errorf(replica.KindUnavailable, "an owner has a corrupt record that is not restored yet"))
	}
}

// remove asks one owner to remove the page of keys at the cursor p, and continues until the end of
// the bucket.
func (d *Drop) remove(p bucketDropCursor, fx *Effects) {
	d.calls.send(fx, d.nextPage(p), func(_ time.Time, m replica.Message, fx *Effects) {
		a, ok := m.(replica.DropBucketAnswer)
		if !ok {
			d.fail(answerError(m))
			return
		}
		switch {
		case p.again == nil && len(a.Kept) > 0:
			p.cut = p.cut.Join(a.Kept)
			p.again = &a.Next
		case p.again == nil:
			p.from = a.Next
		case a.Next != "" && (*p.again == "" || a.Next < *p.again):
			p.from = a.Next // keys were added, so the repeated request stopped short of the page's original end
		default:
			p.from, p.again = *p.again, nil
		}
		if p.from == "" && p.again == nil {
			d.waiting--
		} else {
			d.remove(p, fx)
		}
	})
}
