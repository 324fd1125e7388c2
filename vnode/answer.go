package vnode

import (
	"errors"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

var (
	errStopping       = replica.Errorf(replica.KindUnavailable, "the member is stopping")
	errDeadlinePassed = replica.Errorf(replica.KindUnknown,
		"the deadline passed before the vnode began to handle the request")
	// errKeyNearLimit means that a write would bring a key close to its size limits. The vnode answers
	// with replica.AskOthers.
	errKeyNearLimit = errors.New("the key is near its size limit: another owner has to decide whether the key may grow")
	// errRepeated means that a write is a retry of one that is already stored. The vnode answers with
	// replica.Repeated.
	errRepeated = errors.New("an earlier attempt of this write is already stored")
	// errUnconfirmed means that a write builds on the key's stored value, which may be stale here.
	// The vnode answers with replica.AskPresent, to have the key read from a majority of its owners
	// first.
	errUnconfirmed = errors.New("the write builds on a stored value that no majority of the owners has confirmed yet")
	// errDisputed means that another owner seems to have forgotten a strict key whose value this vnode
	// has. The vnode answers with replica.Disputed.
	errDisputed = errors.New("another owner has no record of the key's value")
)

// diskRetryAfter is how long a vnode refuses requests after its disk returned an error. The next
// request then tries the disk again.
const diskRetryAfter = 10 * time.Second

// answerTo wraps m in an answer to the sender of r.
func (x *Executor) answerTo(r *Request, m replica.Message) Answer {
	env := &r.Envelope
	return Answer{
		Reply: r.Reply,
		Envelope: replica.Envelope{
			ID: env.ID, From: x.view.Self, To: env.From, Epoch: x.view.Ring.Epoch(),
			Partition: env.Partition, Message: m,
		},
	}
}

// fail answers a request with an error immediately.
func (x *Executor) fail(r *Request, err *replica.Error) {
	if r.joint != nil {
		x.interrupt(r.joint, err)
		return
	}
	x.touchRefused(&r.Envelope)
	x.batch.Answer(x.answerTo(r, replica.Failure{Err: err}))
}

// answerNow answers the current request before anything is durable.
func (p *partition) answerNow(m replica.Message) { p.x.batch.Answer(p.x.answerTo(&p.x.current, m)) }

// answerAfter answers the current request once every batch that touched key is durable.
func (p *partition) answerAfter(key []byte, m replica.Message) {
	p.x.batch.AnswerAfter(key, p.x.answerTo(&p.x.current, m))
}

// answerAfterAll answers the current request once all write batches are durable, including the one
// being built.
func (p *partition) answerAfterAll(m replica.Message) {
	p.x.batch.AnswerAfterAll(p.x.answerTo(&p.x.current, m))
}

// respond ends a handler. If err is nil, it answers with m as answerAfterAll does. Otherwise it returns err.
func (p *partition) respond(m replica.Message, err error) error {
	if err == nil {
		p.answerAfterAll(m)
	}
	return err
}

// refuse answers the current request, whose handler has returned err. A *replica.Error is sent
// unchanged. Three errors postpone the request instead: view.ErrOutdated until a newer cluster state
// arrives, queuedBehindError until an earlier request is done, and heldError until a hold ends. Any
// error that refuse does not recognize is treated as a disk error.
func (x *Executor) refuse(err error) {
	r := &x.current
	refusal, isRefusal := errors.AsType[*replica.Error](err)
	behind, isBehind := errors.AsType[queuedBehindError](err)
	held, isHeld := errors.AsType[heldError](err)
	switch {
	case isRefusal:
		x.fail(r, refusal)
	case isBehind:
		x.parkBehind(behind.waiter)
	case isHeld:
		x.waitForHold(held.hold)
	case errors.Is(err, view.ErrOutdated):
		x.newerState = r.Envelope.From
		x.wait(*r)
	case errors.Is(err, errKeyNearLimit):
		x.batch.Answer(x.answerTo(r, replica.AskOthers{}))
	case errors.Is(err, errRepeated):
		x.batch.Answer(x.answerTo(r, replica.Repeated{}))
	case errors.Is(err, errUnconfirmed):
		x.batch.Answer(x.answerTo(r, replica.AskPresent{}))
	case errors.Is(err, errDisputed):
		x.batch.Answer(x.answerTo(r, replica.Disputed{}))
	default:
		x.fail(r, x.readFailed(err))
	}
}

// readFailed handles the disk error err, and returns the error to send for the current request. The
// vnode switches to new actor IDs, because it may have lost more than the requested record. If the
// read itself failed, rather than returning a corrupt record, the vnode also refuses requests for a
// while.
func (x *Executor) readFailed(err error) *replica.Error {
	return x.readFailedIn(x.current.Envelope.Partition, err)
}

// readFailedIn is readFailed for the given partition.
func (x *Executor) readFailedIn(id ring.PartitionID, err error) *replica.Error {
	x.admissions.forget(id)
	x.notice(NoticeReadFailed, id, err.Error())
	p, isLoaded := x.partitions[id]
	if isLoaded {
		p.history.RetireActors()
	}
	if records.IsCorrupt(err) {
		return replica.Errorf(replica.KindCorrupt, "partition %d: %v", id, err)
	}
	if isLoaded {
		p.failedUntil = x.view.Now.Add(diskRetryAfter)
		x.notice(NoticeVnodeFailed, id, err.Error())
	}
	return replica.Errorf(replica.KindStorage, "partition %d: %v", id, err)
}
