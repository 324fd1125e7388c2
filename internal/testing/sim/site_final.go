package sim

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// owners yields the owners of each partition at each site.
func (f *federation) owners() iter.Seq2[*member, ring.PartitionID] {
	return func(yield func(*member, ring.PartitionID) bool) {
		for _, w := range f.sites {
			for p := range ring.PartitionID(w.config.Partitions) {
				for _, id := range w.raft.state.Ring.Owners(p) {
					if !yield(w.byID[id], p) {
						return
					}
				}
			}
		}
	}
}

// finalGet reads a key when the run has settled, and waits for the answer. A simulated disk with one
// reader can't serve all keys at once within the timeout of one request.
func (w *world) finalGet(k replica.Key, check func(causal.Object)) {
	isAnswered := false
	w.request(k.Type, func(m *member, deadline time.Time, answer func(quorum.Result)) {
		v := m.view(k, majority, deadline)
		m.launch(quorum.NewRead(v, k), v, answer)
	}, func(r quorum.Result) {
		isAnswered = true
		if r.Err != nil {
			w.check.violateKey(k.Key, "site %s can't read it in the end: %v", w.site, r.Err)
			return
		}
		check(r.Object)
	})
	for !isAnswered {
		w.next()
	}
}

// inequality looks at all disks, and describes a value that is not at every owner of every site. It
// returns "" if there is none.
func (f *federation) inequality() string {
	stored, all := make(map[string][]string), 0
	for _, w := range f.sites {
		all += w.config.Replicas
		for p := range ring.PartitionID(w.config.Partitions) {
			if slices.ContainsFunc(w.serving(), func(m *member) bool { return m.hasHints(p) }) {
				return "site " + w.site + " has hints"
			}
		}
	}
	for m, p := range f.owners() {
		for k, o := range withoutFolded(m.objects(p)) {
			for _, s := range o.Siblings {
				if !o.IsRegister() && (!s.Tombstone || s.ValueSize > 0) {
					value := fmt.Sprintf("%q, written as %v,", k, s.Dot)
					stored[value] = append(stored[value], m.name)
				}
			}
		}
	}
	for _, value := range slices.Sorted(maps.Keys(stored)) {
		if len(stored[value]) != all {
			return fmt.Sprintf("the sites differ: %s is only at %v", value, stored[value])
		}
	}
	return ""
}

// withoutFolded skips the increments that are already folded into their counter's sum, because no
// read counts them. Like a tombstone, such a record stays on disk if its context has a dot that no
// seen vector covers.
func withoutFolded(objects iter.Seq2[replica.Key, causal.Object]) iter.Seq2[replica.Key, causal.Object] {
	return func(yield func(replica.Key, causal.Object) bool) {
		sums := make(map[string][]causal.Sibling) // a sum comes before its records
		for k, o := range objects {
			counter, part, _ := crdt.CutObject(k.Key)
			isFolded := false
			switch {
			case k.Type != counterType:
			case part == string(crdt.Folded().Append(nil)):
				sums[counter] = o.Siblings
			case strings.HasPrefix(part, string(crdt.RecordPrefix)):
				isFolded, _ = crdt.IsFolded(sums[counter], part, o.Siblings)
			}
			if !isFolded && !yield(k, o) {
				return
			}
		}
	}
}

// needlessTombstone describes a deleted key that an owner still stores, or returns "". It passes
// over a key with a dot that no seen vector covers, because its coordinator lost it in a crash:
// the owners don't give up a write that another site may have.
func (f *federation) needlessTombstone() string {
	var seen causal.Vector
	for m, p := range f.owners() {
		m.askVnode(p, false, replica.Status{}, func(answer replica.Message) {
			status, _ := answer.(replica.StatusAnswer)
			seen = seen.Join(status.Seen)
		})
	}
	f.drainUntil(f.now.Add(100 * time.Millisecond))
	for m, p := range f.owners() {
		for k, o := range m.objects(p) {
			if k.Type != counterType && !o.IsRegister() && o.Forgettable(seen) {
				return fmt.Sprintf("%s keeps the tombstone of %q, with the context %v", m.name, k, o.Context)
			}
		}
	}
	return ""
}

// verify checks that a verification finds equal sites equal, and counts their keys.
func (f *federation) verify() {
	home, live := f.home(), make(map[replica.Key]bool)
	if len(home.check.violations) > 0 {
		return
	}
	for m, p := range f.owners() {
		for k, o := range m.objects(p) {
			if k.Type == sharedType && o.Live() {
				live[k] = true
			}
		}
	}
	session := f.links[slices.IndexFunc(f.links, func(l *siteLink) bool { return !l.isSpare })].open(sharedType,
		true).ends[0].session
	home.await(time.Second, func() string {
		if session.Verdict().CellsLeft > 0 {
			return "a verification does not end"
		}
		return ""
	})
	if v := session.Verdict(); v.Err != nil || v.Keys != len(live) || v.Differing+v.Changing > 0 {
		home.check.violate("the sites have the same %d keys, and a verification says %+v", len(live), v)
	}
}
