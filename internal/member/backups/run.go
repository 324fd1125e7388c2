package backups

import (
	"context"
	"errors"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/backup/backingup"
	"github.com/ringd/ringd/internal/backup/backupfile"
	"github.com/ringd/ringd/internal/backup/vault"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/bulk/patience"
	"github.com/ringd/ringd/internal/bulk/records"
)

const (
	// burstBytes is how much a run may read at once, beyond transfer_rate.
	burstBytes = 256 << 10
	// After each step, a run rests as long as the step took, and at most restMax. So it leaves time to clients also where the
	// processors can't reach transfer_rate, and it slows down when the members are busy.
	restMax = 250 * time.Millisecond
)

// run is one attempt of this member at a backup.
type run struct {
	config  Config
	claimed state.Backups // as of the claim
	limiter *rate.Limiter
	cancel  context.CancelFunc
	// returned is closed when the run's goroutine has ended, with err.
	returned chan struct{}
	err      error
	// final is the report with which the member gives up its claim.
	final state.ReportBackup

	mu struct {
		sync.Mutex
		progressed time.Time
		made       state.Backup
		problem    string
	}
}

// start begins the run that the member has just claimed.
func (s *Service) start(ctx context.Context, c *client.Client, claimed state.Backups) *run {
	r := &run{config: s.config, claimed: claimed, limiter: rate.NewLimiter(0, burstBytes), returned: make(chan struct{})}
	r.progress()
	ctx, r.cancel = context.WithCancel(ctx)
	go func() {
		defer close(r.returned)
		r.err = r.backUp(ctx, c)
	}()
	return r
}

// backUp checks the place, makes a backup, and then removes old ones. It opens the vault anew, so that changed keys and credentials count.
func (r *run) backUp(ctx context.Context, c *client.Client) error {
	place := r.config.Vault
	place.RetryFor = patience.DefaultRetryFor
	v, err := vault.Open(place)
	if err != nil {
		return err
	}
	defer v.Close()
	if err := r.check(ctx, v); err != nil {
		return err
	}
	// With one worker, nothing is read while the run rests.
	source := records.Cluster{Client: c, Patience: patience.Patience{RetryFor: patience.DefaultRetryFor}, Workers: 1}
	m, err := v.Make(ctx, vault.Job{
		Cluster: source, Now: clock.Wall, Pace: r.pace,
		Token: r.claimed.Token, NumberAbove: r.claimed.Last.Number, Confirm: r.confirm, FoundDamage: r.noteDamage,
		Full: r.accepts(), FullEvery: r.settings().BackupFullEvery, ResumeWithin: resumeWithin(r.claimed, clock.Wall()),
		Header: func(ctx context.Context) (h backupfile.Header, _ error) {
			err := source.Retry(ctx, func(ctx context.Context) (err error) {
				h, err = backingup.NewHeader(ctx, c)
				return err
			})
			if err == nil && !backingup.LeaveOut(&h, r.config.Skipped) {
				err = errors.New("--backup-skip-bucket-type leaves no bucket type to back up")
			}
			return h, err
		},
		Note: func(note string) { event.BackupAdjusted.Report(r.config.Logger, "how", note) },
	})
	if err != nil {
		return err
	}
	made := backupOf(m, r.claimed, clock.Wall())
	if r.hasToken() {
		made.Name = m.Name
		made.Place = shorten(v.String())
	}
	r.mu.Lock()
	r.mu.made, r.mu.progressed = made, clock.Now()
	r.mu.Unlock()
	event.BackupMade.Report(r.config.Logger, "to", v.String(), "number", made.Number, "kind", made.Kind, "bytes", made.Bytes, "took", made.Ended.Sub(made.Started).Round(time.Millisecond))

	if err := r.checkMayPrune(ctx); err != nil {
		return err
	}
	removed, err := v.Prune(ctx, m, r.settings().BackupKeep)
	if removed > 0 {
		event.BackupsRemoved.Report(r.config.Logger, "from", v.String(), "backups", removed)
	}
	return err
}

// backupOf returns the agreed state's record of a new backup. A manifest's times may be by the store's clock. They are cut
// to the time in which members have worked on the backup, so that a wrong clock at the store does not outdate it.
func backupOf(m *vault.Manifest, claimed state.Backups, now time.Time) state.Backup {
	cut := func(t time.Time) time.Time {
		if t.Before(claimed.Begun) {
			t = claimed.Begun
		}
		if t.After(now) {
			t = now
		}
		return t.UTC()
	}
	return state.Backup{Run: claimed.Run, Number: m.Number(), Kind: m.Kind(), Started: cut(m.Started), Ended: cut(m.Ended), Bytes: m.Size()}
}

func (r *run) settings() state.Settings { return r.config.Node.State().Settings }

// pace implements vault.Pace: it rests, and holds the run to transfer_rate.
func (r *run) pace(ctx context.Context, bytes int) error {
	if !clock.Sleep(ctx, min(r.stalledFor(), restMax)) {
		return ctx.Err()
	}
	for r.progress(); bytes > 0; bytes -= burstBytes {
		r.limiter.SetLimit(rate.Limit(r.settings().TransferRate))
		if err := r.limiter.WaitN(ctx, min(bytes, burstBytes)); err != nil {
			return err
		}
		r.progress()
	}
	return nil
}

func (r *run) progress() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.progressed = clock.Now()
}

func (r *run) stalledFor() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Since(r.mu.progressed)
}

func (r *run) report() state.ReportBackup {
	r.mu.Lock()
	defer r.mu.Unlock()
	return state.ReportBackup{ID: r.config.Self, Run: r.claimed.Run, Made: r.mu.made, Problem: r.mu.problem}
}

func (r *run) hasReturned() bool {
	select {
	case <-r.returned:
		return true
	default:
		return false
	}
}
