package onewriter

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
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
	e.act(ctx, 0, scene{rounds: 1})
	first := e.now()
	if chance(e.rng, 60) {
		e.backUp(ctx, true)
	}
	each(earlier, func(b *bucket) { b.read(ctx, reading{gets: true}) })

	// The last act comes at once, when the values of the first act have expired, or when those of the second have too.
	outlive := pick(e.rng, 0, 0, 1, 1, 2)
	middle := scene{rounds: pick(e.rng, 1, 1, 2), silent: e.fault.silent}
	if e.fault.silent {
		middle.rounds = 2
	}
	if e.fault.lone {
		middle.lone, middle.favourite = true, e.victim
	}
	if outlive == 1 {
		sleep(ctx, first+shortTTL*3/4-e.now())
	}
	var second time.Duration
	err := e.fault.around(ctx, e, func() {
		e.act(ctx, 1, middle)
		second = e.now()
	})
	if err != nil {
		return err
	}
	if chance(e.rng, 30) {
		// Gets would repair the victim.
		e.readAll(ctx, reading{listings: 2, favourite: e.victim})
	}
	if e.backups != "" && chance(e.rng, 20) {
		e.backUp(ctx, false)
	}
	changed := outlive != 1 && chance(e.rng, 50)
	if changed {
		if err := e.changeTypes(ctx); err != nil {
			return err
		}
	}
	if outlive > 0 {
		sleep(ctx, []time.Duration{first, second}[outlive-1]+expiredAfter-e.now())
	}
	e.act(ctx, 2, scene{rounds: 1, favourite: e.victim})
	return e.conclude(ctx)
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

func (e *episode) act(ctx context.Context, n int, s scene) {
	each(e.buckets, func(b *bucket) {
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
		b.saved = err == nil && (b.saved && !full || slices.ContainsFunc(b.keys, (*key).surelyHasValue))
		for _, k := range b.keys {
			k.apply("backup", model.Backup(full), at, model.Done)
		}
	}
}

func (k *key) surelyHasValue() bool {
	now := k.bucket.now()
	return !k.Retired() && !slices.ContainsFunc(k.Views(model.Span{Began: now, Ended: now}), func(v model.View) bool { return len(v) == 0 })
}
