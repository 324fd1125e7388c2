package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/feature/site/home"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// mirrorChecker writes and reads the keys of mirroredType. An acknowledged write has to last until
// a later one replaces it, unless a command has said that it may be lost, or all disks that held it
// were destroyed.
type mirrorChecker struct {
	f    *federation
	keys []*mirroredKey
	// isForfeit holds the home terms whose writes, including future ones, a promotion has declared
	// possibly lost.
	isForfeit map[int]bool
	// brokenAt is when a mirror last had a reason to go back to older values.
	brokenAt time.Time
}

type mirroredKey struct {
	key replica.Key
	// writes holds the writes that were not refused.
	writes []*mirroredWrite
	// read has the write that each site has last shown.
	read map[*world]*mirroredWrite
}

type mirroredWrite struct {
	value   string // empty for a deletion
	request causal.RequestID
	// ended is zero unless the write was acknowledged. firstTerm and lastTerm are its site's home
	// terms when the write began and ended.
	began, ended        time.Time
	firstTerm, lastTerm int
	// keepers is nil unless the home has lost the write. It then lists the sites that hold the write
	// and must keep it until an operator says otherwise. released lists the sites that need not keep it
	// any more.
	keepers, released []*world
	isExempt          bool
}

// replaces reports whether a comes after b, which was acknowledged. A later home's writes come
// after those of an earlier one, whenever these were made.
func (a *mirroredWrite) replaces(b *mirroredWrite) bool {
	if b.ended.IsZero() {
		return false
	}
	if a.firstTerm != b.lastTerm {
		return a.firstTerm > b.lastTerm
	}
	return a.began.After(b.ended)
}

func (f *federation) runMirrorChecker() *mirrorChecker {
	l := &mirrorChecker{f: f, isForfeit: make(map[int]bool)}
	f.checkers = append(f.checkers, l)
	f.every(250*time.Millisecond, func() {
		if f.home().healed {
			return
		}
		if len(l.keys) == 0 || f.rng.IntN(3) == 0 {
			l.keys = append(l.keys, &mirroredKey{key: f.newKey(mirroredType), read: make(map[*world]*mirroredWrite)})
		}
		n := len(l.keys)
		l.write(f.homes.anyWriter(), l.keys[n-1-f.rng.IntN(1+f.rng.IntN(min(n, 8)))])
		l.read(f.anySite(), l.keys[n-1-f.rng.IntN(min(n, 8))])
	})
	return l
}

func (l *mirrorChecker) write(w *world, k *mirroredKey) {
	l.f.values.operations++
	sent := &mirroredWrite{
		request:   w.newRequestID(),
		began:     w.now,
		firstTerm: w.homeTerm,
		isExempt:  l.isForfeit[w.homeTerm],
	}
	if len(k.writes) == 0 || w.rng.IntN(4) > 0 {
		sent.value = fmt.Sprint(w.site, l.f.values.operations)
	}
	k.writes = append(k.writes, sent)
	write := replica.Write{Key: k.key, Delete: sent.value == "", Value: []byte(sent.value), Request: sent.request}
	w.request(mirroredType, func(m *member, deadline time.Time, answer func(quorum.Result)) {
		m.write(write, deadline, false, answer)
	}, func(r quorum.Result) {
		w.log("client at %s writes %s := %q in reign %d: %v", w.site, k.key.Key, sent.value, w.homeTerm, r.Err)
		switch {
		case r.Err == nil:
			sent.ended, sent.lastTerm = w.now, w.homeTerm
		case isRefusal(r.Err):
			k.writes = slices.DeleteFunc(k.writes, func(other *mirroredWrite) bool { return other == sent })
		default:
			l.f.values.unknown++
		}
	})
}

// read checks that no site goes back to an older value, and that the home has all writes.
func (l *mirrorChecker) read(w *world, k *mirroredKey) {
	began := w.now
	before := k.read[w]
	homeTerm := w.homeTerm
	wasHome := w == l.f.homes.latest() && !l.f.homes.typeAt(w).Sharing.HomeElsewhere
	w.request(mirroredType, func(m *member, deadline time.Time, answer func(quorum.Result)) {
		m.readStrict(k.key, deadline, answer)
	}, func(r quorum.Result) {
		if r.Err != nil {
			return
		}
		value := strictValue(r.Object)
		if wasHome && homeTerm == l.f.homes.homeTerms && l.brokenAt.Before(began) {
			k.check(w, value, func(owed *mirroredWrite) bool { return owed.ended.Before(began) && owed.keepers == nil })
		}
		i := slices.IndexFunc(k.writes, func(write *mirroredWrite) bool { return value != "" && write.value == value })
		if i < 0 {
			return
		}
		k.read[w] = k.writes[i]
		if before != nil && before.replaces(k.writes[i]) && k.writes[i].began.After(l.brokenAt) &&
			!k.writes[i].isExempt {
			w.check.violateKey(k.key.Key, "site %s goes back from %s to %s", w.site, before.value, value)
		}
	})
}

func strictValue(o causal.Object) string {
	if !o.Live() {
		return ""
	}
	return string(o.State().Value)
}

// check checks that a value is that of a write which none of the chosen writes has replaced.
func (k *mirroredKey) check(w *world, value string, isChosen func(*mirroredWrite) bool) {
	owed := slices.DeleteFunc(slices.Clone(k.writes), func(write *mirroredWrite) bool {
		return write.ended.IsZero() || write.isExempt || !isChosen(write)
	})
	if len(owed) == 0 && value == "" {
		return
	}
	if slices.ContainsFunc(k.writes, func(write *mirroredWrite) bool {
		return write.value == value &&
			!slices.ContainsFunc(owed, func(later *mirroredWrite) bool { return later.replaces(write) })
	}) {
		return
	}
	if len(owed) == 0 {
		w.check.violateKey(k.key.Key, "site %s has %q, which was refused", w.site, value)
		return
	}
	w.check.violateKey(k.key.Key, "the acknowledged write %q is lost at site %s, which has %q",
		owed[len(owed)-1].value, w.site, value)
}

func (l *mirrorChecker) final(w *world) {
	for _, k := range l.keys {
		w.finalGet(k.key, func(o causal.Object) {
			k.check(w, strictValue(o), func(*mirroredWrite) bool { return true })
		})
	}
}

// eachOwed calls do for the writes that are not exempt, with a function that tells whether a site holds the write.
func (l *mirrorChecker) eachOwed(do func(write *mirroredWrite, isAt func(*world) bool)) {
	for _, k := range l.keys {
		for _, write := range k.writes {
			if !write.isExempt {
				has := storing(k.key, func(o causal.Object) bool {
					return o.State() != nil && o.State().Request == write.request
				})
				do(write, func(w *world) bool { return w.holds(k.key, has) })
			}
		}
	}
}

// notePromotion exempts from the checks the writes that the promotion of w declares possibly lost.
// from is the site whose writes w takes over.
func (l *mirrorChecker) notePromotion(w, from *world, plan home.Plan) {
	if plan.Verdict == home.CallOff {
		from = w
	}
	first := from.homeTerm + 1 // the home term of a site that was promoted by force and has not answered
	switch {
	case plan.Verdict == home.Forced:
		first = 0
	case plan.IsConfirmed:
		l.f.reach("sites: promotion that loses nothing")
		return
	}
	for homeTerm := first; homeTerm <= l.f.homes.homeTerms; homeTerm++ {
		l.isForfeit[homeTerm], l.brokenAt = true, l.f.now
	}
	l.eachOwed(func(write *mirroredWrite, isAt func(*world) bool) {
		write.isExempt = max(write.firstTerm, write.lastTerm) >= first && !isAt(w)
	})
}

// noteLoss is called just after a site has lost data.
func (l *mirrorChecker) noteLoss(w *world) {
	l.brokenAt = l.f.now
	l.eachOwed(func(write *mirroredWrite, isAt func(*world) bool) {
		if (write.keepers != nil || w == l.f.homes.latest()) && !isAt(w) {
			l.takeFrom(w, write, isAt)
		}
	})
}

func (l *mirrorChecker) notePutBack(w *world) {
	l.noteLoss(w)
	// The restored site may act as the home of a term that has ended. It reports this before it
	// discards the writes that it accepts meanwhile, so those writes may be lost.
	for homeTerm := range l.f.homes.homeTerms {
		l.isForfeit[homeTerm] = true
	}
}

// release records that the operator has given up the keys of w, which is not the home.
func (l *mirrorChecker) release(w *world) {
	l.brokenAt = l.f.now
	l.eachOwed(func(write *mirroredWrite, isAt func(*world) bool) {
		if write.keepers != nil {
			l.takeFrom(w, write, isAt)
		}
	})
}

// takeFrom records that w need not keep a write. The write is exempt unless another site has to.
func (l *mirrorChecker) takeFrom(w *world, write *mirroredWrite, isAt func(*world) bool) {
	write.released = append(write.released, w)
	write.keepers = slices.DeleteFunc(slices.Clone(l.f.sites), func(other *world) bool {
		if slices.Contains(write.released, other) {
			return true
		}
		return !slices.Contains(write.keepers, other) && !isAt(other)
	})
	write.isExempt = len(write.keepers) == 0
	if !write.isExempt {
		l.f.reach("sites: write that only a mirror has kept")
	}
}
