package backups

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringd/ringd/internal/backup/vault"
)

var errNotAccepted = errors.New(`a check of the stored backups has failed, so all stay until "ringctl backup now --accept"`)

// accepts reports whether the operator has told this run to take the place as it is.
func (r *run) accepts() bool { return r.claimed.Accepted == r.claimed.Run }

// hasToken reports whether all members can read what a check finds, and the name of a backup.
func (r *run) hasToken() bool { return r.claimed.Token != "" }

func (r *run) checksPlace() bool { return r.hasToken() && !r.accepts() }

// check compares the place with the agreed state, and notes what is wrong. It returns an error if the run must not write there.
func (r *run) check(ctx context.Context, v *vault.Vault) error {
	if !r.checksPlace() {
		return nil
	}
	last := r.claimed.Last
	err := v.Check(ctx, vault.Expected{Cluster: r.config.Node.State().ClusterID, LastNumber: last.Number, LastName: last.Name, Token: r.claimed.Token})
	switch {
	case errors.Is(err, vault.ErrMissing):
		r.noteProblem(fmt.Errorf("backup %d was stored in %s, and is missing from %s: it was deleted, or the members see different places", last.Number, last.Place, v))
		return nil
	case vault.IsDamage(err):
		r.noteDamage(err)
		return nil
	case errors.Is(err, vault.ErrForeign):
		r.noteProblem(err)
	}
	return err
}

func (r *run) noteDamage(err error) {
	r.noteProblem(fmt.Errorf("a chain of backups can't be restored: %w", err))
}

// noteProblem puts a problem into the run's further reports.
func (r *run) noteProblem(err error) {
	if !r.hasToken() {
		return
	}
	problem := r.config.describe(err)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.problem = problem
}

// confirm sends a report at once. It fails unless the member still holds the claim.
func (r *run) confirm(ctx context.Context) error { return r.config.send(ctx, r.report()) }

// checkMayPrune returns an error unless old backups may be removed. It first records the new backup in the agreed state, so that
// no later run looks for one that was pruned.
func (r *run) checkMayPrune(ctx context.Context) error {
	if err := r.confirm(ctx); err != nil {
		return err
	}
	hadProblem := r.claimed.Problem != "" && !r.accepts()
	if hadProblem || r.report().Problem != "" {
		return errNotAccepted
	}
	return nil
}
