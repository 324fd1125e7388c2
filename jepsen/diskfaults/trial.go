package diskfaults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/diskfaults/ingestion"
	"github.com/ringd/ringd/jepsen/internal/cluster"
)

// triedFor is how long a request is repeated that may fail. The last attempt begins after that time.
const triedFor = 1500 * time.Millisecond

// trial is one fault in a cluster of its own. The package's comment lists its steps.
type trial struct {
	*world
	spec                   spec
	dir                    string
	victim, witness, stale *cluster.Member
	operator               operator
	disk                   disk
	// files are the victim's files before the fault.
	files listing
	// injected describes the fault. It is empty if no file was broken.
	injected string
	// availability says whether all reads were answered while the witness was down.
	availability string
}

// runTrial makes a trial in the cluster with the given number. It also returns the victim's intact files.
func (c Config) runTrial(ctx context.Context, s spec, number int) (r result, files listing) {
	dir := filepath.Join(c.Dir, strings.NewReplacer("/", "_", ":", "_").Replace(s.String()))
	w := c.newWorld(ctx, dir, number, randomOf(c.Seed, s, "writes"))
	var closing error
	if s.restoresAll() {
		t := &snapshotTrial{world: w, spec: s, dir: dir}
		r = t.run(c.Prepared)
		closing = w.cluster.Close()
	} else {
		t := &trial{world: w, spec: s, dir: dir}
		t.do("setting up", func(context.Context) error { return t.setUp(c.Prepared) })
		if t.err == nil {
			t.run(rand.New(randomOf(c.Seed, s)))
		}
		r, files = t.judge(), t.files
		closing = errors.Join(w.cluster.Close(), t.disk.close())
	}
	if closing != nil {
		r.fail(closing)
	}
	if r.outcome != failed || ctx.Err() != nil {
		_ = os.RemoveAll(dir) // leftovers change no verdict
	}
	return r, files
}

// setUp runs the victim and the witness, stops the victim, and lists its files.
func (t *trial) setUp(prepared string) error {
	all, err := t.copyPrepared(prepared)
	if err != nil {
		return err
	}
	current := all[:2]
	t.start(current...)
	t.awaitLeader(current...)
	t.write(current...)
	var earlier [2]listing
	for i, m := range current {
		if earlier[i], err = list(m.Dir); err != nil {
			return err
		}
	}
	for _, m := range current {
		t.changeState(m)
	}
	t.write(current...)

	i := t.awaitLeader(current...)
	if t.spec.role == follower {
		i = 1 - i
	}
	t.victim, t.witness, t.stale = current[i], current[1-i], all[2]
	t.disk.dir = t.victim.Dir
	if t.spec.stop == cleanStop {
		t.stop(t.victim)
	}
	t.victim.Kill()
	if isIngestion(t.spec.stop) {
		t.do("interrupting an ingestion", t.interruptIngestion)
	}

	if t.files, err = list(t.victim.Dir); err != nil {
		return err
	}
	beforeStart, err := list(filepath.Join(prepared, "data", t.victim.Name))
	t.files.findRecords()
	t.files.addOlder(beforeStart, "before the last start")
	t.files.addOlder(earlier[i], "before the last writes")
	return err
}

// interruptIngestion leaves a redo record in the victim's store, unless its release has no such records.
func (t *trial) interruptIngestion(ctx context.Context) error {
	const redoSince = 11 // the wire version of release 0.7
	s, err := t.witness.Admin().Status(ctx, &ringdv1.StatusRequest{})
	if err != nil || s.WireVersion < redoSince {
		return err
	}
	return ingestion.Interrupt(ctx, t.victim.Dir, partitions, t.spec.stop == ingestingFlushed)
}

// run takes the trial from the fault to the end.
func (t *trial) run(rng *rand.Rand) {
	isWitnessDown := rng.IntN(4) > 0
	if isWitnessDown {
		t.stop(t.witness)
	}
	t.do("injecting the fault", func(context.Context) error { return t.inject(rng) })
	t.startVictimAndStale()
	t.beforeAttempt = t.restartVictim
	if isWitnessDown {
		t.askWithoutWitness()
		t.start(t.witness)
	} else {
		t.try("reading", t.victim, t.ledger.check)
	}
	t.serve(t.stale, t.witness)

	t.beforeAttempt = t.bringVictimBack
	t.awaitVictim()
	for _, others := range [][2]*cluster.Member{{t.witness, t.stale}, {t.stale, t.witness}} {
		t.stop(others[0])
		t.serve(t.victim)
		t.start(others[0])
	}
	t.awaitAgreement()
	t.read(t.victim, t.witness, t.stale)
}

// inject breaks one of the files to which the fault applies, and keeps a copy of the intact directory.
func (t *trial) inject(rng *rand.Rand) error {
	candidates := slices.DeleteFunc(slices.Clone(t.files[t.spec.kind]), func(f *file) bool {
		return !slices.Contains(f.faults(), t.spec.fault)
	})
	if len(candidates) == 0 {
		return nil
	}
	if err := t.victim.Copy(filepath.Join(t.dir, "intact")); err != nil {
		return err
	}
	f := pick(rng, candidates)
	if rng.IntN(2) == 0 { // most tables are tiny, and most records are in the largest
		f = slices.MaxFunc(candidates, func(a, b *file) int { return len(a.content) - len(b.content) })
	}
	how, err := t.disk.inject(t.spec.fault, f, rng)
	t.injected = fmt.Sprintf("%s/%s (%d bytes): %s", t.victim.Name, f.name, len(f.content), how)
	return err
}

// startVictimAndStale starts both at the same time, because a member that is alone waits for others.
func (t *trial) startVictimAndStale() {
	t.do("starting the stale member", func(ctx context.Context) error {
		started := make(chan error)
		go func() { started <- t.stale.Start(ctx) }()
		t.restartVictim()
		return <-started
	})
}

// try sends a request that may fail because of the victim, but must get no wrong answer. It reports
// whether the request has succeeded.
func (t *trial) try(what string, m *cluster.Member, request func(context.Context, *cluster.Member) error) (isAnswered bool) {
	t.do(what+" through "+m.Name, func(context.Context) error {
		err := t.retry(triedFor, func(ctx context.Context) error {
			if t.operator.refusal != "" {
				return nil
			}
			err := request(ctx, m)
			isAnswered = err == nil
			return err
		})
		if errors.Is(err, errWrongAnswer) {
			return err
		}
		return nil
	})
	return isAnswered
}

// askWithoutWitness sends requests whose majority is the victim and the stale member. If the victim
// has lost a write without noticing, these two deny it.
func (t *trial) askWithoutWitness() {
	const what = "without the witness, "
	t.try(what+"reading", t.victim, t.ledger.check)
	t.try(what+"writing", t.victim, func(ctx context.Context, m *cluster.Member) error {
		var err error
		for _, keyType := range keyTypes {
			err = errors.Join(err, t.ledger.create(ctx, m, keyType, smallBytes))
		}
		return err
	})
	t.try(what+"changing data types", t.victim, func(ctx context.Context, m *cluster.Member) error {
		var err error
		for _, o := range t.ledger.Objects {
			err = errors.Join(err, t.ledger.change(ctx, m, o))
		}
		return err
	})
	t.try(what+"creating a bucket type", t.victim, t.ledger.createType)
	if t.try(what+"reading", t.stale, t.ledger.check) {
		t.availability = "served without the witness"
	} else {
		t.availability = "waited for the witness"
	}
}

// awaitVictim waits until the victim has read all that it stores, and is a complete owner and a voter.
func (t *trial) awaitVictim() {
	t.await("scrubbing the victim", doneWithin, func(ctx context.Context) error {
		scrubs := ringdv1.NewScrubsClient(t.victim.Conn())
		s, err := scrubs.DescribeScrub(ctx, &ringdv1.DescribeScrubRequest{})
		if err != nil || s.Completed > 0 {
			return err
		}
		if !s.Running {
			_, err = scrubs.StartScrub(ctx, &ringdv1.StartScrubRequest{})
		}
		return errors.Join(fmt.Errorf("no scrub has ended: %v", s), err)
	})
	t.await("reading from all owners", doneWithin, func(ctx context.Context) error {
		return t.ledger.get(ctx, t.victim, &ringdv1.Count{Count: &ringdv1.Count_Symbol_{Symbol: ringdv1.Count_ALL}})
	})
	t.awaitAgreement()
	t.await("waiting for the victim to vote", doneWithin, func(ctx context.Context) error {
		s, err := t.victim.Admin().Status(ctx, &ringdv1.StatusRequest{})
		if err != nil {
			return err
		}
		for _, m := range s.Members {
			if m.Raft != "voter" && m.Raft != "leader" {
				return fmt.Errorf("in raft, %s is %q", m.Name, m.Raft)
			}
		}
		if i := slices.IndexFunc(s.Warnings, func(w string) bool { return strings.Contains(w, "lost its log") }); i >= 0 {
			return errors.New(s.Warnings[i])
		}
		return nil
	})
}
