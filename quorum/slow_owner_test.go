package quorum_test

import (
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/quorum/liveness"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// health is how an owner answers pings.
type health struct {
	roundTrip time.Duration
	// sync is how long each sync takes. The first begins with the test.
	sync               time.Duration
	isOld, sendsFrames bool
}

// watcher drives a failure detector against owners of a given health.
type watcher struct {
	peers
	owners   map[ring.MemberID]health
	detector liveness.Detector
	pings    []sentPing
}

type sentPing struct {
	to ring.MemberID
	at time.Time
}

func (w *watcher) KeepsWaiting(now time.Time, wait liveness.OwnerWait) bool {
	w.pings = slices.DeleteFunc(w.pings, func(p sentPing) bool { return w.answer(now, p) })
	for _, id := range w.detector.Ping(now, wait) {
		w.pings = append(w.pings, sentPing{id, now})
	}
	var heardAt time.Time
	if w.owners[wait.For].sendsFrames {
		heardAt = now
	}
	return w.detector.KeepsWaiting(now, wait, heardAt)
}

// answer ends a ping if its time has come.
func (w *watcher) answer(now time.Time, p sentPing) bool {
	h := w.owners[p.to]
	if now.Sub(p.at) < h.roundTrip {
		return false
	}
	disk := replica.PingAnswer{Unsynced: now.Sub(start) % max(h.sync, 1)}
	if now.Sub(start) >= h.sync {
		disk.LastSync = h.sync
	}
	var outcome replica.Event = replica.Answer{Message: disk}
	if h.isOld {
		outcome = replica.Lost{}
	}
	w.detector.Observe(p.to, outcome, h.roundTrip)
	return true
}

const watchedTimeout = 20 * time.Second

// watchedWrite begins a strict write at a member that is no owner.
func watchedWrite(t *testing.T, write replica.Write, first, others health) (*driver, *watcher) {
	w := &watcher{owners: map[ring.MemberID]health{idOf("a"): first, idOf("b"): others, idOf("c"): others}}
	v := viewFrom(t, "d", peers{}, func(c *quorum.ViewConfig) {
		c.Peers = w
		c.Type = replica.NewStrictBucketType("strict", 3)
	}, replica.Options{Timeout: watchedTimeout})
	v.ReadAfter = 250 * time.Millisecond
	return drive(t, quorum.NewWrite(v, write, false)), w
}

func TestOnlyAFailedOwnerOfAStrictKeyIsReplaced(t *testing.T) {
	const ms, never, atHalfTime = time.Millisecond, time.Hour, watchedTimeout / 2
	for name, c := range map[string]struct {
		first, others health
		replacedAfter time.Duration
	}{
		"paused":                   {health{roundTrip: never}, health{}, 250 * ms},
		"paused, among slow disks": {health{roundTrip: never}, health{sync: 3000 * ms}, 250 * ms},
		"of an older release":      {health{isOld: true}, health{}, 250 * ms},
		"older, and busy":          {health{isOld: true, sendsFrames: true}, health{}, atHalfTime},
		"its disk hangs":           {health{sync: never}, health{}, 500 * ms},
		"its disk is slow":         {health{sync: 300 * ms}, health{}, atHalfTime},
		"all disks are slow":       {health{sync: 5000 * ms}, health{sync: 3000 * ms}, atHalfTime},
		"all links are slow":       {health{roundTrip: 900 * ms}, health{roundTrip: 400 * ms}, atHalfTime},
		"its link is busy":         {health{roundTrip: 2000 * ms, sendsFrames: true}, health{}, atHalfTime},
	} {
		t.Run(name, func(t *testing.T) {
			for _, write := range []replica.Write{{IfMatch: true}, {}} { // the second one waits for its probe
				d, _ := watchedWrite(t, write, c.first, c.others)
				for len(d.open) == 1 {
					d.tick()
				}
				d.sent("b")
				wantSame(t, "replaced after", d.now.Sub(start), c.replacedAfter)
			}
		})
	}
}

func TestLaterWritesPassAFailedOwnerSooner(t *testing.T) {
	for _, failed := range []health{{roundTrip: time.Hour}, {sync: time.Hour}} {
		d, w := watchedWrite(t, replica.Write{IfMatch: true}, failed, health{})
		for len(d.open) == 1 {
			d.tick()
		}
		owners := []ring.MemberID{idOf("a"), idOf("b"), idOf("c")}
		next := liveness.OwnerWait{For: owners[0], Owners: owners, Since: d.now, Deadline: d.now.Add(watchedTimeout), ReadAfter: 250 * time.Millisecond}
		check := liveness.CheckEvery(next.ReadAfter)
		wantSame(t, "waits after its first check", w.KeepsWaiting(next.Since.Add(check), next), false)

		w.owners[next.For] = health{}
		next.Since = d.now.Add(time.Second)
		wantSame(t, "waits for the recovered owner", w.KeepsWaiting(next.Since.Add(check), next), true)
	}
}

func TestATimelyWriteCausesNoPing(t *testing.T) {
	d, w := watchedWrite(t, replica.Write{}, health{}, health{})
	d.now = d.now.Add(50 * time.Millisecond)
	d.passProbe("a")
	d.answer("a", replica.ForwardAnswer{})
	wantSame(t, "pings", len(w.pings), 0)
}

func TestWriteGoesOnAfterALateOwnerFindsItselfCutOff(t *testing.T) {
	d, _ := watchedWrite(t, replica.Write{IfMatch: true}, health{}, health{})
	d.tick()
	wantSame(t, "attempts", len(d.open), 1)
	d.answer("a", replica.Failure{Err: &replica.Error{Kind: replica.KindUnavailable, Needed: 2, Got: 1, MaybeApplied: true}})
	wantSame(t, "repeated", d.sent("b").(replica.Forward).Write.Repeated, true)
}

func TestASlowOwnersRefusalOfAConditionIsDefinite(t *testing.T) {
	v := viewFrom(t, "d", peers{}, func(c *quorum.ViewConfig) { c.Peers = new(watcher) }, replica.Options{Timeout: watchedTimeout})
	d := drive(t, quorum.NewWrite(v, replica.Write{Once: true, IfAbsent: true}, false))
	for d.now.Sub(start) < time.Second && len(d.open) == 1 {
		d.tick()
	}
	d.answer("a", replica.Failure{Err: replica.Errorf(replica.KindPrecondition, "the key already has a value")})
	wantSame(t, "outcome", d.result.Err.Kind, replica.KindPrecondition)
}
