package onewriter

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/jepsen/onewriter/model"
)

// episode is a short story that a bucket of each type lives through at the same time. It has three acts of writes: before a
// fault, during it, and after it at the member that it has hit.
type episode struct {
	*run
	fault   *fault
	victim  *member
	buckets []*bucket
	plots   map[*bucket]plot
}

// plot says what happens to a bucket in each act.
type plot [3]act

// act is an operation on a whole bucket, or operations on each of its keys. The zero act does nothing.
type act struct {
	whole *operation
	// aims are the aims from which the operations on keys are drawn.
	aims []aim
}

func (r *run) drawEpisode(f *fault) *episode {
	r.faultName = f.name
	e := &episode{run: r, fault: f, victim: pick(r.rng, r.storage()...), plots: map[*bucket]plot{}}
	// Redis has only one type, and so gets three buckets of it.
	last := r.types[len(r.types)-1]
	for _, t := range append(slices.Clone(r.types), last, last) {
		b := r.bucketFor(t, e.buckets)
		e.buckets, e.plots[b] = append(e.buckets, b), drawPlot(r.rng, t.kind, f)
		for _, k := range b.keys {
			k.door = drawDoor(r.rng)
		}
	}
	return e
}

// drawPlot draws one of a few shapes, and then operations that fit it. Faults show when data is stored, removed while an owner
// is away, and stored again, which operations drawn one by one would seldom do.
func drawPlot(rng *rand.Rand, k kind, f *fault) plot {
	draw := func(a aim, wholePercent int) act {
		fitting := those(operations, func(o *operation) bool { return o.whole != nil && o.aim == a && o.fits(k) })
		if len(fitting) > 0 && chance(rng, wholePercent) {
			return act{whole: drawOperation(rng, fitting)}
		}
		return act{aims: []aim{a}}
	}
	store, remove, mixed := draw(stores, 30), draw(removes, 60), act{aims: []aim{stores, stores, removes, alters}}
	if f.lone {
		return plot{store, {aims: []aim{removes}}, draw(removes, 80)}
	}
	shapes := []plot{
		{store, remove, store},
		{store, remove, store},
		{store, remove, {}},
		{store, store, store},
		{store, {}, store},
		{{}, store, mixed},
		{store, mixed, draw(restores, 100)},
		{mixed, mixed, mixed},
		{store, mixed, draw(pick(rng, stores, removes), 70)},
	}
	if f.silent {
		// An attempt that runs late does harm to the write that has followed it.
		shapes = append(shapes, slices.Repeat([]plot{{store, mixed, {}}}, 5)...)
	}
	return pick(rng, shapes...)
}

// play plays the episode. Earlier are the buckets of the episode before, whose values have had time to expire.
func (e *episode) play(ctx context.Context, earlier []*bucket) error {
	e.note("an episode with the fault %q begins", e.fault.name)
	e.act(ctx, e.buckets, 0, scene{rounds: 1})
	first := e.now()
	if chance(e.rng, 60) {
		e.backUp(ctx, true)
	}
	each(earlier, func(b *bucket) { b.read(ctx, reading{gets: true}) })

	pace := pick(e.rng, brisk, brisk, renewing, expiring, expiring)
	middle := scene{rounds: pick(e.rng, 1, 1, 2), silent: e.fault.silent}
	if e.fault.silent {
		middle.rounds = 2
	}
	if e.fault.lone {
		middle.lone, middle.favourite, pace = true, e.victim, brisk
	}
	var second time.Duration
	err := e.fault.around(ctx, e, func() {
		if pace == renewing {
			e.actAndRenew(ctx, middle, first+expiredAfter)
		} else {
			e.act(ctx, e.buckets, 1, middle)
		}
		second = e.now()
	})
	if err == nil && pace != renewing {
		err = e.interlude(ctx)
	}
	if err != nil {
		return err
	}
	if pace == expiring {
		sleep(ctx, second+expiredAfter-e.now())
	}
	e.act(ctx, e.buckets, 2, scene{rounds: 1, favourite: e.victim})
	return e.conclude(ctx)
}

// The paces of an episode say what has become of the values with the short TTL when the last act begins.
const (
	// brisk waits for nothing.
	brisk = iota
	// renewing keeps writing them during the fault, until the victim's copies have expired.
	renewing
	// expiring waits until all have expired.
	expiring
)

// actAndRenew plays the middle act. The data types with the short TTL are written again and again instead, at least until the
// given time.
func (e *episode) actAndRenew(ctx context.Context, s scene, until time.Duration) {
	renews := func(b *bucket) bool { return b.typ.kind.isData() && b.typ.ttl == shortTTL }
	renewed := those(e.buckets, renews)
	for _, b := range renewed {
		e.plots[b] = plot{1: {aims: []aim{stores}}, 2: {aims: []aim{stores}}}
	}
	var done atomic.Bool
	together(func() {
		e.act(ctx, those(e.buckets, func(b *bucket) bool { return !renews(b) }), 1, s)
		done.Store(true)
	}, func() {
		for len(renewed) > 0 && ctx.Err() == nil {
			e.act(ctx, renewed, 1, scene{rounds: 1, silent: s.silent})
			if done.Load() && e.now() > until {
				return
			}
			sleep(ctx, shortTTL/5)
		}
	})
}

// interlude is what may happen between the fault and the last act. It has no gets, which would repair the victim.
func (e *episode) interlude(ctx context.Context) error {
	if chance(e.rng, 35) {
		e.readAll(ctx, reading{listings: 2, favourite: e.victim})
	}
	if e.backups != "" && chance(e.rng, 25) {
		e.backUp(ctx, false)
	}
	if chance(e.rng, 60) {
		return e.changeTypes(ctx)
	}
	return nil
}

// expiredAfter is when a value with the short TTL has certainly expired.
const expiredAfter = shortTTL + 600*time.Millisecond

// conclude reads the buckets while owners may differ, repairs them, and reads again.
func (e *episode) conclude(ctx context.Context) error {
	read := func() { e.readAll(ctx, reading{gets: true, listings: 2}) }
	var err error
	switch {
	case e.fault.lone:
		e.kill(e.victim)
		read()
		err = e.restart(ctx, e.victim)
	case chance(e.rng, 20):
		err = e.whilePaused(ctx, pick(e.rng, e.storage()...), read)
	default:
		read()
	}
	if err != nil {
		return err
	}
	if err := e.repair(ctx); err != nil {
		return err
	}
	if chance(e.rng, 25) {
		if err := e.recreate(ctx, pick(e.rng, those(e.types, func(t *bucketType) bool { return deleteType.fits(t.kind) })...)); err != nil {
			return err
		}
	}
	e.readAll(ctx, reading{whole: true, gets: true, listings: 2})
	return ctx.Err()
}

func (e *episode) readAll(ctx context.Context, how reading) {
	each(e.buckets, func(b *bucket) { b.read(ctx, how) })
}

// scene says how the writes of an act are sent.
type scene struct {
	// rounds is how many operations each key gets, one right after the other.
	rounds int
	// favourite gets most of the requests, if it is set.
	favourite *member
	// silent says that an owner may not answer. With lone, only the favourite runs.
	silent, lone bool
}

func (e *episode) act(ctx context.Context, buckets []*bucket, n int, s scene) {
	each(buckets, func(b *bucket) {
		a := e.plots[b][n]
		if a.whole != nil {
			b.write(ctx, a.whole, s)
			return
		}
		each(b.keys, func(k *key) {
			// Some keys sit an act out, so that the others meet keys that are missing or old.
			if len(a.aims) == 0 || chance(k.rng, 15) {
				return
			}
			for range s.rounds {
				k.write(ctx, pick(k.rng, a.aims...), s)
			}
		})
	})
}

// backUp backs up the whole cluster: in full into a new directory, or as changes into the last one.
func (r *run) backUp(ctx context.Context, full bool) {
	if full {
		r.backups = filepath.Join(r.cluster.Data(), fmt.Sprint("backups-", r.next()))
	}
	m, began := r.anyMember(r.rng), r.now()
	_, err := r.ringctl(ctx, m, "backup", r.backups, "-q")
	at := model.Span{Began: began, Ended: r.now()}
	r.note("backup at %v, full: %v: %s", m, full, outcomeText(model.Done, err))
	r.report.count("backup", viaRingctl, outcomeOfRead(err))
	if err != nil {
		r.backups = ""
	}
	for _, b := range r.buckets {
		b.saved = err == nil && slices.ContainsFunc(b.keys, func(k *key) bool { return !k.mayShow(at, false) })
		for _, k := range b.keys {
			k.apply("backup", model.Backup(full), at, model.Done)
		}
	}
}
