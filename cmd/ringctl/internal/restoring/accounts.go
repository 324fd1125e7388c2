package restoring

import (
	"context"
	"fmt"
	"strings"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// hasAccounts reports whether the restore includes users and roles. In the cluster that was backed up,
// a missing user was removed on purpose.
func (r *restorer) hasAccounts() bool {
	return r.offersAccounts() && (r.AllUsers || r.isOtherCluster())
}

func (r *restorer) offersAccounts() bool {
	return r.isWhole() && !r.SkipUsers && len(r.backup.Accounts) > 0
}

// restoreAccounts adds the users and roles of the backup.
func (r *restorer) restoreAccounts(ctx context.Context) error {
	if !r.hasAccounts() {
		if r.offersAccounts() {
			r.notef("users and roles stay as they are: --users restores them, even those that were removed")
		}
		return nil
	}
	done, err := r.Cluster.Client.Accounts().ImportAccounts(ctx, &ringdv1.ImportAccountsRequest{
		Accounts:    r.backup.Accounts,
		Overwrite:   r.Overwrite && r.AllUsers,
		SkipRemoved: !r.AllUsers,
	})
	if err != nil {
		return fmt.Errorf("the data is restored, but not the users (--skip-users leaves them out): %w", err)
	}
	r.notef("%d users and %d roles restored; %d users and %d roles exist already and stay as they are",
		done.Users, done.Roles, len(done.UsersKept), len(done.RolesKept))
	if len(done.UsersRemoved) > 0 {
		r.notef("these users were removed from this cluster, and only --users restores them: %s",
			strings.Join(done.UsersRemoved, ", "))
	}
	return nil
}

// warnIfOpen warns if data that needed a login is restored into a cluster that needs none.
func (r *restorer) warnIfOpen(ctx context.Context) {
	if !r.backup.AccountsOn {
		return
	}
	// If the request is denied, accounts are on, and no warning is needed.
	present, err := r.Cluster.Client.Accounts().ExportAccounts(ctx, &ringdv1.ExportAccountsRequest{})
	if err == nil && !present.Enabled {
		r.notef(`accounts were on in the backup and are off in this cluster: anybody can read the data until "ringctl accounts enable"`)
	}
}
