package sim

import (
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

const (
	// The increment number i of a exactlyOnceCounter adds 4 to the power of i. So the digits of a
	// sum say how often each has counted.
	digitBits = 2
	digitsMax = 24
	// onceAttemptsMax keeps the attempts of an increment well within onceWindow.
	onceAttemptsMax = 4
)

// exactlyOnceCounter is a counter with exactly-once increments, whose home moves. No promotion
// excuses the loss of an increment, because all sites come back.
type exactlyOnceCounter struct {
	f *federation
	// number is as in counterKey.
	number     int
	increments []*siteWrite
	// mayBeGone has the digits of the increments that some clear has read.
	mayBeGone int64
	clears    []counterClear
	// repeatedAfterLoss has the digits of the increments that were tried before their site was put
	// back, and again afterwards. The site has lost their ids with its disks, so an attempt with an
	// unknown outcome may count too.
	repeatedAfterLoss int64
}

// counterClear is an acknowledged clear of a counter, with the sum that it read.
type counterClear struct {
	siteWrite
	sum int64
}

func digit(i int) int64 { return 1 << (digitBits * i) }

// runOnceCounters increments two counters at a time, and occasionally clears the first.
func (f *federation) runOnceCounters() {
	numbers := 0
	for _, isCleared := range [...]bool{true, false} {
		var c *exactlyOnceCounter
		f.every(500*time.Millisecond, func() {
			if f.home().healed {
				return
			}
			if c == nil || len(c.increments) == digitsMax {
				for numbers++; f.hash(counterKey(numbers))%cellPeriod >= usedCells; {
					numbers++
				}
				c = &exactlyOnceCounter{f: f, number: numbers}
				f.checkers = append(f.checkers, c)
			}
			c.increment(f.homes.anyWriter())
			if c := c; isCleared && f.rng.IntN(10) == 0 {
				f.after(f.upTo(onceWindow), func() { c.clear(f.anySite()) })
			}
		})
	}
}

func (c *exactlyOnceCounter) increment(w *world) {
	i := len(c.increments)
	sent := &siteWrite{at: w, began: w.now}
	k := counterKey(c.number)
	id := w.newRequestID()
	c.increments = append(c.increments, sent)
	k.Key += string(crdt.Record(id).Append(nil))
	write := replica.Write{
		Key:     k,
		Change:  crdt.Assign,
		Value:   crdt.AppendDelta(nil, digit(i)),
		Request: id,
		Once:    true,
		Options: majority,
	}
	firstBegan := w.now
	var attempt func(left int)
	attempt = func(left int) {
		began := w.now
		w.attemptWrite(write, func(r quorum.Result) {
			if back := c.f.rollback; back.site == w && left < onceAttemptsMax && firstBegan.Before(back.putBackAt) {
				c.repeatedAfterLoss |= digit(i)
			}
			w.log("client at %s adds digit %d to n%d : %v", w.site, i, c.number, r.Err)
			switch {
			case r.Err == nil:
				sent.began, sent.ended = began, w.now
			case left > 1 && r.Err.Kind != replica.KindInvalid:
				attempt(left - 1)
			}
		})
	}
	attempt(onceAttemptsMax)
}

// clear reads all parts of the counter, and then removes them. It removes the folded sum last, as package request does.
func (c *exactlyOnceCounter) clear(w *world) {
	done := counterClear{siteWrite: siteWrite{at: w, began: w.now}}
	c.readParts(w, quorum.Parts{}, func(all quorum.Parts) {
		done.sum = totalOf(all.Counted())
		c.mayBeGone |= done.sum | done.sum>>1&c.repeatedAfterLoss
		w.log("client at %s clears %#x of n%d :", w.site, done.sum, c.number)
		parts := slices.Concat(all.Parts, all.Unsettled)
		slices.SortFunc(parts, func(a, b quorum.Part) int { return strings.Compare(b.Name, a.Name) })
		c.remove(w, parts, func() {
			w.log("client at %s has cleared n%d :", w.site, c.number)
			w.reach("sites: exactly-once increments cleared")
			c.clears = append(c.clears, done)
		})
	})
}

func (c *exactlyOnceCounter) readParts(w *world, all quorum.Parts, then func(quorum.Parts)) {
	k := counterKey(c.number)
	w.request(counterType, func(m *member, deadline time.Time, answer func(quorum.Result)) {
		v := m.view(k, majority, deadline)
		m.launch(quorum.NewPartsPage(v, replica.Parts{Key: k, After: all.Through, Limit: recordsPerPage}), v, answer)
	}, func(r quorum.Result) {
		page := r.Parts
		page.Parts, page.Unsettled = append(all.Parts, page.Parts...), append(all.Unsettled, page.Unsettled...)
		page.Removals = append(all.Removals, page.Removals...)
		switch {
		case r.Err != nil:
		case page.Done:
			then(page)
		default:
			c.readParts(w, page, then)
		}
	})
}

func (c *exactlyOnceCounter) remove(w *world, parts []quorum.Part, then func()) {
	if len(parts) == 0 {
		then()
		return
	}
	write := replica.Write{Key: counterKey(c.number), Delete: true, Options: majority}
	part, name := parts[0], strings.TrimPrefix(parts[0].Name, write.Key.Key)
	write.Key.Key, write.Context.Seen = part.Name, part.Object.Context
	write.Change = w.raft.state.BucketTypes[counterType].Data.Removal(write.Key)
	var err error
	write.Meta, err = crdt.RemovalMeta(name, part.Object.Siblings)
	if err != nil {
		w.check.violate("a part of a counter can't be removed: %v", err)
		return
	}
	w.sendWrite(write, func(r quorum.Result) {
		if r.Err == nil {
			c.remove(w, parts[1:], then)
		}
	})
}

// totalOf returns what a read makes of the parts of a counter.
func totalOf(parts []quorum.Part) int64 {
	var read quorum.CounterRead
	_, _ = read.AddPage(quorum.Parts{Parts: parts, Done: true}) // the vnodes have encoded them
	return read.Records.Value()
}

func (c *exactlyOnceCounter) notePutBack(w *world) {
	k := counterKey(c.number)
	for i, sent := range c.increments {
		sent.isHeld = sent.at == w && c.f.isHeldBeside(w, k, func(m *member, p ring.PartitionID) bool {
			var parts []quorum.Part
			for stored, o := range m.objects(p) {
				if stored.Type == k.Type && strings.HasPrefix(stored.Key, k.Key) {
					parts = append(parts, quorum.Part{Name: stored.Key, Object: o})
				}
			}
			return totalOf(parts)&digit(i) != 0
		})
	}
}

// final checks that each increment counts once, unless it was cleared.
func (c *exactlyOnceCounter) final(w *world) {
	var must, may int64
	for i, sent := range c.increments {
		may |= digit(i)
		if !sent.ended.IsZero() && sent.mustLast() {
			must |= digit(i) &^ c.mayBeGone
		}
	}
	name := counterName(c.number)
	w.serving()[0].sumUp(c.number, func(sum int64, err error) {
		sum -= sum >> 1 & c.repeatedAfterLoss
		switch {
		case err != nil:
			w.check.violateKey(name, "site %s can't read it in the end: %v", w.site, err)
		case sum&^may != 0:
			w.check.violateKey(name, "site %s counts %#x, in which an increment counts twice or is taken away twice",
				w.site, sum)
		case must&^sum != 0:
			w.check.violateKey(name, "the acknowledged increments %#x are lost at site %s", must&^sum, w.site)
		}
		for _, done := range c.clears {
			if again := sum & done.sum &^ c.repeatedAfterLoss; done.mustLast() && again != 0 {
				w.check.violateKey(name, "site %s counts the increments %#x again that site %s had removed",
					w.site, again, done.at.site)
			}
		}
	})
}
