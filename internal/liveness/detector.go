package liveness

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// slowerBy is how many times as long as the others an owner has to take before it counts as failed. Owners that are alike
	// differ by two, because a write may have to wait for the sync before its own.
	slowerBy = 4
	// hangsAfterMin and hangsAfterMax bound how long a disk may take, as multiples of Wait.ReadAfter. Between them, its own
	// last sync decides.
	hangsAfterMin, hangsAfterMax = 2, 4
	// resendAfter is when a ping without an outcome is sent again.
	resendAfter = time.Second
)

// A Wait describes a request that waits for one owner of a key.
type Wait struct {
	// For is the owner that was asked. It is one of Owners.
	For    ring.MemberID
	Owners []ring.MemberID
	// Since is when the owner was asked, and Deadline is when the request ends.
	Since, Deadline time.Time
	// ReadAfter is the least time that the owner gets, unless earlier waits have shown that it has failed.
	ReadAfter time.Duration
}

// CheckEvery returns how often a waiting request has to ask its Watcher. The first check sends the pings, early enough for a
// silent owner to be replaced after readAfter.
func CheckEvery(readAfter time.Duration) time.Duration { return readAfter / 4 }

// A Watcher is a member that drives a Detector.
type Watcher interface {
	// KeepsWaiting sends the pings that are due, and returns the result of [Detector.KeepsWaiting]. It does not block.
	KeepsWaiting(now time.Time, w Wait) bool
}

// A Detector has what one member has learned from its pings. The zero value is ready for use. It is not safe for concurrent use.
type Detector struct{ members map[ring.MemberID]pingState }

// pingState is the state of the pings to one member.
type pingState struct {
	sentAt time.Time // of the latest ping
	// owedSince is when the first ping after the latest outcome was sent, or zero if there was none.
	owedSince time.Time

	// These describe the latest outcome. A ping is lost if the member is down, does not serve, or is of a release without pings.
	isLost, isAnswered bool
	askedAt            time.Time // sentAt, when the outcome came
	roundTrip          time.Duration
	answer             replica.PingAnswer
}

// owedFor returns how long the member has left a ping unanswered.
func (p pingState) owedFor(now time.Time) time.Duration {
	if p.owedSince.IsZero() {
		return 0
	}
	return now.Sub(p.owedSince)
}

// Ping returns the owners that the caller has to send a replica.Ping now. They may include the caller's own member.
func (d *Detector) Ping(now time.Time, w Wait) (due []ring.MemberID) {
	if d.members == nil {
		d.members = make(map[ring.MemberID]pingState)
	}
	for _, id := range w.Owners {
		p, pause := d.members[id], resendAfter
		if p.owedSince.IsZero() {
			p.owedSince = now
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

// Observe takes the outcome of a ping: a replica.Answer or a replica.Lost.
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

// KeepsWaiting reports whether the request should go on waiting, instead of asking the next owner. The argument heardAt is when
// anything last arrived from the awaited owner, or zero. That counts too, because a ping may be queued behind large messages.
func (d *Detector) KeepsWaiting(now time.Time, w Wait, heardAt time.Time) bool {
	switch waited := now.Sub(w.Since); {
	case waited < w.ReadAfter:
		return !d.hasFailedEarlier(now, w, heardAt)
	case waited >= w.Deadline.Sub(now):
		return false
	case d.members[w.For].isLost: // a release without pings shows by its other answers that it works
		return now.Sub(heardAt) < w.ReadAfter
	}
	return !d.isSilent(now, w, heardAt) && !d.diskHangs(w)
}

// hasFailedEarlier reports whether the pings of earlier waits still show a failure. So only the first step of a transaction
// takes the time to detect it.
func (d *Detector) hasFailedEarlier(now time.Time, w Wait, heardAt time.Time) bool {
	p := d.members[w.For]
	if p.owedFor(now) >= w.ReadAfter {
		return d.isSilent(now, w, heardAt)
	}
	return now.Sub(p.askedAt) < w.ReadAfter && d.diskHangs(w)
}

func (d *Detector) isSilent(now time.Time, w Wait, heardAt time.Time) bool {
	silence := min(d.members[w.For].owedFor(now), now.Sub(heardAt))
	return silence >= w.ReadAfter-CheckEvery(w.ReadAfter) && silence/slowerBy >= d.majorityRoundTrip(now, w)
}

// majorityRoundTrip returns the time in which a majority of the owners answers, without the awaited one.
func (d *Detector) majorityRoundTrip(now time.Time, w Wait) time.Duration {
	var times []time.Duration
	for _, id := range w.Owners {
		if p := d.members[id]; id != w.For {
			times = append(times, max(p.roundTrip, p.owedFor(now)))
		}
	}
	if len(times) == 0 {
		return 0
	}
	slices.Sort(times)
	return times[min(len(w.Owners)/2, len(times)-1)]
}

func (d *Detector) diskHangs(w Wait) bool {
	unsynced := d.members[w.For].answer.Unsynced
	hangsAfter := min(max(slowerBy*d.members[w.For].answer.LastSync, hangsAfterMin*w.ReadAfter), hangsAfterMax*w.ReadAfter)
	return unsynced >= hangsAfter && slices.ContainsFunc(w.Owners, func(id ring.MemberID) bool {
		other := d.members[id]
		return other.isAnswered && unsynced/slowerBy > max(other.answer.Unsynced, other.answer.LastSync)
	})
}
