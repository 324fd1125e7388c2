package onewriter

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ringd/ringd/jepsen/internal/hosts"
	"github.com/ringd/ringd/jepsen/onewriter/damage"
)

// fault is a failure that hits one member, the victim, during an episode's middle phase.
type fault struct {
	name string
	// weight is the fault's relative frequency.
	weight int
	// silent is set if the victim's connections stay open, so that requests wait for it.
	silent bool
	// lone is set if all storage members but the victim are down.
	lone bool
	// harmless is set if nothing is broken, so that no request may fail.
	harmless bool
	// needsHosts is set if the fault is impossible on loopback.
	needsHosts bool
	// needsDisks is set if the fault needs the file systems of mountDisk.
	needsDisks bool
	// theme is the theme of episodes with the fault, or of most of them if it is silent. It may be nil.
	theme *episodeTheme
	// around calls meanwhile while the fault lasts.
	around func(ctx context.Context, e *episode, meanwhile func()) error
}

var faults = []*fault{
	{name: "pause", weight: 3, silent: true, theme: twoInARow, around: pause},
	{name: "kill", weight: 5, around: kill},
	{name: "crash", weight: 1, silent: true, theme: twoInARow, around: crash},
	{name: "stop", weight: 1, harmless: true, around: stop},
	{name: "cut", weight: 2, silent: true, theme: twoInARow, needsHosts: true, around: cut},
	{name: "alone", weight: 1, lone: true, theme: loneRemoval, around: alone},
	{name: "damage-seen", weight: 1, theme: removal, around: damageSeen},
	{name: "damage-objects", weight: 1, around: damageObjects},
	{name: "damage-tables", weight: 1, around: damageTables},
	{name: "damage-indexes", weight: 1, around: damageIndexes},
	{name: "wipe", weight: 1, around: wipe},
	{name: "replace", weight: 1, around: replace},
	{name: "resize", weight: 1, harmless: true, around: resize},
	{name: "raise", weight: 1, around: raise},
	{name: "slow-disks", weight: 2, harmless: true, needsDisks: true, around: slowDisks},
	{name: "narrow-links", weight: 1, harmless: true, needsHosts: true, around: narrowLinks},
	{
		name:     "none",
		weight:   1,
		harmless: true,
		around:   func(_ context.Context, _ *episode, meanwhile func()) error { meanwhile(); return nil },
	},
}

// FaultNames returns the names of all faults.
func FaultNames() []string {
	var names []string
	for _, f := range faults {
		names = append(names, f.name)
	}
	return names
}

// shuffledFaults returns the enabled faults in random order, each as often as its weight says. A
// pause and a kill come first, so that the shortest run has both.
func (r *clusterRun) shuffledFaults(hasHosts bool) []*fault {
	var first, rest []*fault
	for i, f := range faults {
		lacksHosts := f.needsHosts && !hasHosts
		lacksDisks := f.needsDisks && !r.hasDisks()
		isExcluded := len(r.Faults) > 0 && !slices.Contains(r.Faults, f.name)
		if lacksHosts || lacksDisks || isExcluded {
			continue
		}
		rest = append(rest, slices.Repeat([]*fault{f}, f.weight)...)
		if i < 2 {
			first, rest = append(first, f), rest[:len(rest)-1]
		}
	}
	r.rng.Shuffle(len(rest), func(i, j int) { rest[i], rest[j] = rest[j], rest[i] })
	return append(first, rest...)
}

// lateWithin is how long a returning member gets to process the requests that queued up for it.
const lateWithin = 500 * time.Millisecond

func (r *clusterRun) whilePaused(ctx context.Context, m *member, meanwhile func()) error {
	m.isDown = true
	r.recordEvent("%v is paused", m)
	if err := m.Pause(); err != nil {
		return err
	}
	meanwhile()
	m.isDown = false
	r.recordEvent("%v goes on", m)
	if err := m.Resume(); err != nil {
		return err
	}
	sleep(ctx, lateWithin)
	return r.awaitServing(ctx)
}

func (r *clusterRun) kill(members ...*member) {
	for _, m := range members {
		m.isDown = true
		m.Kill()
		r.recordEvent("%v is killed", m)
	}
}

func (r *clusterRun) restart(ctx context.Context, members ...*member) error {
	for _, m := range members {
		if err := m.Start(ctx); err != nil {
			return err
		}
		m.isDown = false
		m.http.CloseIdleConnections()
		r.recordEvent("%v is started", m)
	}
	return r.awaitServing(ctx)
}

func pause(ctx context.Context, e *episode, meanwhile func()) error {
	return e.whilePaused(ctx, e.victim, meanwhile)
}

func kill(ctx context.Context, e *episode, meanwhile func()) error {
	e.kill(e.victim)
	meanwhile()
	return e.restart(ctx, e.victim)
}

// crash kills the victim in the midst of the writes.
func crash(ctx context.Context, e *episode, meanwhile func()) error {
	e.victim.isDown = true
	after := time.Duration(e.rng.IntN(100)) * time.Millisecond
	together(meanwhile, func() {
		sleep(ctx, after)
		e.victim.Kill()
		e.recordEvent("%v is killed", e.victim)
	})
	return e.restart(ctx, e.victim)
}

// stop stops the victim cleanly, before the writes or in their midst.
func stop(ctx context.Context, e *episode, meanwhile func()) (err error) {
	e.victim.isDown = true
	stopVictim := func() {
		err = e.victim.Stop()
		e.recordEvent("%v is stopped", e.victim)
	}
	if chance(e.rng, 50) {
		together(stopVictim, meanwhile)
	} else {
		stopVictim()
		meanwhile()
	}
	if err != nil {
		return err
	}
	return e.restart(ctx, e.victim)
}

// cut isolates the victim from the other members. Clients still reach it.
func cut(ctx context.Context, e *episode, meanwhile func()) error {
	e.victim.isDown = true
	var others []*hosts.Host
	for _, m := range e.present() {
		others = append(others, m.Host)
	}
	f, err := e.cluster.Network().Cut(hosts.Between([]*hosts.Host{e.victim.Host}, others))
	if err != nil {
		return err
	}
	e.recordEvent("%v is cut off", e.victim)
	meanwhile()
	e.victim.isDown = false
	e.recordEvent("the cut ends")
	if err := f.Heal(); err != nil {
		return err
	}
	sleep(ctx, lateWithin)
	return e.awaitServing(ctx)
}

func (e *episode) others() []*member {
	return filter(e.storage(), func(m *member) bool { return m != e.victim })
}

func alone(ctx context.Context, e *episode, meanwhile func()) error {
	e.kill(e.others()...)
	meanwhile()
	return e.restart(ctx, e.others()...)
}

func damageSeen(ctx context.Context, e *episode, meanwhile func()) error {
	return e.harm(ctx, meanwhile, func(m *member) (string, error) {
		n, err := damage.Seen(m.Dir, partitions, fork(e.rng))
		return fmt.Sprint(n, " damaged records of what it has seen"), err
	})
}

func damageObjects(ctx context.Context, e *episode, meanwhile func()) error {
	return e.harm(ctx, meanwhile, func(m *member) (string, error) {
		n, err := damage.Objects(m.Dir, fork(e.rng))
		return fmt.Sprint(n, " damaged objects"), err
	})
}

// damageTables corrupts a table at three members at once. A corrupt index block costs no key, so
// each key keeps an intact copy. The cluster has to heal by itself, except where the block with the
// large value has held records of the same partition too.
func damageTables(ctx context.Context, e *episode, meanwhile func()) error {
	meanwhile()
	if err := e.repair(ctx); err != nil {
		return err
	}
	harmed := append(e.others()[:2], e.victim)
	e.kill(harmed...)
	for i, kind := range []damage.Block{damage.IndexBlock, damage.ValueBlock, damage.DataBlock} {
		found, err := damage.Table(harmed[i].Dir, kind, fork(e.rng))
		if err != nil {
			return err
		}
		e.recordEvent("%v has a corrupt %s: %v", harmed[i], kind, found)
	}
	stuck, err := lostAtBoth(harmed[1], harmed[2])
	if err != nil {
		return err
	}
	if err := e.restart(ctx, harmed...); err != nil {
		return err
	}
	for _, p := range stuck {
		e.recordEvent("two members have lost records of partition %d", p)
		if err := await(ctx, "the loss to be accepted", func(ctx context.Context) error {
			_, err := e.ringctl(ctx, e.victim, "repair", "incomplete", "--i-accept-data-loss",
				"--partition", strconv.Itoa(p))
			return err
		}); err != nil {
			return err
		}
	}
	// Verify fails while an owner is incomplete, and repairs nothing.
	if err := await(ctx, "the owners to be complete", func(ctx context.Context) error {
		_, err := e.cluster.Verify(ctx)
		return err
	}); err != nil {
		return err
	}
	return e.repair(ctx)
}

// lostAtBoth returns the partitions of which two stopped members have both lost records.
func lostAtBoth(a, b *member) (both []int, _ error) {
	atA, errA := damage.LacksRecords(a.Dir, partitions)
	atB, errB := damage.LacksRecords(b.Dir, partitions)
	if err := errors.Join(errA, errB); err != nil {
		return nil, err
	}
	for p := range partitions {
		if atA[p] && atB[p] {
			both = append(both, p)
		}
	}
	return both, nil
}

func wipe(ctx context.Context, e *episode, meanwhile func()) error {
	return e.harm(ctx, meanwhile, func(m *member) (string, error) { return "an empty store", m.Wipe("store") })
}

// harm makes the victim miss the writes, and then calls do to corrupt or wipe the store of an owner
// that has them. These two answer reads while a third owner is down. Such a read may fail, but must
// not be wrong, unless fallbacks can stand in for the two owners.
func (e *episode) harm(ctx context.Context, meanwhile func(), do func(*member) (string, error)) error {
	e.kill(e.victim)
	meanwhile()
	others := e.others()
	e.rng.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	harmed, third := others[0], others[1]
	e.kill(harmed, third)
	what, err := do(harmed)
	if err != nil {
		return err
	}
	e.recordEvent("%v has %s", harmed, what)
	if err := e.restart(ctx, harmed, e.victim); err != nil {
		return err
	}
	brief, cancel := context.WithTimeout(ctx, 4*time.Second)
	defer cancel()
	each(e.buckets, func(b *bucket) {
		b.read(brief, readPlan{gets: true, lacksMajority: len(e.storage()) > e.replicas})
		b.read(brief, readPlan{listings: 1})
	})
	if err := e.restart(ctx, third); err != nil {
		return err
	}
	return e.repair(ctx)
}

// whileChanging calls meanwhile while a change of the members is staged, committed and carried out.
// If the change is harmless, reads follow until its end. They leave out half of the buckets,
// because they could repair what a move has lost.
func (e *episode) whileChanging(ctx context.Context, meanwhile func(), words ...string) (err error) {
	rng := fork(e.rng)
	read := filter(e.buckets, func(*bucket) bool { return e.fault.harmless && chance(rng, 50) })
	changing, done := context.WithCancel(ctx)
	defer done()
	together(func() {
		meanwhile()
		each(read, func(b *bucket) {
			for changing.Err() == nil {
				b.read(ctx, readPlan{gets: true, listings: 2})
				sleep(changing, 100*time.Millisecond)
			}
		})
	}, func() {
		err = e.change(ctx, rng, words...)
		done()
	})
	return err
}

// recruit starts a member that owns nothing yet, and makes it the victim.
func (e *episode) recruit(ctx context.Context) error {
	started, err := e.cluster.Add(ctx)
	if err != nil {
		return err
	}
	e.victim, err = e.connect(started)
	if err != nil {
		return err
	}
	return e.awaitServing(ctx)
}

// replace has a new member take the place of one that is gone with its disk.
func replace(ctx context.Context, e *episode, meanwhile func()) error {
	old := e.victim
	e.kill(old)
	old.Gone()
	if err := errors.Join(e.disconnect(old), e.recruit(ctx)); err != nil {
		return err
	}
	return e.whileChanging(ctx, meanwhile, "replace", old.Name, e.victim.Name, "--gone")
}

// resize has a member leave if the cluster can spare one, and otherwise has a new one join or
// replace an old one.
func resize(ctx context.Context, e *episode, meanwhile func()) error {
	old := e.victim
	words := []string{"leave", old.Name}
	if len(e.storage()) == e.replicas {
		if err := e.recruit(ctx); err != nil {
			return err
		}
		if chance(e.rng, 70) {
			return e.whileServing(ctx, meanwhile, "join", e.victim.Name)
		}
		words = []string{"replace", old.Name, e.victim.Name}
	}
	old.Leaving()
	if err := e.disconnect(old); err != nil {
		return err
	}
	if e.victim == old {
		e.victim = pick(e.rng, e.storage()...)
	}
	if err := e.whileServing(ctx, meanwhile, words...); err != nil {
		return err
	}
	old.Gone()
	ctx, cancel := context.WithTimeout(ctx, awaitTimeout)
	defer cancel()
	return e.cluster.WaitGone(ctx)
}

// replicasMax bounds how many members a run needs.
const replicasMax = 4

func raise(ctx context.Context, e *episode, meanwhile func()) error {
	if e.replicas == replicasMax {
		return resize(ctx, e, meanwhile)
	}
	for len(e.storage()) == e.replicas {
		if err := resize(ctx, e, func() {}); err != nil {
			return err
		}
	}
	e.replicas++
	return e.whileServing(ctx, meanwhile, "set-replicas", strconv.Itoa(e.replicas))
}
