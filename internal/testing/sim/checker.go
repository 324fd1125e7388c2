package sim

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// checker compares what the clients saw with ringd's promises:
//
//   - A value that was acknowledged or read survives, unless a write replaced it.
//   - A value that an acknowledged write replaced or deleted is gone in the end. A value is only
//     exempt if its client has sent it again after an unknown outcome.
//   - A read from two owners obeys both rules immediately, for writes that two owners had
//     acknowledged or got from a blocking repair before it began. Audits check this for every pair
//     of owners (audit.go).
//   - In the end, the owners have seen every write that a client's context covered.
//   - A read returns only values that were written to its key, and none that was refused as certainly not applied.
//   - A read never returns a sibling together with the write that replaced it.
//   - A retried write appears only once in a read.
//   - No dot names two writes.
//   - After the final repair, all owners of a key store the same bytes, also once tombstones are
//     reaped. Their hash trees match their data.
//
// With another number of replicas than three, "two owners" stands for a majority.
//
// If a run destroys a member's data, only values that two replicas acknowledged have to survive.
type checker struct {
	w *world
	// loses is true if this run destroys one member's data.
	loses      bool
	violations []string
	keys       map[string]bool
	operations int
	unknown    int                 // operations whose outcome is unknown
	written    map[string]string   // value -> key
	bases      map[string][]string // value -> values that it replaced
	owed       map[string]bool     // values that were acknowledged or read
	told       map[string]bool     // values that clients were told of
	replacers  map[string]int      // value -> writes that may have replaced it
	gone       map[string]bool     // values that an acknowledged write replaced
	retried    map[string]bool     // values that their client sent again after an unknown outcome
	not        map[string]bool     // values that were certainly not written
	// blind has the deletes without a context that may still take effect.
	blind []*operation
	// atTwo records, by key and value, since when two owners have had the value. goneAtTwo records
	// since when two owners have known that it was replaced.
	atTwo, goneAtTwo map[string]map[string]time.Time
	dots             map[causal.Dot]causal.RequestID // the request of each dot seen in a message
	last             map[string]map[string]bool      // key -> values read in the end
	given            map[string]causal.Vector        // key -> all contexts given out, joined
}

// violationsMax keeps a broken run's report readable.
const violationsMax = 20

func newChecker(w *world) *checker {
	return &checker{
		w:         w,
		loses:     w.loses(),
		keys:      make(map[string]bool),
		written:   make(map[string]string),
		bases:     make(map[string][]string),
		owed:      make(map[string]bool),
		told:      make(map[string]bool),
		replacers: make(map[string]int),
		gone:      make(map[string]bool),
		retried:   make(map[string]bool),
		not:       make(map[string]bool),
		atTwo:     make(map[string]map[string]time.Time),
		goneAtTwo: make(map[string]map[string]time.Time),
		dots:      make(map[causal.Dot]causal.RequestID),
		last:      make(map[string]map[string]bool),
		given:     make(map[string]causal.Vector),
	}
}

// violate reports a violation, once.
func (c *checker) violate(format string, args ...any) {
	v := fmt.Sprintf(format, args...)
	if len(c.violations) < violationsMax && !slices.Contains(c.violations, v) {
		c.violations = append(c.violations, v)
		c.w.log("VIOLATION %s", v)
	}
}

// violateKey reports a violation that concerns key k.
func (c *checker) violateKey(k, format string, args ...any) {
	c.keys[k] = true
	c.violate(k+": "+format, args...)
}

// issued records a write that may take effect from now on.
func (c *checker) issued(op *operation) {
	if !op.write.Delete {
		c.written[op.value] = op.key
		c.bases[op.value] = op.basis.sure
		for _, d := range c.blind {
			if d.key == op.key {
				d.basis.values = append(d.basis.values, op.value)
				c.replacers[op.value]++
			}
		}
	} else if op.write.Context.Empty() {
		c.issuedBlind(op)
	}
	for _, v := range op.basis.values {
		c.replacers[v]++
	}
}

// issuedBlind records a delete without a context. It may remove any value that is written before it
// ends. Without fallbacks, it must remove what two owners have by now.
func (c *checker) issuedBlind(op *operation) {
	c.blind = append(c.blind, op)
	for v, k := range c.written {
		if k == op.key {
			op.basis.values = append(op.basis.values, v)
		}
	}
	slices.Sort(op.basis.values)
	op.mustFind = slices.Collect(maps.Keys(c.atTwo[op.key]))
}

// unknownWithin is the time within which an attempt without an answer has had its effect. It
// outlasts all pauses of a run.
const unknownWithin = 15 * time.Second

// ended records that the client has made its last attempt of a write.
func (c *checker) ended(op *operation) {
	forget := func() { c.blind = slices.DeleteFunc(c.blind, func(d *operation) bool { return d == op }) }
	if op.maybe && slices.Contains(c.blind, op) {
		c.w.after(unknownWithin, forget)
	} else {
		forget()
	}
}

func (c *checker) acknowledged(op *operation) {
	c.told[op.value] = true
	two := op.quorums.W >= 2
	if !op.write.Delete && (two || !c.loses) {
		c.owed[op.value] = true
	}
	replaced := op.basis.sure
	if op.write.Delete {
		replaced = slices.Concat(replaced, op.basis.deletable)
	}
	if two && !op.quorums.Sloppy {
		replaced = slices.Concat(replaced, op.basis.ownWrites)
		if !c.w.recovered {
			replaced = slices.Concat(replaced, op.mustFind, op.basis.named)
		}
	}
	for _, v := range replaced {
		if v != op.value && (two || !c.loses) {
			c.gone[v] = true
		}
	}
	if !op.isMajorityWrite() {
		return
	}
	if !op.write.Delete {
		c.knownToTwo(op.key, op.value)
	}
	for _, v := range replaced {
		if v != op.value {
			note(c.goneAtTwo, op.key, v, c.w.now)
			delete(c.atTwo[op.key], v)
		}
	}
}

func (c *checker) knownToTwo(k, v string) { note(c.atTwo, k, v, c.w.now) }

// isAtTwo reports whether two owners had value v of key k before t, and no write can have replaced it.
func (c *checker) isAtTwo(k, v string, t time.Time) bool {
	since, ok := c.atTwo[k][v]
	return ok && since.Before(t) && c.replacers[v] == 0
}

// note records a time for value v of key k, unless m already has one.
func note(m map[string]map[string]time.Time, k, v string, at time.Time) {
	if m[k] == nil {
		m[k] = make(map[string]time.Time)
	}
	if _, ok := m[k][v]; !ok {
		m[k][v] = at
	}
}

// refused records a write that was certainly not applied, and so has replaced nothing.
func (c *checker) refused(op *operation) {
	if !op.write.Delete {
		c.not[op.value] = true
	}
	for _, v := range op.basis.values {
		c.replacers[v]--
	}
}

func (c *checker) gaveContext(key string, ctx causal.Context) {
	c.given[key] = c.given[key].Join(ctx.Dots())
}

// forgetGiven forgets the contexts that clients got for a key, if a recovery replaces all its owners. These
// owners give back their objects, but not their seen vectors. All checks of the key's values go on.
func (c *checker) forgetGiven(lost, recovered *ring.Ring) {
	maps.DeleteFunc(c.given, func(k string, _ causal.Vector) bool {
		p := lost.Partition(bucketType, bucket, k)
		return !slices.ContainsFunc(lost.Owners(p), func(id ring.MemberID) bool { return slices.Contains(recovered.Owners(p), id) })
	})
}

// tells records that a client received values. It reports whether any of them was new to all clients.
func (c *checker) tells(values []string) bool {
	first := false
	for _, v := range values {
		first = first || !c.told[v]
		c.told[v] = true
	}
	return first
}

func (c *checker) read(key string, values []string) {
	for i, v := range values {
		if c.written[v] != key {
			c.violateKey(key, "read %q, which was never written to it", v)
		}
		if c.not[v] {
			c.violateKey(key, "read %q, which was refused as certainly not applied", v)
		}
		if slices.Contains(values[:i], v) {
			c.violateKey(key, "read %q twice: a retry counts as a write of its own", v)
		}
		for _, old := range c.bases[v] {
			if old != v && !c.retried[old] && slices.Contains(values, old) {
				c.violateKey(key, "read %q beside %q, which replaced it", old, v)
			}
		}
		if !c.loses {
			c.owed[v] = true
		}
	}
}

// readBy checks the result of op, if op is a majority read.
func (c *checker) readBy(op *operation, values []string) {
	if !op.isMajorityRead() {
		return
	}
	c.majorityRead(op.key, values, op.began)
	if op.quorums.RepairBlocking && op.quorums.W >= 2 {
		c.w.reach("majority read with blocking repair")
		for _, v := range values {
			c.knownToTwo(op.key, v)
		}
	}
	c.w.reach("majority read")
}

// majorityRead checks that a read from two owners reflects all writes that two owners had before it began.
func (c *checker) majorityRead(k string, values []string, began time.Time) {
	if c.w.recovered {
		return
	}
	for _, v := range slices.Sorted(maps.Keys(c.atTwo[k])) {
		if c.isAtTwo(k, v, began) && !slices.Contains(values, v) {
			c.violateKey(k, "a majority read is stale: it lacks %q, which two owners had", v)
		}
	}
	for _, v := range values {
		if at, ok := c.goneAtTwo[k][v]; ok && at.Before(began) && !c.retried[v] {
			c.violateKey(k, "a majority read is stale: it has %q, which was replaced at two owners", v)
		}
	}
}

// message checks that the objects in m are valid, and that no dot names two writes.
func (c *checker) message(m replica.Message) {
	var encoded []byte
	switch m := m.(type) {
	case replica.Store:
		encoded = m.Object
	case replica.Prepared:
		encoded = m.Object
		for i := 1; i < len(m.Taken); i++ {
			c.object(m, m.Also[i-1].Object)
		}
	case replica.ReadAnswer:
		encoded = m.Object
	case replica.ScanVersionsAnswer:
		for _, object := range m.Objects {
			c.object(m, object)
		}
		return
	case replica.Transfer:
		for _, item := range m.Items {
			c.object(m, item.Object)
		}
		return
	}
	c.object(m, encoded)
}

func (c *checker) object(m replica.Message, encoded []byte) {
	if len(encoded) == 0 {
		return
	}
	o, err := causal.DecodeObject(encoded)
	if err == nil {
		err = o.Check()
	}
	if err != nil {
		c.violate("%T: %v", m, err)
		return
	}
	if o.IsRegister() {
		return // each strict key has ballots of its own (see strictKey.checkProposal)
	}
	for _, s := range o.Siblings {
		request, ok := c.dots[s.Dot]
		switch {
		case !ok:
			c.dots[s.Dot] = s.Request
		case request != s.Request:
			c.violate("dot %v names two writes", s.Dot)
		}
	}
}

// final reads every key from all owners, with repair, then looks whether the
// owners are equal and whether something is missing.
func (c *checker) final() {
	w := c.w
	keys := slices.Clone(w.loaded)
	for i := range w.config.Keys {
		keys = append(keys, keyName(i))
	}
	for _, k := range keys {
		o, ok := w.finalRead(k)
		if !ok {
			continue
		}
		w.finalCompare(k, o)
		values := make(map[string]bool)
		var list []string
		for _, s := range causal.Fold(o, causal.FoldOptions{}).Siblings {
			if !s.Tombstone {
				values[string(s.Value)] = true
				list = append(list, string(s.Value))
			}
		}
		c.read(k, list)
		c.last[k] = values
	}
	for _, v := range slices.Sorted(maps.Keys(c.gone)) {
		if k := c.written[v]; c.last[k][v] && !c.retried[v] {
			c.violateKey(k, "%q is back, which an acknowledged write had replaced", v)
		}
	}
	for _, k := range slices.Sorted(maps.Keys(c.last)) {
		c.lost(k, c.last[k])
	}
}

// lost reports a violation for each value of key k that must survive and is not in the given set.
func (c *checker) lost(k string, there map[string]bool) {
	var lost []string
	for v := range c.owed {
		if c.written[v] == k && c.replacers[v] == 0 && !there[v] {
			lost = append(lost, v)
		}
	}
	slices.Sort(lost)
	for _, v := range lost {
		c.violateKey(k, "lost %q, which was acknowledged or read", v)
	}
}

func (w *world) finalRead(k string) (causal.Object, bool) {
	var result *quorum.Result
	serving := w.serving()
	if len(serving) == 0 {
		return causal.Object{}, false
	}
	m := serving[0]
	o := replica.Options{R: replica.All, W: replica.All, RepairBlocking: replica.On, Timeout: time.Minute}
	v := m.view(key(k), o, time.Time{})
	m.launch(quorum.NewGet(v, key(k)), v, func(r quorum.Result) { result = &r })
	w.drain()
	if result == nil || result.Err != nil {
		w.check.violateKey(k, "the last read failed: %+v", result)
		return causal.Object{}, false
	}
	return result.Object, true
}

// isLeftOf reports whether the owner that answered a stores only tombstones for a key, and has seen
// all writes that the read result o covers. Anti-entropy skips tombstones that are about to be
// reaped, so each owner may keep different ones.
func isLeftOf(o causal.Object, a replica.ReadAnswer) bool {
	have, err := causal.DecodeObject(a.Object)
	return err == nil && !have.Live() && a.Context.Join(a.Seen).Dominates(o.Context)
}

func (w *world) finalCompare(k string, o causal.Object) {
	r := w.raft.state.Ring
	p := r.Partition(bucketType, bucket, k)
	var first []byte
	var from ring.MemberID
	for _, id := range r.Owners(p) {
		m := w.byID[id]
		m.askVnode(p, false, replica.Read{Key: key(k), Full: true}, func(answer replica.Message) {
			a, ok := answer.(replica.ReadAnswer)
			if ok && !w.check.loses && !a.Context.Join(a.Seen).Dominates(w.check.given[k]) {
				w.check.violateKey(k,
					"%s lost some of what clients were told: a context covered %v, in the end there is %v, and %v was seen",
					m.name, w.check.given[k], a.Context, a.Seen)
			}
			if ok && !o.Live() && (len(a.Context) == 0 || isLeftOf(o, a)) {
				return // the key was reaped, or has only tombstones
			}
			if !ok || a.Digest != o.Digest() || !a.Context.Equal(o.Context) {
				w.check.violateKey(k, "%s differs after repair: %+v", m.name, answer)
				return
			}
			if first == nil {
				first, from = a.Object, id
			} else if !bytes.Equal(first, a.Object) {
				w.check.violateKey(k, "%s and %s have other bytes", w.byID[from].name, m.name)
			}
		})
	}
	w.drain()
}
