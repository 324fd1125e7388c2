package backups

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringd/ringd/internal/feature/backup/vault"
)

var errNotAccepted = errors.New(`not removing old backups: a stored backup is missing or failed its check; to continue anyway, run "ringctl backup now --accept"`)

// accepts reports whether the operator requested this run with --accept, which acknowledges any
// missing or corrupt backups at the backup location.
func (r *backupRun) accepts() bool { return r.claimed.Accepted == r.claimed.Run }

// hasToken reports whether this backup run was given a random token when it was claimed. If so, the
// cluster state accepts backup names and check results.
func (r *backupRun) hasToken() bool { return r.claimed.Token != "" }

func (r *backupRun) checksLocation() bool { return r.hasToken() && !r.accepts() }

// check compares the backup location with the cluster state, and records missing or corrupt
// backups. It returns an error if the run must not write to that location.
func (r *backupRun) check(ctx context.Context, v *vault.Vault) error {
	if !r.checksLocation() {
		return nil
	}
	last := r.claimed.Last
	err := v.Check(ctx, vault.ExpectedBackups{
		Cluster:    r.config.Node.State().ClusterID,
		LastNumber: last.Number,
		LastName:   last.Name,
		Token:      r.claimed.Token,
	})
	switch {
	case errors.Is(err, vault.ErrMissing):
		r.recordProblem(fmt.Errorf("backup %d was stored in %s, and is missing from %s: it was deleted, or the members don't share the same backup storage",
			last.Number, last.Place, v))
		return nil
	case vault.IsCorruption(err):
		r.recordCorruption(err)
		return nil
	}
	return err
}

func (r *backupRun) recordCorruption(err error) {
	r.recordProblem(fmt.Errorf("a chain of backups can't be restored: %w", err))
}

// recordProblem records err as a problem with the stored backups. All later progress reports of the
// run include it.
func (r *backupRun) recordProblem(err error) {
	if !r.hasToken() {
		return
	}
	problem := r.config.describe(err)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.problem = problem
}

// confirm sends a progress report immediately. It fails if the member has lost its claim on the
// run.
func (r *backupRun) confirm(ctx context.Context) error { return r.config.send(ctx, r.report()) }

// checkMayPrune returns an error unless old backups may be removed. It first records the new backup
// in the cluster state, so that no later run looks for a pruned backup.
func (r *backupRun) checkMayPrune(ctx context.Context) error {
	if err := r.confirm(ctx); err != nil {
		return err
	}
	hadProblem := r.claimed.Problem != "" && !r.accepts()
	if hadProblem || r.report().Problem != "" {
		return errNotAccepted
	}
	return nil
}
