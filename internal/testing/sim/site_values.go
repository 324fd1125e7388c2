package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// siteValueWorkload writes plain keys at all sites, and remembers what must and must not be there.
// Most keys are written only a few times, because a later write would hide the loss of an earlier
// one.
type siteValueWorkload struct {
	f     *federation
	keys  []replica.Key
	acked map[replica.Key][]*siteWrite
	// replacers counts, for each value, the writes that have read it and were not refused.
	replacers           map[string]int
	operations, unknown int
}

// siteWrite is an acknowledged write.
type siteWrite struct {
	at *world
	// ended is zero if fallbacks may have acknowledged the write.
	began, ended time.Time
	value        string // empty for a deletion
	replaced     []string
	// context is what the write has returned.
	context causal.Vector
	// isHeld is true if another site had the write when the writing site was restored from a copy.
	isHeld bool
}

// mustLast reports whether the write has to survive. It has to unless all disks that held it were destroyed.
func (w *siteWrite) mustLast() bool { return w.isHeld || w.at.federation.isLasting(w.at, w.began) }

func (w *siteWrite) notePutBack(site *world, k replica.Key) {
	f := site.federation
	w.isHeld = f.rollback.mayHaveUndone(w.at, w.began) && len(w.context) > 0 &&
		f.isHeldBeside(site, k, storing(k, func(o causal.Object) bool { return o.Context.Dominates(w.context) }))
	if w.isHeld {
		f.reach("sites: write that only other sites have kept")
	}
}

// isUndoneIn reports whether o has a value that the write has replaced.
func (w *siteWrite) isUndoneIn(o causal.Object) bool {
	return slices.ContainsFunc(valuesOf(o), func(v string) bool { return slices.Contains(w.replaced, v) })
}

func (f *federation) runValues() {
	v := &siteValueWorkload{f: f, acked: make(map[replica.Key][]*siteWrite), replacers: make(map[string]int)}
	f.values = v
	f.checkers = append(f.checkers, v)
	f.every(75*time.Millisecond<<f.rng.IntN(4), func() {
		switch n := len(v.keys); {
		case f.home().healed:
		case n == 0 || f.rng.IntN(3) == 0:
			v.update(v.newKey())
		case f.rng.IntN(2) == 0:
			v.update(v.keys[n-1-f.rng.IntN(min(n, 5))])
		default:
			v.update(v.keys[f.rng.IntN(n)])
		}
	})
}

func (v *siteValueWorkload) newKey() replica.Key {
	k := v.f.newKey([...]string{sharedType, sharedType, lateType}[v.f.rng.IntN(3)])
	v.keys = append(v.keys, k)
	for _, w := range v.f.sites {
		w.feeds.records = append(w.feeds.records, storedKey{w.raft.state.Partition(k), k}) // FaultDamaged may hit it
	}
	return k
}

// update reads a key at some site, and then replaces or deletes what it has read.
func (v *siteValueWorkload) update(k replica.Key) {
	f := v.f
	w, began := f.anySite(), f.now
	v.operations++
	id := v.operations
	w.get(k, func(read quorum.Result) {
		if read.Err != nil {
			return
		}
		v.checkRead(w, k, read.Object, began)
		done := siteWrite{at: w, began: began, replaced: valuesOf(read.Object)}
		for _, value := range done.replaced {
			v.replacers[value]++
		}
		if len(done.replaced) > 1 {
			f.reach("sites: siblings read")
		}
		write := replica.Write{Key: k, Context: read.Context, Options: majority}
		write.Delete = read.Object.Live() && f.rng.IntN(2) == 0
		if !write.Delete {
			done.value = fmt.Sprintf("%s-%0*d", w.site, 3+f.rng.IntN(20), id)
			write.Value = []byte(done.value)
		}
		if w.config.Replicas > 2 && !w.loses() {
			write.Options = replica.Options{} // use a sloppy quorum
		}
		v.write(write, done)
	})
}

func (v *siteValueWorkload) write(write replica.Write, done siteWrite) {
	k, w := write.Key, done.at
	w.sendWrite(write, func(r quorum.Result) {
		w.log("client at %s writes %s := %q over %v: %v, %v",
			w.site, k.Key, done.value, done.replaced, r.Context, r.Err)
		switch {
		case r.Err == nil:
			done.context = r.Context.Dots()
			if write.Options.Sloppy == replica.Off {
				done.ended = w.now
			}
			v.acked[k] = append(v.acked[k], &done)
		case isRefusal(r.Err):
			for _, value := range done.replaced {
				v.replacers[value]--
			}
		default:
			v.unknown++
		}
	})
}

// checkRead checks that a majority read shows nothing that a majority of the same site had replaced before.
func (v *siteValueWorkload) checkRead(w *world, k replica.Key, o causal.Object, began time.Time) {
	for _, write := range v.acked[k] {
		isBefore := !write.ended.IsZero() && write.ended.Before(began)
		if write.at == w && isBefore && !w.recovered && v.f.isLasting(w, write.began) && write.isUndoneIn(o) {
			w.check.violateKey(k.Key, "site %s reads a value that it had replaced, and that is back", w.site)
		}
	}
}

func (v *siteValueWorkload) notePutBack(w *world) {
	for _, k := range v.keys {
		for _, write := range v.acked[k] {
			write.notePutBack(w, k)
		}
	}
}

func (v *siteValueWorkload) final(w *world) {
	for _, k := range v.keys {
		w.finalGet(k, func(o causal.Object) { v.checkFinal(w, k, o) })
	}
}

func (v *siteValueWorkload) checkFinal(w *world, k replica.Key, o causal.Object) {
	for _, write := range v.acked[k] {
		isThere := slices.ContainsFunc(o.Siblings, func(s causal.Sibling) bool {
			return string(s.Value) == write.value
		})
		switch {
		case !write.mustLast():
		case write.isUndoneIn(o):
			w.check.violateKey(k.Key, "site %s has a value that site %s had replaced, and that is back",
				w.site, write.at.site)
		case write.value != "" && !isThere && v.replacers[write.value] == 0:
			w.check.violateKey(k.Key, "the acknowledged write %s is lost at site %s", write.value, w.site)
		}
	}
}
