package handoff

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Verify compares the data of all owners of a partition, and of all members that hold copies of it.
// It reads the metadata of every object, not the Merkle trees, and changes nothing. Two vnodes agree on
// a key if neither has something that the other lacks (see Compare). Keys that differ are compared
// again after a pause, because a client may just have written them. A key with a corrupt record or
// large value counts as a difference at once.
type Verify struct {
	config   VerifyConfig
	calls    callTable
	progress Progress
	owners   []verifyScanCursor // the owners in slot order, followed by the members with n=all copies

	doubtful       []replica.Key         // keys that differed in the first comparison
	again          []replica.Key         // the batch of differing keys that is being rechecked
	heads          []replica.HeadsAnswer // each member's metadata for the keys in v.again, indexed like v.owners
	recheckAt      time.Time             // when to reread the keys in v.again
	waiting        int                   // answers that have not come yet
	unchargedBytes int                   // bytes read by the members and not yet charged to the throttle
	report         VerifyReport
	finished       bool
	err            *replica.Error
}

// VerifyConfig says what a Verify compares, and how.
type VerifyConfig struct {
	Partition ring.PartitionID
	Owners    []ring.MemberID // by slot
	Copies    []ring.MemberID // the non-owners that hold copies of the keys with n=all
	// Types maps each bucket type to the number of Owners that hold it. The special value len(Owners)+1
	// means that the members in Copies hold it too (n=all). Keys of unlisted types are skipped.
	Types map[string]int
	// BucketType, if set, limits the comparison to one bucket type.
	BucketType string
	// SecondLook is the pause before
	// differing keys are compared again.
	SecondLook time.Duration
	// DifferencesMax is how many differences are listed at most. All of them are counted.
	DifferencesMax int
	// Throttle, if not nil, is charged for the average number of bytes that a member reads.
	Throttle Throttle
}

// VerifyReport is what a Verify has found: how many keys it compared, and how many of them differ.
type VerifyReport struct {
	Keys, Differ int
	Differences  []Difference
}

// Difference is a key on which vnodes don't agree.
type Difference struct {
	Key replica.Key
	// Copies holds each member's replica of the key: first the owners, by replica slot, and then the
	// members of VerifyConfig.Copies.
	Copies []Copy
}

// Copy is one member's replica of a key. If its record is corrupt, Bad is set, and Side has no object.
type Copy struct {
	Owner ring.MemberID
	Side
	Bad bool
}

// verifyScanCursor is the page of a member's keys that was read last, without the keys that were already compared.
type verifyScanCursor struct {
	id      ring.MemberID
	keys    []replica.Key
	heads   []replica.Head
	seen    causal.Vector
	last    replica.Key // the last key that was read
	started bool        // true once the field last is valid
	done    bool        // there are no further pages
}

// NewVerify returns the op that compares all vnodes of a partition.
func NewVerify(c VerifyConfig) *Verify {
	v := &Verify{config: c, progress: Progress{Kind: KindVerify, Partition: c.Partition}}
	for _, id := range slices.Concat(c.Owners, c.Copies) {
		v.owners = append(v.owners, verifyScanCursor{id: id})
	}
	return v
}

// holders returns how many members hold a bucket type's keys, given its value in
// VerifyConfig.Types. These members come first in v.owners.
func (v *Verify) holders(class int) int {
	if class > len(v.config.Owners) {
		return len(v.owners)
	}
	return class
}

// Progress implements Op.
func (v *Verify) Progress() Progress { return v.progress }

// Report returns what was found so far.
func (v *Verify) Report() VerifyReport { return v.report }

// Step implements Op.
func (v *Verify) Step(now time.Time, e replica.Event) Effects {
	var fx Effects
	v.calls.dispatch(now, e, &fx)
	for v.err == nil && v.waiting == 0 && !v.finished && v.advance(now, &fx) {
	}
	if v.err != nil || v.finished {
		fx.Finished, fx.Err = true, v.err
	}
	return fx
}

// advance takes the next step, and reports whether another one can follow at once. It returns false
// if Verify has finished, or waits for answers or for the end of the pause.
func (v *Verify) advance(now time.Time, fx *Effects) bool {
	switch {
	case v.unchargedBytes > 0 && v.config.Throttle != nil:
		if !v.calls.pacer.allows(now, v.config.Throttle, v.unchargedBytes/len(v.owners), fx) {
			return false
		}
		v.unchargedBytes = 0
		return true
	case len(v.again) > 0:
		if now.Before(v.recheckAt) {
			fx.Tick = v.recheckAt
			return false
		}
		v.recheck(fx)
		return false
	case len(v.doubtful) >= keysAtOnce || (v.scannedAll() && len(v.doubtful) > 0):
		n := min(len(v.doubtful), keysAtOnce)
		v.again, v.doubtful = v.doubtful[:n:n], v.doubtful[n:]
		v.recheckAt = now.Add(v.config.SecondLook)
		return true
	case v.scannedAll():
		v.finished = true
		return false
	}
	asked := false
	for i := range v.owners {
		if o := &v.owners[i]; len(o.keys) == 0 && !o.done {
			v.scan(o, i, fx)
			asked = true
		}
	}
	if asked {
		return false
	}
	v.mergeNext()
	return true
}

// scannedAll reports whether every key of every member was read and compared.
func (v *Verify) scannedAll() bool {
	return !slices.ContainsFunc(v.owners, func(o verifyScanCursor) bool { return len(o.keys) > 0 || !o.done })
}

// ask sends a message. The callback gets the answer, and reports whether it is of the right type.
func (v *Verify) ask(to ring.MemberID, m replica.Message, fx *Effects, then func(m replica.Message) bool) {
	v.waiting++
	v.calls.send(fx, replica.Send{To: to, Message: m}, func(_ time.Time, m replica.Message, _ *Effects) {
		v.waiting--
		if !then(m) && v.err == nil {
			v.err = wrapError(v.config.Partition, "member "+to.String(), answerError(m))
		}
	})
}

// scan reads the next page of keys from the member o, which is v.owners[slot].
func (v *Verify) scan(o *verifyScanCursor, slot int, fx *Effects) {
	ask := replica.ScanHeads{Class: min(slot, len(v.config.Owners)) + 1, Started: o.started, After: o.last}
	v.ask(o.id, ask, fx, func(m replica.Message) bool {
		a, ok := m.(replica.ScanHeadsAnswer)
		if !ok || len(a.Keys) != len(a.Heads) || (len(a.Keys) == 0 && !a.Done) {
			return false
		}
		o.keys = a.Keys
		o.heads = a.Heads
		o.seen = a.Seen
		o.done = a.Done
		if len(a.Keys) > 0 {
			o.started = true
			o.last = a.Keys[len(a.Keys)-1]
		}
		for i := range a.Keys {
			size := headBytes(a.Keys[i], a.Heads[i])
			v.progress.Read += size
			v.unchargedBytes += int(size)
			for _, s := range a.Heads[i].Object.Siblings {
				v.unchargedBytes += s.ValueSize
			}
		}
		return true
	})
}

// mergeNext removes the smallest remaining key from the members' pages, and compares its replicas.
func (v *Verify) mergeNext() {
	var least replica.Key
	found := false
	for i := range v.owners {
		if o := &v.owners[i]; len(o.keys) > 0 && (!found || o.keys[0].Compare(least) < 0) {
			least, found = o.keys[0], true
		}
	}
	copies := make([]Copy, len(v.owners))
	for i := range v.owners {
		o := &v.owners[i]
		copies[i] = Copy{Owner: o.id, Side: Side{Seen: o.seen}}
		if len(o.keys) > 0 && o.keys[0] == least {
			copies[i].Object, copies[i].Bad = o.heads[0].Object, o.heads[0].Bad
			o.keys, o.heads = o.keys[1:], o.heads[1:]
		}
	}
	class, ok := v.config.Types[least.Type]
	if !ok || (v.config.BucketType != "" && least.Type != v.config.BucketType) {
		return
	}
	v.report.Keys++
	v.progress.Done++
	copies = copies[:v.holders(class)]
	if slices.ContainsFunc(copies, func(c Copy) bool { return c.Bad }) {
		// Report it now: a recheck reads only metadata, and would miss a corrupt large value.
		v.addDifference(least, copies)
	} else if !v.agree(copies, class) {
		v.doubtful = append(v.doubtful, least)
	}
}

// agree reports whether the copies of a key agree, and none of them is corrupt. The argument class
// is the value of the key's bucket type in VerifyConfig.Types.
func (v *Verify) agree(copies []Copy, class int) bool {
	for i := range copies {
		if copies[i].Bad {
			return false
		}
		for j := range copies[:i] {
			if awaitRemoval(copies[i].Side, copies[j].Side) {
				continue
			}
			toA, toB := compare(copies[i].Side, copies[j].Side, class > len(v.config.Owners))
			if toA || toB {
				return false
			}
		}
	}
	return true
}

// awaitRemoval reports whether two vnodes hold only tombstones of deletions that both have seen.
// Such tombstones are removed from the Merkle trees, so anti-entropy never makes them equal. They
// may stay for long, because they hold the ids of exactly-once requests.
func awaitRemoval(a, b Side) bool {
	if a.Object.MustBeKept() || b.Object.MustBeKept() {
		return false
	}
	seen := a.Seen.Meet(b.Seen)
	return a.Object.Forgettable(seen) && b.Object.Forgettable(seen)
}

// recheck rereads the metadata of the keys that differed (v.again) from all members.
func (v *Verify) recheck(fx *Effects) {
	v.heads = make([]replica.HeadsAnswer, len(v.owners))
	for i := range v.owners {
		v.ask(v.owners[i].id, replica.Heads{Keys: v.again}, fx, func(m replica.Message) bool {
			a, ok := m.(replica.HeadsAnswer)
			if !ok || len(a.Heads) != len(v.again) {
				return false
			}
			v.heads[i] = a
			if v.waiting == 0 && v.err == nil {
				v.recordDifferences()
			}
			return true
		})
	}
}

// recordDifferences counts and lists the keys in v.again that still differ.
func (v *Verify) recordDifferences() {
	for j, k := range v.again {
		class := v.config.Types[k.Type]
		copies := make([]Copy, v.holders(class))
		for i := range copies {
			head := v.heads[i].Heads[j]
			copies[i] = Copy{Owner: v.owners[i].id, Side: sideOf(v.heads[i], j), Bad: head.Bad}
		}
		if !v.agree(copies, class) {
			v.addDifference(k, copies)
		}
	}
	v.again, v.heads = nil, nil
}

func (v *Verify) addDifference(k replica.Key, copies []Copy) {
	v.report.Differ++
	v.progress.Differed++
	if len(v.report.Differences) < v.config.DifferencesMax {
		v.report.Differences = append(v.report.Differences, Difference{Key: k, Copies: copies})
	}
}
