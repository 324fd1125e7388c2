package vnode

import (
	"bytes"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
)

// antiEntropySession is a session in progress with another owner. A vnode takes part in one
// session at a time. Otherwise two owners would send it the same objects.
type antiEntropySession struct {
	with  ring.MemberID
	until time.Time
}

const (
	// sessionIdleTimeout is how long an anti-entropy session lasts after its last message. The
	// limit frees the vnode if the other member has failed.
	sessionIdleTimeout = 15 * time.Second
	// headsMax bounds the number of keys in one replica.Heads request.
	headsMax = 1000
)

// status handles a Status request. The answer describes which writes the vnode has merged, and
// whether it still lacks data after a loss.
func (p *partition) status() error {
	if p.trees.LacksDenseHashes() {
		if err := p.x.runJob(p.id, "sums", p.trees.ComputeDenseHashes); err != nil {
			return err
		}
	}
	roots, err := p.trees.Roots()
	if err != nil {
		return err
	}
	if _, ok := p.ownership.rebuild(); ok {
		// A newer cluster state may have lowered the number of owners that the rebuild needs data from.
		p.ownership.completeIfPossible()
	}
	p.strict.withdrawOffers()
	p.answerAfterAll(replica.StatusAnswer{
		Seen:        p.history.Seen(),
		Incarnation: p.ownership.incarnation,
		Roots:       roots,
		Incomplete:  p.ownership.isIncomplete,
		Closed:      max(0, p.history.ClosedUpTo().UnixMilli()),
		Imported:    p.history.Imported(),
		HasKeyLog:   p.trees.IsSparse(),
		Keys:        p.trees.KeysByClass(),
		Changes:     p.trees.Changes(),
		Cursor:      p.trees.Cursor(),
	})
	return nil
}

// beginSession begins an anti-entropy session with the sender, and answers like the method status.
// It fails if another session is in progress.
func (p *partition) beginSession(from ring.MemberID) error {
	if err := p.ownership.checkComparable(); err != nil {
		return err
	}
	if s := p.session; s.with != from && p.view.Now.Before(s.until) {
		e := replica.ReasonBeingCompared.Errorf("can't start another anti-entropy session: partition %d is being compared with member %v", p.id, s.with)
		e.RetryAfter = time.Second
		return e
	}
	p.session = antiEntropySession{with: from, until: p.view.Now.Add(sessionIdleTimeout)}
	p.sessionBeganAt = p.view.Now
	p.once.closeExpired()
	return p.status()
}

// extendSession restarts the idle timeout of the anti-entropy session, if from is the other member in it.
func (p *partition) extendSession(from ring.MemberID) {
	if p.session.with == from {
		p.session.until = p.view.Now.Add(sessionIdleTimeout)
	}
}

func (p *partition) endSession(from ring.MemberID) error {
	if p.session.with == from {
		p.session = antiEntropySession{}
	}
	p.answerNow(replica.EndSessionAnswer{})
	return nil
}

// addSeen adds m.Seen to the vnode's version vector, which says that the vnode has merged all those
// writes. The message comes at the end of an anti-entropy session with another owner, or after
// hints were delivered.
func (p *partition) addSeen(m replica.AddSeen) error {
	p.history.CheckDots(m.Seen)
	if m.Incarnation != p.ownership.incarnation {
		return replica.Errorf(replica.KindAborted,
			"partition %d lost data or restarted since the anti-entropy session or hinted handoff began", p.id)
	}
	p.history.RaiseSeen(m.Seen)
	p.addImported(m.Imported...)
	if m.Closed == 0 && !m.Complete {
		// The message follows a hinted handoff. That does not count as an anti-entropy session: even if the
		// sender is an owner, it has sent only its hints.
		p.answerAfterAll(replica.AddSeenAnswer{})
		return nil
	}
	closed := time.UnixMilli(m.Closed)
	if p.ownership.isIncomplete || (p.ownership.slot.arrival != 0 && !p.ownership.slot.hasArrived) {
		// This vnode is a new owner or has lost its data, so its cutoff time for exactly-once
		// requests may be too early (see once.go). It could then accept a retry whose id the owners
		// have forgotten. Adopt the sender's cutoff. That is late enough: an id is forgotten only
		// once it is older than the cutoff of every owner.
		p.history.CloseUpTo(closed)
	}
	p.history.RecordPeer(m.From, history.PeerReport{
		Seen: m.Seen, Imported: m.Imported, ClosedUpTo: closed, IsComplete: m.Complete,
		ComparedAt: p.view.Now, Incarnation: p.ownership.incarnation, OwnersChanged: p.view.Ring.OwnersChanged(p.id),
	})
	p.trees.SaveCursor(replica.ScanCursor{})
	p.ownership.recordSource(m.From, m.Complete)
	p.answerAfterAll(replica.AddSeenAnswer{})
	return nil
}

// heads returns objects without their values.
func (p *partition) heads(from ring.MemberID, m replica.Heads) error {
	p.extendSession(from)
	if len(m.Keys) > headsMax {
		return replica.Invalid("keys", "the Heads request has %d keys, above the limit of %d", len(m.Keys), headsMax)
	}
	if err := p.batch.AwaitRecords(m.Keys); err != nil {
		return err
	}
	answer := replica.HeadsAnswer{Seen: p.history.Seen(), Heads: make([]replica.Head, len(m.Keys))}
	for i, k := range m.Keys {
		s, err := p.batch.Load(k)
		if records.IsCorrupt(err) {
			answer.Heads[i].Bad = true
			continue
		}
		if err != nil {
			return err
		}
		answer.Heads[i] = replica.Head{
			Object:   s.Object.Header(),
			Imported: p.ownership.withSeenBeforeLoss(p.history.ImportedOf(k), k),
		}
	}
	p.answerAfterAll(answer)
	return nil
}

// scanHeads returns objects without their values, in the order of their keys. It reads the large values, to check them.
func (p *partition) scanHeads(m replica.ScanHeads) error {
	m.Limit = p.batch.Limit(m.Limit)
	answer := replica.ScanHeadsAnswer{Seen: p.history.Seen(), Done: true}
	size := 0
	var readErr error
	lower, upper := p.batch.After(m.Started, m.After)
	var next []byte // where the scan goes on after a bucket type that it skips
	take := func(k replica.Key, encoded []byte) bool {
		if p.view.Classes().Slots(p.view.Types[k.Type].Class) < m.Class {
			_, next = storage.TypeRange(uint32(p.id), []byte(k.Type))
			return false
		}
		if len(answer.Keys) == m.Limit || size > p.x.config.AnswerBytes {
			answer.Done = false
			return false
		}
		s, err := p.batch.Decode(k, bytes.Clone(encoded))
		if err == nil {
			_, err = p.batch.WithValues(k, s.Object)
			if err != nil && !records.IsCorrupt(err) && !records.IsFetching(err) {
				readErr = err
				return false
			}
		}
		head := replica.Head{Bad: err != nil}
		if !head.Bad {
			head.Object = s.Object.Header()
		}
		answer.Keys = append(answer.Keys, k)
		answer.Heads = append(answer.Heads, head)
		size += len(encoded)
		for _, sibling := range s.Object.Siblings {
			if sibling.Apart {
				size += sibling.ValueSize
			}
		}
		return true
	}
	for ; lower != nil; lower = next {
		next = nil
		p.batch.Expect(m.Limit, p.x.config.AnswerBytes)
		if err := records.ScanObjects(p.batch.Scan, lower, upper, take); err != nil {
			return err
		}
	}
	if readErr != nil {
		return readErr
	}
	return p.respond(answer, p.batch.Reads.Check())
}
