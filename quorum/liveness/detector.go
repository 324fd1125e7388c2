package liveness

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// slowerBy is how many times slower than the others an owner must be to count as failed. Equally
	// fast owners can differ by a factor of two, because a write may have to wait for the previous
	// fsync.
	slowerBy = 4
	// An owner's disk counts as hung once an fsync takes slowerBy times as long as the previous one.
	// That threshold is kept between hangsAfterMin and hangsAfterMax times OwnerWait.ReadAfter.
	// Another owner's disk must also be more than slowerBy times faster.
	hangsAfterMin, hangsAfterMax = 2, 4
	// resendAfter is how long a ping may be outstanding before it is sent again.
	resendAfter = time.Second
)

// OwnerWait describes a request that waits for one owner of a key.
type OwnerWait struct {
	// The field For is the owner whose answer is awaited. It is an element of Owners.
	For    ring.MemberID
	Owners []ring.MemberID
	// Since is when the owner was asked, and Deadline is when the request ends.
	Since, Deadline time.Time
	// ReadAfter is the minimum time to wait for the owner, unless earlier pings have shown that it has
	// failed.
	ReadAfter time.Duration
}

// CheckEvery returns how often a waiting request must call OwnerWatcher.KeepsWaiting. The first check
// sends the pings, early enough for a silent owner to be replaced after readAfter.
func CheckEvery(readAfter time.Duration) time.Duration { return readAfter / 4 }

// OwnerWatcher sends the pings for a Detector, and tells waiting requests when to give up on an owner.
type OwnerWatcher interface {
	// KeepsWaiting sends the pings that are due, and returns the result of [Detector.KeepsWaiting]. It does not block.
	KeepsWaiting(now time.Time, w OwnerWait) bool
}

// A Detector tracks the results of one member's pings to other members. The zero value is ready for
// use. It is not safe for concurrent use.
type Detector struct{ members map[ring.MemberID]pingState }

// pingState is the state of the pings to one member.
type pingState struct {
	sentAt time.Time // when the latest ping was sent
	// outstandingSince is when the oldest outstanding ping was sent, or zero if no ping is outstanding.
	outstandingSince time.Time

	// These describe the outcome of the latest ping. A ping counts as lost if the member is down, or
	// is not serving.
	isLost, isAnswered bool
	askedAt            time.Time // the value of sentAt when the outcome arrived
	roundTrip          time.Duration
	answer             replica.PingAnswer
}

// outstandingFor returns how long the member has left a ping unanswered.
func (p pingState) outstandingFor(now time.Time) time.Duration {
	if p.outstandingSince.IsZero() {
		return 0
	}
	return now.Sub(p.outstandingSince)
}

// Ping returns the owners to which the caller must now send a replica.Ping. They may include the
// local member.
func (d *Detector) Ping(now time.Time, w OwnerWait) (due []ring.MemberID) {
	if d.members == nil {
		d.members = make(map[ring.MemberID]pingState)
	}
	for _, id := range w.Owners {
		p, pause := d.members[id], resendAfter
		if p.outstandingSince.IsZero() {
			p.outstandingSince = now
			pause = CheckEvery(w.ReadAfter)
		}
		if now.Sub(p.sentAt) >= pause {
			p.sentAt = now
			d.members[id] = p
			due = append(due, id)
		}
	}
	return due
}

// Observe records the outcome of a ping: a replica.Answer or a replica.Lost.
func (d *Detector) Observe(from ring.MemberID, outcome replica.Event, took time.Duration) {
	p := pingState{sentAt: d.members[from].sentAt}
	p.askedAt = p.sentAt
	answer, _ := outcome.(replica.Answer)
	p.answer, p.isAnswered = answer.Message.(replica.PingAnswer)
	if p.isAnswered {
		p.roundTrip = took
	} else {
		p.isLost = true
	}
	d.members[from] = p
}

// KeepsWaiting reports whether the request should go on waiting, instead of asking the next owner.
// The argument heardAt is when anything last arrived from the awaited owner, or zero. Any message
// counts as a sign of life, because a ping may be queued behind large messages.
func (d *Detector) KeepsWaiting(now time.Time, w OwnerWait, heardAt time.Time) bool {
	switch waited := now.Sub(w.Since); {
	case waited < w.ReadAfter:
		return !d.hasFailedEarlier(now, w, heardAt)
	case waited >= w.Deadline.Sub(now):
		return false
	case d.members[w.For].isLost: // a lost ping says nothing of the disk, so judge the member by its other answers
		return now.Sub(heardAt) < w.ReadAfter
	}
	return !d.isSilent(now, w, heardAt) && !d.diskHangs(w)
}

// hasFailedEarlier reports whether the pings sent for earlier requests still show that the owner
// has failed. As a result, only the first step of a transaction has to wait for the failure to be
// detected.
func (d *Detector) hasFailedEarlier(now time.Time, w OwnerWait, heardAt time.Time) bool {
	p := d.members[w.For]
	if p.outstandingFor(now) >= w.ReadAfter {
		return d.isSilent(now, w, heardAt)
	}
	return now.Sub(p.askedAt) < w.ReadAfter && d.diskHangs(w)
}

func (d *Detector) isSilent(now time.Time, w OwnerWait, heardAt time.Time) bool {
	silence := min(d.members[w.For].outstandingFor(now), now.Sub(heardAt))
	return silence >= w.ReadAfter-CheckEvery(w.ReadAfter) && silence/slowerBy >= d.majorityRoundTrip(now, w)
}

// majorityRoundTrip returns the time in which a majority of the owners answers, not counting the
// owner that w is waiting for.
func (d *Detector) majorityRoundTrip(now time.Time, w OwnerWait) time.Duration {
	var times []time.Duration
	for _, id := range w.Owners {
		if p := d.members[id]; id != w.For {
			times = append(times, max(p.roundTrip, p.outstandingFor(now)))
		}
	}
	if len(times) == 0 {
		return 0
	}
	slices.Sort(times)
	return times[min(len(w.Owners)/2, len(times)-1)]
}

func (d *Detector) diskHangs(w OwnerWait) bool {
	unsynced := d.members[w.For].answer.Unsynced
	hangsAfter := min(max(slowerBy*d.members[w.For].answer.LastSync, hangsAfterMin*w.ReadAfter),
		hangsAfterMax*w.ReadAfter)
	return unsynced >= hangsAfter && slices.ContainsFunc(w.Owners, func(id ring.MemberID) bool {
		other := d.members[id]
		return other.isAnswered && unsynced/slowerBy > max(other.answer.Unsynced, other.answer.LastSync)
	})
}
