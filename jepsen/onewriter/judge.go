package onewriter

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringd/ringd/jepsen/onewriter/model"
)

// readPlan says how a bucket is read.
type readPlan struct {
	// gets is set if each key is read. listings is the number of whole-bucket reads before that.
	gets     bool
	listings int
	// whole is set if all members run, and all owners agree. Then every read has to be answered,
	// and one owner is enough.
	whole bool
	// lacksMajority is set if most owners of a key are down or have lost their data. Only then may
	// a sloppy read be stale.
	lacksMajority bool
	// favourite gets most of the requests, if it is set.
	favourite *member
}

func (b *bucket) read(ctx context.Context, how readPlan) {
	ways := filter(reads, func(w *readMethod) bool {
		return w.scope != oneKey && w.fits(b.typ) && (how.whole || !w.lags)
	})
	for range min(how.listings, len(ways)) {
		w := pick(b.rng, ways...)
		// A read method that only ringctl offers is expensive.
		if w.senders.draw(b.rng, viaHTTP) == viaRingctl && chance(b.rng, 60) {
			continue
		}
		b.request(b.rng, how.favourite).read(ctx, w, how)
	}
	if how.gets {
		each(b.keys, func(k *key) { k.get(ctx, how) })
	}
}

// get reads the key by a random method, and keeps the context.
func (k *key) get(ctx context.Context, how readPlan) {
	if k.Retired() {
		return
	}
	q := k.bucket.request(k.rng, how.favourite)
	q.key = k
	if q.frontEnd == viaRingctl && chance(k.rng, 70) {
		q.frontEnd = viaGRPC
	}
	w := pick(k.rng, filter(reads, func(w *readMethod) bool { return w.scope == oneKey && w.fits(q.typ) })...)
	k.read = nil
	// One owner's context need not cover the deletions that the others have.
	if shown := q.read(ctx, w, how); shown && w.hasContext && q.quorum != "one" {
		view := q.views[k.name]
		k.read = &readContext{token: q.context, model: k.Context(view), empty: len(view) == 0}
	}
}

// read sends a read, and judges it. It reports whether the read was answered and judged.
func (q *request) read(ctx context.Context, w *readMethod, how readPlan) bool {
	q.frontEnd = w.senders.draw(q.rng, q.frontEnd)
	q.isQuery = w.isQuery
	if w.draw != nil {
		w.draw(q)
	}
	if w.hasQuorum && !q.typ.kind.isStrict() && len(q.present()) == len(q.members) {
		// The copy of a member that is no owner may lag even after a repair.
		q.quorum = pick(q.rng, "", "", "", "all")
		if how.whole && !q.typ.copies && chance(q.rng, 40) {
			q.quorum = "one"
		}
	}
	var at model.Span
	var err error
	attempt := func(ctx context.Context) error {
		clear(q.views)
		q.count = 0
		q.context = nil
		at.Began = q.now()
		err = q.attempt(ctx, w.name, w.senders)
		at.Ended = q.now()
		q.report.count(w.name, q.frontEnd, outcomeOfRead(err))
		if errors.Is(err, errInvalid) {
			return nil
		}
		return err
	}
	mustAnswer := how.whole
	if mustAnswer {
		_ = await(ctx, w.name, attempt) // err has the last error
	} else {
		_ = attempt(ctx)
	}
	what := w.name + q.text + " " + q.route()
	keys := q.keys
	if q.key != nil {
		keys = []*key{q.key}
	}
	if err != nil {
		if ctx.Err() == nil && (mustAnswer || errors.Is(err, errInvalid)) {
			keys[0].fail(w.name, fmt.Sprintf("%s is not answered: %v", what, err))
		}
		return false
	}
	if how.lacksMajority && w.scope == oneKey && q.typ.isSloppy() {
		return false
	}
	if w.scope == counted {
		q.judgeCount(w, what, at)
		return true
	}
	if w.scope == matchesCounted {
		q.judgeMatchCount(w, what, at)
		return true
	}
	q.judgeKeys(w, what, at, keys)
	return true
}

func (q *request) judgeKeys(w *readMethod, what string, at model.Span, keys []*key) {
	blur := func(v model.View) model.View { return v }
	if w.blur != nil {
		blur = func(v model.View) model.View { return w.blur(q, v) }
	}
	keys = filter(keys, func(k *key) bool { return strings.HasPrefix(k.name, q.prefix) && k.name > q.after })
	for name := range q.views {
		if !slices.ContainsFunc(keys, func(k *key) bool { return k.matchesName(name) }) {
			q.keys[0].fail(w.name, fmt.Sprintf("%s shows the key %q, which it was not asked for", what, name))
		}
	}
	for _, k := range keys {
		// A feed reports an expiry only when the key is swept.
		if q.failed[k.name] != nil || (w.lags && k.expires) {
			continue
		}
		if err := k.Read(q.views[k.name], at, blur); err != nil {
			k.fail(w.name, fmt.Sprintf("%s %v", what, err))
		} else if q.key != nil {
			k.trace = append(k.trace, traceLine{
				at:     at.Began,
				text:   brief(fmt.Sprintf("%s shows %v", what, q.views[k.name])),
				isRead: true,
			})
		}
	}
}

func (q *request) judgeCount(w *readMethod, what string, at model.Span) {
	keys := filter(q.keys, func(k *key) bool { return strings.HasPrefix(k.name, q.prefix) })
	present := filter(keys, func(k *key) bool { return !k.mayShow(at, false) })
	absent := filter(keys, func(k *key) bool { return !k.mayShow(at, true) })
	least, most := len(present), len(keys)-len(absent)
	if w.countMax > 0 {
		least, most = min(least, w.countMax), min(most, w.countMax)
	}
	isInRange := least <= q.count && q.count <= most
	if q.miscounted || isInRange {
		return
	}
	q.miscounted = true
	suspects := present
	if q.count > most {
		suspects = absent
	}
	text := fmt.Sprintf("%s gives %d, expected %d to %d", what, q.count, least, most)
	if len(suspects) == 0 {
		q.failCluster(w.name+" counts more keys than were written",
			fmt.Sprintf("bucket %s of %v: %s", q.name, q.typ, text))
		return
	}
	slices.MaxFunc(suspects, func(a, b *key) int { return len(a.trace) - len(b.trace) }).fail(w.name,
		text+"; this key may be the cause")
}

func (q *request) judgeMatchCount(w *readMethod, what string, at model.Span) {
	least, most := 0, 0
	for _, k := range filter(q.keys, func(k *key) bool { return strings.HasPrefix(k.name, q.prefix) }) {
		if k.Retired() {
			return // it may have any number of values
		}
		var counts []int
		for _, v := range k.Views(at) {
			counts = append(counts, len(matching(q, v)))
		}
		least, most = least+slices.Min(counts), most+slices.Max(counts)
	}
	if !q.miscounted && (q.count < least || q.count > most) {
		q.miscounted = true
		q.failCluster(w.name+" is wrong",
			fmt.Sprintf("bucket %s of %v: %s gives %d, expected %d to %d", q.name, q.typ, what, q.count, least, most))
	}
}
