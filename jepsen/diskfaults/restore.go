package diskfaults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/testing/process"
)

// run takes the trial from the prepared cluster to its result. After the restore, it does only what
// the manual tells an operator to do.
func (t *snapshotTrial) run(prepared string) result {
	t.do("setting up", func(context.Context) error { return t.setUp(prepared) })
	if t.err == nil {
		t.takeSnapshots()
	}
	t.do("restoring the snapshots", t.restore)
	if t.err != nil {
		return t.judge()
	}
	t.startRestored()
	t.beforeAttempt = t.checkExits
	t.awaitStarts()
	t.command("settings", "set", "transfer_rate", "64MiB")
	t.command("settings", "set", "transfer_concurrency", "8")
	t.useLateType()
	t.serve(t.founders...)
	t.awaitAgreement()
	if t.isJoinLost {
		t.salvageJoiner()
	} else {
		t.commitJoin()
	}
	t.awaitAgreement()
	t.command("backup", "now", "--accept")
	t.read(t.cluster.Members()...)
	return t.judge()
}

// salvageJoiner salvages the directory of the member whose join was lost. That may have strict keys
// that were deleted since, or written after the other owners' snapshots. The manual says that
// salvage then exits with 1. The operator does not bring these keys back, so the last read
// shows whether the cluster itself has every key that it must have.
func (t *snapshotTrial) salvageJoiner() {
	// The message lists all problems, and then all hints. Another problem would stand at the semicolon.
	const onlyStrictKeysAreMissing = "they were lost, or deleted since; to write the strict keys"
	t.do("ringctl salvage", func(ctx context.Context) error {
		return t.retry(answeredWithin, func(context.Context) error {
			err := t.runRingctl(ctx, "salvage", t.joiner.Dir)
			if err != nil && strings.Contains(err.Error(), onlyStrictKeysAreMissing) {
				return nil
			}
			return err
		})
	})
}

func (t *snapshotTrial) restore(context.Context) (err error) {
	for _, m := range t.copied {
		m.Kill()
		err = errors.Join(err, m.Replace(t.snapshotDir(m), ""))
	}
	return err
}

// startRestored starts the members at once, or each when the one before it serves.
func (t *snapshotTrial) startRestored() {
	order := slices.Clone(t.copied)
	if t.spec.kind == newestFirst {
		slices.Reverse(order)
	}
	t.do("starting the restored members", func(ctx context.Context) error {
		errs := make([]error, len(order))
		var starts sync.WaitGroup
		for i, m := range order {
			starts.Go(func() {
				if err := m.Start(ctx); !errors.Is(err, process.ErrEnded) { // checkExits judges an exit
					errs[i] = err
				}
			})
			if t.spec.kind != together {
				starts.Wait()
			}
		}
		starts.Wait()
		return errors.Join(errs...)
	})
}

// awaitStarts waits until the raft log has the starts of all members, and so none knows another history.
func (t *snapshotTrial) awaitStarts() {
	t.await("waiting for all starts to be recorded", doneWithin, func(ctx context.Context) error {
		_, err := findLeader(ctx, t.cluster.Members())
		return err
	})
}

// checkExits fails the trial if a member has exited. Only a member that has joined after the first
// snapshot may do so, and has to say what to do.
func (t *snapshotTrial) checkExits() {
	for _, m := range t.cluster.Members() {
		if m.Running() {
			continue
		}
		t.do(m.Name+" has exited", func(context.Context) error {
			message := m.LastMessage()
			isLateJoiner := m == t.joiner && t.spec.snapshots.join == lateJoin
			if !isLateJoiner || !strings.Contains(message, "ringctl salvage") {
				return errors.New(message)
			}
			m.Gone()
			t.isJoinLost = true
			return nil
		})
	}
}

func (t *snapshotTrial) judge() result {
	r := result{spec: t.spec, outcome: unharmed, took: t.cluster.Since(), dir: t.dir}
	for i, m := range t.copied {
		r.detail += fmt.Sprintf("; %s at %v", m.Name, t.copiedAt[i].Sub(t.copiedAt[0]).Round(100*time.Millisecond))
	}
	logs, err := readLogs(t.dir)
	if strings.Contains(logs, "event=recovery_followed") {
		r.outcome = repaired
		r.detail += "; a new generation"
	}
	if t.isJoinLost {
		r.outcome = refused
		r.detail += "; the join was lost"
	}
	if event := damageEvent.FindString(logs); event != "" {
		r.fail(fmt.Errorf("false alarm: no file was broken, but there is %s", event))
	}
	r.failOn(logs, t.err, err)
	return r
}
