package upkeep

import (
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// A counter's sum replaces its old increments at all owners, also those that the first owner has
// silently lost. A scan of the partition would rule out such a loss, but costs what is stored. So the
// first owner compares just that counter with the other owners, and scans only at a sign of a loss.

// countersAtOnce is how many counters of a partition are compared at the same time.
const countersAtOnce = 32

// foldCounters has this member's vnode of p fold those of the counters that show no sign of a loss. The list may be nil.
func (m *Machine) foldCounters(p ring.PartitionID, counters *replica.CounterList, then func()) {
	if counters == nil {
		then()
		return
	}
	each(countersAtOnce, counters.Keys, func(counter replica.Key, done func()) {
		t, exists := m.clusterState().BucketTypes[counter.Type]
		if !exists || slices.Contains(m.unverified, p) {
			done()
			return
		}
		owners := m.ring().FirstOwners(p, t.N)
		isDown := func(id ring.MemberID) bool { return !m.reaches(id) }
		if owners[0] != m.config.Self || slices.ContainsFunc(owners, isDown) {
			done()
			return
		}
		m.compareCounter(&counterComparison{partition: p, counter: counter, owners: owners, upTo: counters.UpTo}, done)
	}, then)
}

// counterComparison compares a counter's exactly-once increments and their sum at all owners, page by page.
type counterComparison struct {
	partition ring.PartitionID
	counter   replica.Key
	owners    []ring.MemberID // this member is the first
	after     string          // the last name that has been compared
	sum       causal.Object   // at this member; it sorts before the increments
	upTo      time.Time       // replica.CounterList.UpTo
}

// hasPagesLeft reports whether increments that can be folded may follow c.after. The younger ones need no
// comparison yet, and a busy counter has many more of those.
func (c *counterComparison) hasPagesLeft() bool {
	if c.after == "" {
		return false
	}
	return c.upTo.IsZero() || !crdt.DrawnAt(strings.TrimPrefix(c.after, c.counter.Key)).After(c.upTo)
}

// compareCounter compares the remaining pages, and then folds the counter. If an owner does not
// answer, the counter waits for the next search for tombstones.
func (m *Machine) compareCounter(c *counterComparison, done func()) {
	question := replica.Parts{Key: c.counter, After: c.after, Limit: m.config.Pages.Reap}
	question.Key.Key += string(crdt.RecordPrefix)
	pages := make([]replica.PartsAnswer, len(c.owners))
	haveAllAnswered := true
	each(len(c.owners), c.owners, func(id ring.MemberID, answered func()) {
		ask(m, id, c.partition, question, func(page replica.PartsAnswer, ok bool) {
			pages[slices.Index(c.owners, id)] = page
			haveAllAnswered = haveAllAnswered && ok && (page.Done || len(page.Names) > 0)
			answered()
		})
	}, func() {
		if !haveAllAnswered {
			done()
			return
		}
		c.after = commonEnd(pages)
		switch {
		case c.showsLoss(pages):
			m.queueVerification(c.partition)
			done()
		case c.hasPagesLeft():
			m.compareCounter(c, done)
		default:
			m.foldCounter(c, done)
		}
	})
}

func (m *Machine) foldCounter(c *counterComparison, done func()) {
	askOwn(m, c.partition, replica.FoldCounter{Counter: c.counter, UpTo: c.upTo}, func(a replica.ReapAnswer, ok bool) {
		if ok && !a.Done {
			m.foldCounter(c, done)
			return
		}
		done()
	})
}

// commonEnd returns the last name that all pages reach, or "" if each is its owner's last page.
func commonEnd(pages []replica.PartsAnswer) (end string) {
	for _, page := range pages {
		if page.Done {
			continue
		}
		if last := page.Names[len(page.Names)-1]; end == "" || last < end {
			end = last
		}
	}
	return end
}

// showsLoss reports whether an owner lacks a record up to c.after that it has once merged, and that
// another owner still has. Increments that the sum includes don't count, because owners remove them
// at different times.
func (c *counterComparison) showsLoss(pages []replica.PartsAnswer) bool {
	var names []string
	for _, page := range pages {
		names = append(names, page.Names...)
	}
	slices.Sort(names)
	sumName := c.counter.Key + string(crdt.Folded().Append(nil))
	for _, name := range slices.Compact(names) {
		if c.after != "" && name > c.after {
			break
		}
		replicas, err := replicasOf(name, pages)
		if err != nil {
			return true
		}
		if name == sumName {
			c.sum = replicas[0].Object
		}
		for _, r := range replicas {
			if isRefuted(r.Object, replicas) && (name == sumName || !c.isFolded(name, r.Object)) {
				return true
			}
		}
	}
	return false
}

func (c *counterComparison) isFolded(name string, increment causal.Object) bool {
	_, part, err := crdt.CutObject(name)
	if err != nil {
		return false
	}
	isFolded, err := crdt.IsFolded(c.sum.Siblings, part, increment.Siblings)
	return isFolded && err == nil
}

// replicasOf returns what each page says about the record with the given name.
func replicasOf(name string, pages []replica.PartsAnswer) (all []causal.Known, err error) {
	for _, page := range pages {
		known := causal.Known{Seen: page.Seen}
		if i, ok := slices.BinarySearch(page.Names, name); ok {
			if known.Object, err = causal.DecodeObject(page.Objects[i]); err != nil {
				return nil, err
			}
		}
		all = append(all, known)
	}
	return all, nil
}

// isRefuted reports whether some owner has merged an amount of o, and has no trace of it in its record.
func isRefuted(o causal.Object, replicas []causal.Known) bool {
	for _, s := range o.Siblings {
		hasAmount := !s.Tombstone || crdt.IsRemoval(s)
		refutes := func(r causal.Known) bool { return r.Seen.Covers(s.Dot) && !r.Object.Context.Covers(s.Dot) }
		if hasAmount && slices.ContainsFunc(replicas, refutes) {
			return true
		}
	}
	return false
}
