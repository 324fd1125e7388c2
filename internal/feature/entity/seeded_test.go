package entity

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica"
)

var seeds = flag.Int("entity.seeds", 8, "how many seeds TestEntitiesUnderFaults runs; -run chooses among them")

// A seed decides the calls, the delays and failures of the store, which members take themselves for the first, their doubts
// about the time, and their restarts. Two services have entities with the same keys. In runs with an odd seed, the index is
// lost halfway, as after a restore.
func TestEntitiesUnderFaults(t *testing.T) {
	for seed := range uint64(*seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inWorld(t, func(w *world) {
				s := &seeded{
					world: w, seed: seed, calls: make(map[string]*seededCall), effects: make(map[string]int),
					versions: make(map[place][]string), records: make(map[place]entityRecord), deleted: make(map[string]bool),
				}
				s.run()
			})
		})
	}
}

const (
	troubledFor = 40 * time.Second
	// slowestRequest is below writeWithin, which is what a second look waits for.
	slowestRequest = 3 * time.Second
)

// seeded is one run. The store's lock guards its maps and isIndexLost.
//
// The state of an entity lists its last changes, the latest first. Each has a note, which names a call, such as "c7", or the
// timer of that call, "t7". The answer to a call is the latest note that it has found.
type seeded struct {
	*world
	seed  uint64
	calls map[string]*seededCall
	// effects counts the changes by their notes, and versions has the notes that each key has had.
	effects  map[string]int
	versions map[place][]string
	records  map[place]entityRecord
	// deleted has the notes that a handler has found and deleted.
	deleted     map[string]bool
	isIndexLost bool
	isCalm      atomic.Bool
}

// changeNotes is how many notes describe a change: its own note, the note before, and the time.
const changeNotes = 3

// withChange returns the notes of a state after a further change. They reach further back than the calls of one write.
func withChange(notes []string, note string) []string {
	notes = append([]string{note, strings.Join(notes[:min(1, len(notes))], ""), fmt.Sprint(time.Now().UnixNano())}, notes...)
	return notes[:min(len(notes), 12*changeNotes)]
}

type seededCall struct {
	replica.Call
	plan
	// found is the note that the last stored run of the handler has found.
	found string
	// mayBeApplied is set while an attempt is in progress, and stays set if it succeeds or its outcome is unknown.
	mayBeApplied bool
}

// plan is the argument of a call.
type plan struct {
	Note                    string // empty if the call only looks
	SetsTimer               bool
	After, Takes            time.Duration
	Cancels, Deletes, Fails bool
}

// draw returns a number that depends only on the seed and on its arguments, and not on the order of goroutines.
func (s *seeded) draw(what ...any) uint64 { return xxhash.Sum64String(fmt.Sprint(s.seed, what)) }

func (s *seeded) service(name string) *Definition {
	d := s.strictService(name)
	d.Limits.IdleAfter = 2 * time.Second
	d.Methods["do"] = func(_ context.Context, typed any, body []byte) ([]byte, error) {
		var p plan
		_ = json.Unmarshal(body, &p)
		e := typed.(*scripted)
		found := strings.Join(e.Notes[:min(1, len(e.Notes))], "")
		if time.Sleep(p.Takes); p.Note == "" {
			return []byte(found), nil
		}
		e.Notes = withChange(e.Notes, p.Note)
		if p.Cancels {
			clear(e.timers)
		}
		if p.SetsTimer {
			e.SetTimer("t"+p.Note[1:], time.Now().Add(p.After))
		}
		if p.Deletes {
			e.Delete()
			s.locked(func() { s.deleted[found] = s.deleted[found] || !p.Fails })
		}
		if p.Fails {
			return nil, fmt.Errorf("%s", found)
		}
		return []byte(found), nil
	}
	d.OnTimer = func(_ context.Context, typed any, timer string) error {
		e := typed.(*scripted)
		e.Notes = withChange(e.Notes, timer)
		if !s.isCalm.Load() && s.draw("timer fails", timer, now())%10 == 0 {
			return fmt.Errorf("timer %s fails", timer)
		}
		return nil
	}
	return d
}

func (s *seeded) run() {
	s.services = []*Definition{s.service("s"), s.service("other")}
	s.random = func() uint64 { return s.draw("random", time.Now().UnixNano()) }
	// With times that never coincide, the scheduler of goroutines decides next to nothing.
	s.latency = func(from int, call replica.Call) time.Duration {
		return time.Duration(s.draw("latency", from, call.Service, call.Body, now()) % uint64(time.Millisecond))
	}
	s.route.Store(new(func(from int, key string) int {
		if period := time.Now().Unix() / 4; !s.isCalm.Load() && s.draw("disagrees", from, period)%3 == 0 {
			return int(s.draw("first", from, period) % 3)
		}
		return int(s.draw("first", key) % 3)
	}))
	s.faults, s.onPut, s.afterWrite = s.faultOf, s.checkPut, s.checkIndex
	for i := range s.members {
		s.start(i)
	}
	var callers sync.WaitGroup
	rnd, began, hasRestored := rand.New(rand.NewPCG(s.seed, 0)), time.Now(), s.seed%2 == 0
	for n := 0; time.Since(began) < troubledFor; n++ {
		time.Sleep(time.Duration(rnd.Int64N(int64(300 * time.Millisecond))))
		switch member := rnd.IntN(3); {
		case !hasRestored && time.Since(began) > troubledFor/2:
			hasRestored = true
			s.loseIndex()
		case rnd.IntN(80) == 0:
			s.stop(member)
			s.start(member)
		case rnd.IntN(30) == 0:
			s.doubt[member].Store(rnd.Int64N(2) * rnd.Int64N(int64(20*time.Second)))
		default:
			c := s.newSeededCall(rnd, n)
			callers.Go(func() { s.carryOut(member, c) })
		}
	}
	callers.Wait()
	s.isCalm.Store(true)
	for i := range s.doubt {
		s.doubt[i].Store(0)
	}
	s.pass(45 * time.Second)
	s.locked(s.checkEnd)
}

func (s *seeded) faultOf(o op) fault {
	n := s.draw(o, time.Now().UnixNano())
	f := fault{delay: time.Duration(n >> 16 % uint64(5*time.Millisecond))}
	if s.isCalm.Load() || o.name == "describe" || o.name == "create" {
		return f
	}
	if n>>8%16 == 0 || o.name == "put" && n>>8%16 == 1 {
		f.delay = time.Duration(n >> 16 % uint64(slowestRequest))
	}
	if ends := []end{refused, overloaded, dropped, unanswered, late}; n%40 < uint64(len(ends)) {
		f.end = ends[n%40]
	}
	return f
}

func (s *seeded) loseIndex() {
	r := s.newRestorer()
	s.locked(func() {
		s.isIndexLost = true
		clear(s.sets)
	})
	for _, d := range s.services {
		for r.Hold(s.t.Context(), "ann", d.BucketType, []string{d.Name}) != nil {
			time.Sleep(time.Millisecond)
		}
	}
}

func (s *seeded) newSeededCall(rnd *rand.Rand, n int) *seededCall {
	oneIn := func(n int) bool { return rnd.IntN(n) == 0 }
	c := &seededCall{Call: s.newCall(strconv.Itoa(rnd.IntN(2)), "")}
	if oneIn(2) { // no later call makes up for what goes wrong with most of these
		c.Key = strconv.Itoa(rnd.IntN(40))
	}
	c.Service, c.Once = s.services[rnd.IntN(2)].Name, oneIn(3)
	c.AtMostOnce = !c.Once && oneIn(3)
	c.plan = plan{
		Note: fmt.Sprint("c", n), SetsTimer: oneIn(2), After: time.Duration(rnd.Int64N(int64(14*time.Second))) - 2*time.Second,
		Cancels: oneIn(15), Deletes: oneIn(12), Fails: oneIn(10),
	}
	if oneIn(3) {
		c.After = 0
	}
	if oneIn(8) {
		c.Takes = time.Duration(rnd.Int64N(int64(time.Second)))
	}
	if c.Deletes {
		c.Takes += 2 * groupCommitDelay // so the changes before it are written, and checkPut sees them
	}
	s.locked(func() { s.calls[c.Note] = c })
	if oneIn(4) && !c.Once {
		c.Note = ""
	}
	c.Body, _ = json.Marshal(c.plan)
	return c
}

// carryOut sends a call, and checks its answer. It repeats only exactly-once calls, so no call may take effect twice.
func (s *seeded) carryOut(member int, c *seededCall) {
	key := place{StrictType, c.Service, c.Key}
	var oldest int // of the versions that the call may find
	s.locked(func() { oldest = len(s.versions[key]) })
	for attempt := range 4 {
		var wasInDoubt bool
		s.locked(func() { wasInDoubt, c.mayBeApplied = c.mayBeApplied, true })
		ctx, cancel := context.WithTimeout(s.t.Context(), 4*time.Second)
		answer, err := s.callAt(ctx, (*s.route.Load())((member+attempt)%3, c.Key), c.Call)
		cancel()
		s.locked(func() {
			found := string(answer.Body)
			switch {
			case err != nil:
				if c.mayBeApplied = wasInDoubt || errorIn(err).MaybeApplied; !c.mayBeApplied && s.effects[c.Note] > 0 {
					s.t.Errorf("call %s has taken effect, and has failed with: %v", c.Note, err)
				}
			case !slices.Contains(append([]string{""}, s.versions[key]...)[oldest:], found):
				s.t.Errorf("call %q has found %q, which %v has not had during the call", c.Note, found, key)
			case c.Note != "" && !c.Fails && !c.Deletes && (s.effects[c.Note] != 1 || c.found != found):
				s.t.Errorf("call %s is answered with %q, and was stored %d times after %q", c.Note, found, s.effects[c.Note], c.found)
			}
		})
		if err == nil || !c.Once {
			return
		}
	}
}

// checkPut checks a change of a record.
func (s *seeded) checkPut(key place, before, after []byte) {
	old, _ := decodeRecord(before)
	next, err := decodeRecord(after)
	s.records[key] = next
	was, is := append(notesIn(before), ""), notesIn(after)
	switch {
	case err != nil:
		s.t.Errorf("%v gets %s: %v", key, after, err)
	case next.isEmpty() && old.isEmpty() && string(next.Calls) == string(old.Calls):
		s.t.Errorf("%v has no state, and is written without a call", key)
	case next.State == nil && old.State != nil:
		s.versions[key] = append(s.versions[key], "")
	case string(next.State) == string(old.State):
		if !slices.Equal(slices.Sorted(maps.Keys(old.Timers)), slices.Sorted(maps.Keys(next.Timers))) {
			s.t.Errorf("the timers of %v change from %v to %v without an effect", key, old.Timers, next.Timers)
		}
	default:
		changes := slices.Collect(slices.Chunk(is, changeNotes))
		last, want := was[0], make(map[string]int64)
		if i := slices.IndexFunc(changes, func(c []string) bool { return c[0] == last }); i >= 0 {
			changes = changes[:i]
			maps.Copy(want, old.Timers)
		} else if last != "" && s.deleted[last] { // the write begins with a deletion
			last, s.versions[key] = "", append(s.versions[key], "")
		}
		if len(changes) == 0 {
			s.t.Errorf("%v changes from %v to %v without an effect", key, was, is)
		}
		for _, change := range slices.Backward(changes) {
			s.checkChange(key, last, change, want)
			last = change[0]
		}
		if !maps.Equal(next.Timers, want) {
			s.t.Errorf("after %s, the timers are %v, want %v", last, next.Timers, want)
		}
	}
}

// checkChange checks one of the changes that a write stores, which must follow the note last. It updates the timers.
func (s *seeded) checkChange(key place, last string, change []string, timers map[string]int64) {
	note, c := change[0], s.calls["c"+change[0][1:]]
	s.versions[key] = append(s.versions[key], note)
	if s.effects[note]++; s.effects[note] > 1 || change[1] != last || c.Service != key.bucket || c.Key != key.key {
		s.t.Errorf("%v changes from %q to %v, which is effect %d of %s", key, last, change, s.effects[note], note)
	}
	ran, _ := strconv.ParseInt(change[2], 10, 64)
	if note[0] == 't' {
		if due, isSet := timers[note]; !isSet || ran < due*1e6 {
			s.t.Errorf("timer %s has fired at %d, and the timers were %v", note, ran, timers)
		}
		delete(timers, note)
		return
	}
	if c.found = change[1]; c.Fails || !c.mayBeApplied {
		s.t.Errorf("call %s has failed, and takes effect", note)
	}
	if c.Cancels {
		clear(timers)
	}
	if c.SetsTimer {
		timers["t"+note[1:]] = time.Unix(0, ran).Add(c.After + time.Millisecond - 1).UnixMilli()
	}
}

// checkIndex checks that each record with timers will be woken up.
func (s *seeded) checkIndex() {
	for key, r := range s.records {
		if s.isIndexLost || len(r.Timers) == 0 || r.isArmed() && s.sets[shardPlace(key.bucket, key.key)][r.Wake.element(key.key)] != 0 {
			continue
		}
		if wakes := s.wakesLocked(key.bucket)[key.key]; !slices.ContainsFunc(wakes, func(w wakeUpEntry) bool { return w.Nonce == recheckNonce }) {
			s.t.Errorf("%v has the timers %v and relies on %v, and the index has %v", key, r.Timers, r.Wake, wakes)
			s.isIndexLost = true // report it once
		}
	}
}

// checkEnd checks that all timers have fired, that nothing is left, and that the run has done enough to show something.
func (s *seeded) checkEnd() {
	for key, r := range s.records {
		if len(r.Timers) > 0 {
			s.t.Errorf("%v still has the timers %v", key, r.Timers)
		}
	}
	for _, d := range s.services {
		if wakes := s.wakesLocked(d.Name); len(wakes) > 0 {
			s.t.Errorf("the index of %s still has %v", d.Name, wakes)
		}
		for i := range s.members {
			r := s.members[i].Load().runners[d.Name]
			r.mu.Lock()
			r.timers.mu.Lock()
			if r.mu.calls != 0 || r.mu.count != 0 || len(r.timers.mu.scheduled) != 0 {
				s.t.Errorf("member %d has %d calls, %d entities and %d wake-ups left", i, r.mu.calls, r.mu.count, len(r.timers.mu.scheduled))
			}
			r.timers.mu.Unlock()
			r.mu.Unlock()
		}
	}
	counts := make(map[byte]int)
	for note := range s.effects {
		counts[note[0]]++
	}
	s.t.Logf("%d of %d calls and %d timers have taken effect; history %x", counts['c'], len(s.calls), counts['t'], xxhash.Sum64String(fmt.Sprint(s.versions)))
	if counts['c'] < 30 || counts['t'] < 3 {
		s.t.Error("the run has done too little")
	}
}
