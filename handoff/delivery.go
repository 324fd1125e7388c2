package handoff

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Delivery performs hinted handoff: it sends an owner the hints that this member keeps for the
// owner's replica slot. It removes each hint once the owner has stored it durably. If something was merged
// into a hint after it was sent, the hint stays. After a crash, some hints are sent again, which
// does no harm.
type Delivery struct {
	self, owner ring.MemberID
	slot        int
	calls       callTable
	sender      Sender
	progress    Progress

	incarnation uint64 // changes if the owner restarts or loses data
	// The field own covers writes that this member coordinated as a fallback before the first hint was
	// read. Once all hints are delivered, the owner has merged all of them.
	own      causal.Vector
	versions map[replica.Key]uint64 // the versions of the hints that were read and not yet removed
	after    replica.Key            // the last key that was read
	started  bool                   // true once d.after is valid
	reading  bool                   // a page was asked for
	read     bool                   // the last page was read
	dropping int                    // requests to remove hints that are not answered yet
	adopting bool                   // true once the final step, d.adopt, has begun
	finished bool
	err      *replica.Error
}

// NewDelivery returns the op in which the member self delivers its hints for the given replica slot of
// partition p to that slot's owner.
func NewDelivery(self ring.MemberID, p ring.PartitionID, slot int, owner ring.MemberID, sending Sending) *Delivery {
	d := &Delivery{
		self: self, owner: owner, slot: slot, versions: make(map[replica.Key]uint64),
		progress: Progress{Kind: KindHints, Partition: p, Slot: slot, From: self, To: owner},
	}
	d.sender = Sender{
		to: owner, sending: sending, calls: &d.calls, progress: &d.progress,
		acked:  d.drop,
		failed: d.fail,
	}
	return d
}

// Progress implements Op.
func (d *Delivery) Progress() Progress { return d.progress }

// Step implements Op.
func (d *Delivery) Step(now time.Time, e replica.Event) Effects {
	var fx Effects
	if _, ok := e.(replica.Begin); ok {
		d.calls.sendRetrying(&fx, replica.Send{To: d.owner, Message: replica.Status{}},
			func(_ time.Time, m replica.Message, fx *Effects) {
				a, ok := m.(replica.StatusAnswer)
				if !ok {
					d.fail(answerError(m), fx)
					return
				}
				d.incarnation = a.Incarnation
				d.page(fx)
			})
		return fx
	}
	d.calls.dispatch(now, e, &fx)
	d.advance(now, &fx)
	return fx
}

func (d *Delivery) fail(err *replica.Error, _ *Effects) {
	if d.err == nil {
		d.err = wrapError(d.progress.Partition, "hints", err)
	}
}

func (d *Delivery) advance(now time.Time, fx *Effects) {
	if d.err == nil {
		d.sender.advance(now, fx)
		if d.sender.idle() && !d.reading && d.incarnation != 0 {
			switch {
			case !d.read:
				d.page(fx)
			case d.dropping == 0 && !d.adopting:
				d.adopt(fx)
			}
		}
	}
	if d.err != nil || d.finished {
		fx.Finished, fx.Err = true, d.err
	}
}

// page asks for the next hints. It is called when the owner has stored the hints of the previous page.
func (d *Delivery) page(fx *Effects) {
	d.reading = true
	ask := replica.Hints{
		Slot:        d.slot,
		Incarnation: d.incarnation,
		Started:     d.started,
		After:       d.after,
		Limit:       d.sender.sending.batchMax(),
	}
	d.calls.send(fx, replica.Send{
		To:       d.self,
		Fallback: true,
		Message:  ask,
	}, func(_ time.Time, m replica.Message, fx *Effects) {
		d.reading = false
		a, ok := m.(replica.HintsAnswer)
		if !ok {
			d.fail(answerError(m), fx)
			return
		}
		if !d.started {
			d.own = a.Own
		}
		d.started, d.read = true, a.Done
		items := make([]replica.Item, len(a.Hints))
		for i, h := range a.Hints {
			items[i] = h.Item
			d.versions[h.Item.Key] = h.Version
			d.after = h.Item.Key
		}
		d.sender.offer(items)
	})
}

// drop removes hints that the owner has stored durably.
func (d *Delivery) drop(_ time.Time, items []replica.Item, fx *Effects) {
	m := replica.DropHints{Slot: d.slot, Incarnation: d.incarnation}
	for _, item := range items {
		m.Keys = append(m.Keys, item.Key)
		m.Versions = append(m.Versions, d.versions[item.Key])
		delete(d.versions, item.Key)
	}
	d.dropping++
	d.calls.send(fx, replica.Send{
		To:       d.self,
		Fallback: true,
		Message:  m,
	}, func(_ time.Time, m replica.Message, fx *Effects) {
		d.dropping--
		if _, ok := m.(replica.DropHintsAnswer); !ok {
			d.fail(answerError(m), fx)
		}
	})
}

// adopt tells the owner that it now has the writes that this member coordinated as a fallback
// (d.own). The owner adds them to its seen vector, the version vector of all writes it has merged.
// Otherwise the tombstones among these writes would stay until the writes are given up as orphans.
func (d *Delivery) adopt(fx *Effects) {
	d.adopting = true
	if len(d.own) == 0 || d.owner == d.self {
		d.finished = true
		return
	}
	m := replica.AddSeen{From: d.self, Incarnation: d.incarnation, Seen: d.own}
	d.calls.send(fx, replica.Send{To: d.owner, Message: m}, func(_ time.Time, m replica.Message, fx *Effects) {
		if _, ok := m.(replica.AddSeenAnswer); !ok {
			d.fail(answerError(m), fx)
		}
		d.finished = true
	})
}
