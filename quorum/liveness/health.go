package liveness

import (
	"time"

	"github.com/ringd/ringd/ring"
)

// Health is the state of a key's owners as a whole.
type Health int

const (
	// Healthy means that a majority of the key's owners works, as far as is known.
	Healthy Health = iota
	// Slow means that a majority of the key's owners works, but every such majority includes an owner
	// with a slow disk or link.
	Slow
	// Failed means that no majority of the key's owners works. An owner whose release does not support
	// pings counts as failed.
	Failed
)

const (
	// AnswerWithin is the timeout for a ping to an owner that has sent nothing for stalledAfter.
	AnswerWithin = 500 * time.Millisecond
	// stalledAfter is how long an owner may be silent, or wait for an fsync of a disk that was fast, before
	// it counts as failed. A Redis command has to know that by its deadline of two seconds.
	stalledAfter = 1500 * time.Millisecond
	// failedAfter is how long an owner may wait for an fsync of a slow disk before it counts as failed. The
	// outcome of a ping is outdated after the same time.
	failedAfter = 3 * time.Second
	// slowFrom is the duration at which an fsync or a round trip counts as slow.
	slowFrom = 100 * time.Millisecond
)

// Health returns the combined health of a key's owners. heardAt[i] is when the last message arrived
// from owners[i], or zero.
func (d *Detector) Health(now time.Time, owners []ring.MemberID, heardAt []time.Time) Health {
	var count [Failed + 1]int
	for i, id := range owners {
		count[d.members[id].health(now, heardAt[i])]++
	}
	switch majority := len(owners)/2 + 1; {
	case count[Healthy] >= majority:
		return Healthy
	case count[Healthy]+count[Slow] >= majority:
		return Slow
	}
	return Failed
}

func (p pingState) health(now, heardAt time.Time) Health {
	isSilent := now.Sub(p.askedAt) >= stalledAfter && now.Sub(heardAt) >= stalledAfter
	diskHangsAfter := min(max(slowerBy*p.answer.LastSync, stalledAfter), failedAfter)
	switch {
	case isSilent && p.outstandingFor(now) >= AnswerWithin:
		return Failed
	case now.Sub(p.askedAt) >= failedAfter:
		return Healthy
	case p.isLost, p.answer.Unsynced >= diskHangsAfter:
		return Failed
	case p.delay() >= slowFrom:
		return Slow
	}
	return Healthy
}

// CoordinatorWatcher tells whether the coordinator of joint writes works. It does not block.
type CoordinatorWatcher interface {
	// CoordinatorHealth returns the result of [Detector.CoordinatorHealth]. It sends the pings that are due
	// if the caller has been kept waiting, or if the result is not Healthy.
	CoordinatorHealth(now time.Time, id ring.MemberID, owners []ring.MemberID, isWaiting bool) Health
}

// CoordinatorHealth returns the health of one of the given owners, on which every joint write depends. It
// counts as Slow only if the others would be much faster without it. The argument heardAt is when the last
// message arrived from it, or zero.
func (d *Detector) CoordinatorHealth(now time.Time, id ring.MemberID, owners []ring.MemberID, heardAt time.Time) Health {
	p := d.members[id]
	health := p.health(now, heardAt)
	if health == Healthy && min(p.outstandingFor(now), now.Sub(heardAt)) >= AnswerWithin {
		return Slow
	}
	for _, other := range owners {
		isAsSlow := other != id && slowerBy*d.members[other].delay() > p.delay()
		if health == Slow && isAsSlow {
			return Healthy
		}
	}
	return health
}

// delay returns how long the member's disk or link has lately kept a request waiting.
func (p pingState) delay() time.Duration {
	return max(p.roundTrip, p.answer.LastSync, p.answer.Unsynced)
}
