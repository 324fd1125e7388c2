package diskfaults

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/internal/cluster"
)

// The kinds of the trials that restore all members. They name the order of the starts.
const (
	together    = "snapshots/together"
	oldestFirst = "snapshots/oldest-first"
	newestFirst = "snapshots/newest-first"
)

const (
	// lateType is the bucket type that is created between the snapshots.
	lateType = "late"
	// backgroundSerial keeps the keys of the background writer apart from the others.
	backgroundSerial = 1_000_000
	writeEvery       = 100 * time.Millisecond
)

// snapshotSpec says when the snapshots of a trial are taken.
type snapshotSpec struct {
	// span is the time between the first and the last snapshot.
	span time.Duration
	// join says whether a fourth member starts before the first snapshot, or after it.
	join string
}

const (
	earlyJoin = "early-join"
	lateJoin  = "late-join"
)

func snapshotSpecs() (specs []spec) {
	for _, kind := range []string{together, oldestFirst, newestFirst} {
		for _, span := range []time.Duration{0, 2 * time.Second, 10 * time.Second, 30 * time.Second, time.Minute} {
			for _, join := range []string{earlyJoin, lateJoin} {
				specs = append(specs, spec{kind: kind, fault: fault{class: older}, snapshots: snapshotSpec{span, join}, round: 1})
			}
		}
	}
	return specs
}

// snapshotTrial restores all members of a cluster from snapshots of different moments.
type snapshotTrial struct {
	*world
	spec     spec
	dir      string
	founders []*cluster.Member
	joiner   *cluster.Member
	// copied lists the members in the order of their snapshots, and copiedAt has the times.
	copied   []*cluster.Member
	copiedAt []time.Time
	// hasBegun is set just before the first snapshot.
	hasBegun atomic.Bool
	// isJoinLost is true once the operator has given up the joiner, as its message advises.
	isJoinLost bool
}

// setUp starts a copy of the prepared cluster, whose slots then move slowly enough for snapshots to fall in between.
func (t *snapshotTrial) setUp(prepared string) (err error) {
	if t.founders, err = t.copyPrepared(prepared); err != nil {
		return err
	}
	location, keyFile := filepath.Join(t.dir, "backups"), filepath.Join(t.dir, "backup.key")
	t.command("backup", "init", location, "--key-file", keyFile)
	for _, m := range t.founders {
		m.Args = append(m.Args, "--backup-to", location, "--backup-key-file", keyFile)
	}
	t.start(t.founders...)
	t.awaitLeader(t.founders...)
	t.command("settings", "set", "transfer_rate", "64KiB")
	t.command("settings", "set", "transfer_concurrency", "1")
	return nil
}

// command runs ringctl at the first member, until that succeeds.
func (t *snapshotTrial) command(args ...string) {
	t.do(fmt.Sprint("ringctl ", args), func(ctx context.Context) error {
		return t.retry(answeredWithin, func(context.Context) error { // a backup may take longer than one attempt
			return t.runRingctl(ctx, args...)
		})
	})
}

func (t *snapshotTrial) runRingctl(ctx context.Context, args ...string) error {
	out, err := t.cluster.CtlAt(t.founders[0].Addr()).Command(ctx, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// takeSnapshots copies each member at a random time, during writes, a backup, a new bucket type and a join.
func (t *snapshotTrial) takeSnapshots() {
	defer t.writeInBackground()()
	t.write(t.founders...)
	steps := t.schedule()
	began := time.Now()
	for _, s := range steps {
		if t.err == nil {
			time.Sleep(s.at - time.Since(began))
			s.run()
		}
	}
}

// timedStep is a step with its earliest time, which counts from the first step.
type timedStep struct {
	at  time.Duration
	run func()
}

func (t *snapshotTrial) schedule() []timedStep {
	span := t.spec.snapshots.span
	after := func(from time.Duration) time.Duration { return from + time.Duration(t.rng.Int64N(int64(span-from)+1)) }
	order := t.rng.Perm(members)
	copyFounder := func(i int) func() { return func() { t.snapshot(t.founders[order[i]]) } }
	steps := []timedStep{{0, t.askForBackup}}
	var joinAt time.Duration
	if t.spec.snapshots.join == earlyJoin {
		steps = append(steps, timedStep{0, t.startJoiner}, timedStep{0, t.commitJoin}, timedStep{0, copyFounder(0)})
	} else {
		joinAt = after(0)
		steps = append(steps, timedStep{0, copyFounder(0)}, timedStep{joinAt, t.startJoiner}, timedStep{after(joinAt), t.commitJoin})
	}
	steps = append(steps,
		timedStep{after(0), copyFounder(1)},
		timedStep{after(joinAt), func() { t.snapshot(t.joiner) }},
		timedStep{after(0), t.askForBackup},
		timedStep{after(0), t.useLateType},
		timedStep{span, copyFounder(2)})
	slices.SortStableFunc(steps, func(a, b timedStep) int { return cmp.Compare(a.at, b.at) })
	return steps
}

// writeInBackground creates keys until stop is called. That adds those to the ledger which were
// acknowledged before the first snapshot.
func (t *snapshotTrial) writeInBackground() (stop func()) {
	ctx, cancel := context.WithCancel(t.ctx)
	var promised []*entry
	written := ledger{Serial: backgroundSerial}
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			_ = written.create(ctx, t.founders[i%members], keyTypes[i/members%len(keyTypes)], smallBytes) // a paused member may fail it
			if !t.hasBegun.Load() {
				promised = written.Keys
			}
			time.Sleep(writeEvery)
		}
	})
	return func() {
		cancel()
		writer.Wait()
		t.ledger.Keys = append(t.ledger.Keys, promised...)
		t.ledger.Unjudged += written.Unjudged + len(written.Keys) - len(promised)
	}
}

func (t *snapshotTrial) snapshotDir(m *cluster.Member) string {
	return filepath.Join(t.dir, "snapshots", m.Name)
}

func (t *snapshotTrial) snapshot(m *cluster.Member) {
	t.hasBegun.Store(true)
	t.copied = append(t.copied, m)
	t.copiedAt = append(t.copiedAt, time.Now())
	t.do("taking a snapshot of "+m.Name, func(context.Context) error { return m.Snapshot(t.snapshotDir(m)) })
}

func (t *snapshotTrial) startJoiner() {
	t.do("starting a fourth member", func(ctx context.Context) (err error) {
		t.joiner, err = t.cluster.Add(ctx)
		return err
	})
}

func (t *snapshotTrial) commitJoin() {
	t.do("committing the join", func(ctx context.Context) error {
		return t.cluster.Commit(ctx, t.rng, cluster.Change(t.joiner, ringdv1.MemberChange_JOIN))
	})
}

func (t *snapshotTrial) askForBackup() {
	t.await("asking for a backup", doneWithin, func(ctx context.Context) error {
		_, err := ringdv1.NewBackupsClient(t.founders[0].Conn()).AskForBackup(ctx, &ringdv1.AskForBackupRequest{})
		return err
	})
}

// useLateType creates lateType unless it exists, and writes a key of it, which is not judged.
func (t *snapshotTrial) useLateType() {
	t.await("writing to a new bucket type", doneWithin, func(ctx context.Context) error {
		m := t.founders[0]
		_, err := m.Admin().CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: lateType}})
		if code := status.Code(err); code == codes.AlreadyExists || code == codes.FailedPrecondition {
			err = nil
		}
		unjudged := ledger{Serial: t.ledger.next()}
		return errors.Join(err, unjudged.create(ctx, m, lateType, smallBytes))
	})
}
