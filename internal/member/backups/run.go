package backups

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/feature/backup/backingup"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/backup/objects"
	"github.com/ringd/ringd/internal/feature/backup/vault"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
)

const (
	// pacedBytes is how many bytes a backup takes from the I/O budget at a time. With smaller amounts,
	// concurrent transfers would starve it.
	pacedBytes = 256 << 10
	// pauseMax limits the pause after each page that a backup reads through the client API. Such reads
	// put load on other members, which the local I/O budget doesn't cover. The backup therefore
	// throttles itself by pausing for as long as the read took.
	pauseMax = 250 * time.Millisecond
)

// backupRun is one attempt by this member to make a backup.
type backupRun struct {
	*watchdog
	config  Config
	claimed state.Backups // the backup state when the run was claimed
	cancel  context.CancelFunc
	// returned is closed when the run's goroutine has set err and exited.
	returned chan struct{}
	err      error
	// final is the last report of this backup run. Sending it releases the member's claim on the run.
	final state.ReportBackup

	mu struct {
		sync.Mutex
		made    state.Backup
		problem string
	}
}

// start begins the backup run that the member has just claimed.
func (s *Service) start(ctx context.Context, c *client.Client, claimed state.Backups) *backupRun {
	r := &backupRun{config: s.config, claimed: claimed, watchdog: newWatchdog(), returned: make(chan struct{})}
	ctx, r.cancel = context.WithCancel(objects.WithProgress(ctx, r.progress))
	go func() {
		defer close(r.returned)
		r.err = r.backUp(ctx, c)
		if errors.Is(r.err, vault.ErrForeign) {
			r.recordProblem(r.err)
		}
	}()
	return r
}

// backUp checks the backup location, makes a backup, and then removes old ones.
func (r *backupRun) backUp(ctx context.Context, c *client.Client) error {
	v, err := r.config.openVault()
	if err != nil {
		return err
	}
	defer v.Close()
	if err := r.check(ctx, v); err != nil {
		return err
	}
	for _, warning := range backingup.AwaitHints(ctx, c, r.config.awaitHintsAt) {
		event.BackupHintsLeft.Report(r.config.Logger, "detail", warning)
	}
	// Use a single worker, so that nothing is read during the pause after each page.
	source := records.BulkClient{Client: c, RetryPolicy: retry.Policy{RetryFor: retry.DefaultRetryFor}, Workers: 1}
	m, err := v.Make(ctx, vault.Job{
		Cluster:      source,
		Scratch:      r.config.Scratch,
		Now:          clock.Wall,
		Pace:         r.config.newPace(r.watchdog),
		Members:      r.findMembers,
		Progress:     func(records.Page, int, int) { clock.Sleep(ctx, min(r.stalledFor(), pauseMax)) },
		Token:        r.claimed.Token,
		NumberAbove:  r.claimed.Last.Number,
		Confirm:      r.confirm,
		FoundDamage:  r.recordCorruption,
		Full:         r.accepts(),
		FullEvery:    r.settings().BackupFullEvery,
		ResumeWithin: resumeWithin(r.claimed, clock.Wall()),
		Header: func(ctx context.Context) (h backupfile.Header, _ error) {
			err := source.Retry(ctx, func(ctx context.Context) (err error) {
				h, err = backingup.NewHeader(ctx, c)
				return err
			})
			if err == nil && !backingup.LeaveOut(&h, r.config.Skipped) {
				err = errors.New("--backup-skip-bucket-type leaves no bucket type to back up")
			}
			h.TypeDeletions = typeDeletions(r.config.Node.State(), h.BucketTypes)
			return h, err
		},
		Note:           r.logAdjustment,
		RefusesForeign: r.checksLocation(),
	})
	if err != nil {
		return err
	}
	made := backupOf(m, r.claimed, clock.Wall())
	if r.hasToken() {
		made.Name = m.Name
		made.Place = shorten(v.String())
	}
	r.progress()
	r.mu.Lock()
	r.mu.made = made
	r.mu.Unlock()
	event.BackupMade.Report(r.config.Logger, "to", v.String(), "number", made.Number, "kind",
		made.Kind, "bytes", made.Bytes, "took", made.Ended.Sub(made.Started).Round(time.Millisecond))

	if err := r.checkMayPrune(ctx); err != nil {
		return err
	}
	removed, err := v.Prune(ctx, m, r.settings().BackupKeep)
	if removed > 0 {
		event.BackupsRemoved.Report(r.config.Logger, "from", v.String(), "backups", removed)
	}
	return err
}

// typeDeletions returns the backupfile.Header.TypeDeletions of the given bucket types.
func typeDeletions(clusterState *state.State, types backupfile.BucketTypes) map[string]uint64 {
	numbers := make(map[string]uint64)
	for _, t := range types {
		if deleted, ok := clusterState.DeletedTypes[t.Name]; ok {
			numbers[t.Name] = deleted.Number
		}
	}
	return numbers
}

// backupOf returns the cluster state's record of a new backup. The manifest's times may come from
// the object store's clock. They are clamped to the period in which members worked on the backup,
// so that a wrong clock can't make the backup look old.
func backupOf(m *vault.Manifest, claimed state.Backups, now time.Time) state.Backup {
	clamp := func(t time.Time) time.Time {
		if t.Before(claimed.Begun) {
			t = claimed.Begun
		}
		if t.After(now) {
			t = now
		}
		return t.UTC()
	}
	return state.Backup{
		Run:     claimed.Run,
		Number:  m.Number(),
		Kind:    m.Kind(),
		Started: clamp(m.Started),
		Ended:   clamp(m.Ended),
		Bytes:   m.Size(),
	}
}

func (r *backupRun) settings() state.Settings { return r.config.Node.State().Settings }

func (r *backupRun) logAdjustment(how string) {
	event.BackupAdjusted.Report(r.config.Logger, "how", how)
}

// openVault opens the backup location. It rereads the keys and credentials, so that changes to them
// take effect.
func (c Config) openVault() (*vault.Vault, error) {
	place := c.Vault
	place.RetryFor = retry.DefaultRetryFor
	place.StoreBytes = c.StoreBytes()
	return vault.Open(place)
}

// newPace returns a function that reports progress to w, and waits for the member's background I/O
// budget.
func (c Config) newPace(w *watchdog) vault.ThrottleFunc {
	var owed atomic.Int64
	return func(ctx context.Context, bytes int) error {
		resume := w.suspend()
		defer resume()
		if owed.Add(int64(bytes)) >= pacedBytes {
			c.Vnodes().AwaitBudget(ctx, int(owed.Swap(0)))
		}
		return ctx.Err()
	}
}

func (r *backupRun) report() state.ReportBackup {
	r.mu.Lock()
	defer r.mu.Unlock()
	return state.ReportBackup{ID: r.config.Self, Run: r.claimed.Run, Made: r.mu.made, Problem: r.mu.problem}
}

func (r *backupRun) hasReturned() bool {
	select {
	case <-r.returned:
		return true
	default:
		return false
	}
}
