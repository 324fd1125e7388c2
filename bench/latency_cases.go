package main

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/ringd/ringd/internal/load"
)

// latencyCase is what happens beside the requests. They are measured while run runs.
type latencyCase struct {
	// prepare may be nil.
	prepare, run func(*latencyTrial, context.Context) error
}

var latencyCases = map[string]latencyCase{
	"healthy":     {nil, (*latencyTrial).wait},
	"pauses":      {(*latencyTrial).useRingctl, (*latencyTrial).pauseMembers},
	"compactions": {(*latencyTrial).writeMore, (*latencyTrial).wait},
	"rebuild":     {(*latencyTrial).stageReplace, (*latencyTrial).commit},
	"backup":      {(*latencyTrial).enableBackups, (*latencyTrial).backUp},
	"join":        {(*latencyTrial).stageJoin, (*latencyTrial).commit},
	"leave":       {(*latencyTrial).joinAndStageLeave, (*latencyTrial).commit},
	"saturation":  {(*latencyTrial).saturate, (*latencyTrial).wait},
}

func (t *latencyTrial) wait(ctx context.Context) error {
	pause(ctx, t.length)
	return nil
}

// useRingctl is for a case that depends on the client library, of which this program has only the latest.
func (t *latencyTrial) useRingctl(context.Context) error {
	t.usesRingctl = true
	return nil
}

// pauseMembers gives each member an equal time in which it pauses again and again.
func (t *latencyTrial) pauseMembers(ctx context.Context) error {
	const stopped, period = 100 * time.Millisecond, 500 * time.Millisecond
	pause(ctx, ringctlWarmUp)
	for _, m := range t.ringd.Members {
		for range max(1, int(t.length/period)/len(t.ringd.Members)) {
			if err := m.Signal(syscall.SIGSTOP); err != nil {
				return err
			}
			pause(ctx, stopped)
			if err := m.Signal(syscall.SIGCONT); err != nil {
				return err
			}
			pause(ctx, period-stopped)
		}
	}
	return nil
}

// writeMore makes the requests fill several memtables, with values that are too small for blob files.
func (t *latencyTrial) writeMore(context.Context) error {
	t.requests.Mix = load.Mix{load.Get: 1, load.Put: 3}
	t.keys.valueBytes = 4000
	t.length *= 4
	return nil
}

func (t *latencyTrial) saturate(context.Context) error {
	t.requests.Mix = load.Mix{load.Put: 1}
	t.requests.Rate = 0
	return nil
}

func (t *latencyTrial) joinAndStageLeave(ctx context.Context) error {
	if err := t.stageJoin(ctx); err != nil {
		return err
	}
	if err := t.commit(ctx); err != nil {
		return err
	}
	pause(ctx, cleanupBeginsWithin)
	return t.stageLeave(ctx)
}

func (t *latencyTrial) enableBackups(ctx context.Context) (err error) {
	parent, err := filepath.Abs(cmp.Or(t.config.storeDir, t.dir))
	if err != nil {
		return err
	}
	t.backups, err = os.MkdirTemp(parent, "backups-")
	if err != nil {
		return err
	}
	keyFile := filepath.Join(t.dir, "key")
	if err := t.ringd.Ringctl(ctx, 0, "backup", "init", t.backups, "--key-file", keyFile); err != nil {
		return err
	}
	if err := changeSettings(ctx, t.ringd, map[string]string{"backup_every": "0"}); err != nil {
		return err
	}
	if err := t.ringd.RestartWith(ctx, "--backup-to", t.backups, "--backup-key-file", keyFile); err != nil {
		return err
	}
	return t.warmUp(ctx)
}

func (t *latencyTrial) backUp(ctx context.Context) error {
	return t.ringd.Ringctl(ctx, 0, "backup", "now")
}
