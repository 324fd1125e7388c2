package admin

import (
	"context"
	"maps"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/password"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/replica"
)

// Accounts serves ringd.v1.Accounts and ringd.v1.UserLimits.
type Accounts struct {
	ringdv1.UnimplementedAccountsServer
	ringdv1.UnimplementedUserLimitsServer
	backend   Backend
	changes   changeSerializer
	passwords *password.Checker
	spread    func()
}

// NewAccounts returns the Accounts service for the member b. After each change it calls spread(),
// which must block until all reachable members have received b's cluster state.
func NewAccounts(b Backend, passwords *password.Checker, spread func()) *Accounts {
	return &Accounts{backend: b, changes: newChangeSerializer(b), passwords: passwords, spread: spread}
}

// present returns the accounts in this member's copy of the cluster state. Its error is a gRPC
// status.
func (s *Accounts) present() (account.Set, error) {
	clusterState, err := stateOf(s.backend)
	if err != nil {
		return account.Set{}, grpcfront.StatusOf(err)
	}
	return clusterState.AccountSet(), nil
}

// latest returns the accounts in the raft leader's cluster state, or in this member's copy if the
// leader does not answer in time.
func (s *Accounts) latest(ctx context.Context) (account.Set, error) {
	clusterState, _, err := latestState(ctx, s.backend)
	if err != nil {
		return account.Set{}, err
	}
	return clusterState.AccountSet(), nil
}

// apply commits a change of accounts through raft. It returns a gRPC status.
func (s *Accounts) apply(ctx context.Context, c account.Change) error {
	if _, err := s.present(); err != nil {
		return err
	}
	err := s.changes.change(ctx, func(clusterState *state.State) (state.Command, error) {
		// Try the command locally first, to keep an invalid one out of the raft log. A member of an
		// earlier release exits on any log entry that it can't decode, even one that the others
		// reject.
		command := state.Command{ChangeAccounts: &c}
		next, err := clusterState.Apply(command)
		if err != nil {
			return state.Command{}, err
		}
		if clusterState.Accounts == nil && len(next.Accounts.Users)+len(next.Accounts.Roles) == 0 {
			// There are still no users or roles. Skip the command, so that the cluster state stays
			// readable by releases that predate accounts.
			return state.Command{}, nil
		}
		if caller, ok := grpcfront.CallerOf(ctx); ok && c.Grant != nil && clusterState.AccountSet().Enabled {
			who, _ := caller.Identity(clusterState.AccountSet())
			err = next.Accounts.CheckShare(*clusterState.Accounts, who.User)
		}
		return command, err
	})
	if err == nil {
		s.spread()
	}
	return grpcfront.StatusOf(err)
}

// WhoAmI implements ringdv1.AccountsServer.
func (s *Accounts) WhoAmI(ctx context.Context, _ *ringdv1.WhoAmIRequest) (*ringdv1.WhoAmIResponse, error) {
	accounts, err := s.present()
	caller, ok := grpcfront.CallerOf(ctx)
	if err != nil || !ok || !accounts.Enabled {
		return &ringdv1.WhoAmIResponse{}, err
	}
	who, ok := caller.Identity(accounts)
	if !ok {
		return nil, grpcfront.StatusOf(replica.Errorf(replica.KindUnavailable,
			"the accounts changed during the call: try again"))
	}
	return &ringdv1.WhoAmIResponse{
		Enabled: true,
		User:    userTo(who.Name, who.User),
		Method:  string(who.Method),
		Grants:  grantsTo(accounts.GrantsOf(who.User)),
	}, nil
}

// EnableAccounts implements ringdv1.AccountsServer.
func (s *Accounts) EnableAccounts(
	ctx context.Context, _ *ringdv1.EnableAccountsRequest,
) (*ringdv1.EnableAccountsResponse, error) {
	return &ringdv1.EnableAccountsResponse{}, s.apply(ctx, account.Change{Enable: new(true)})
}

// DisableAccounts implements ringdv1.AccountsServer.
func (s *Accounts) DisableAccounts(
	ctx context.Context, _ *ringdv1.DisableAccountsRequest,
) (*ringdv1.DisableAccountsResponse, error) {
	return &ringdv1.DisableAccountsResponse{}, s.apply(ctx, account.Change{Enable: new(false)})
}

// ExportAccounts implements ringdv1.AccountsServer.
func (s *Accounts) ExportAccounts(
	ctx context.Context, _ *ringdv1.ExportAccountsRequest,
) (*ringdv1.ExportAccountsResponse, error) {
	clusterState, _, err := latestState(ctx, s.backend)
	if err != nil {
		return nil, err
	}
	accounts := clusterState.AccountsToExport()
	out := &ringdv1.ExportAccountsResponse{
		Enabled: accounts.Enabled,
		Users:   uint32(len(accounts.Users)),
		Roles:   uint32(len(accounts.Roles)),
	}
	out.Accounts, err = accounts.Export()
	return out, grpcfront.StatusOf(err)
}

// ImportAccounts implements ringdv1.AccountsServer.
func (s *Accounts) ImportAccounts(
	ctx context.Context, r *ringdv1.ImportAccountsRequest,
) (*ringdv1.ImportAccountsResponse, error) {
	clusterState, err := freshState(ctx, s.backend)
	if err != nil {
		return nil, err
	}
	before := clusterState.AccountSet()
	from, err := account.ReadExport(r.Accounts)
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	out := new(ringdv1.ImportAccountsResponse)
	for _, name := range from.UserNames() {
		if r.SkipRemoved && before.WasRemoved(name) {
			out.UsersRemoved = append(out.UsersRemoved, name)
			delete(from.Users, name)
		}
	}
	if !r.Overwrite {
		out.UsersKept = namesInBoth(before.Users, from.Users)
		out.RolesKept = namesInBoth(before.Roles, from.Roles)
	} else if caller, ok := grpcfront.CallerOf(ctx); ok && before.Enabled {
		// Keep the caller's own user: importing an old password or fewer roles could lock the caller out.
		who, _ := caller.Identity(before)
		if _, ok := from.Users[who.Name]; ok {
			out.UsersKept = []string{who.Name}
		}
	}
	out.Users = uint32(len(from.Users) - len(out.UsersKept))
	out.Roles = uint32(len(from.Roles) - len(out.RolesKept))
	for _, name := range out.UsersKept {
		delete(from.Users, name)
	}
	return out, s.apply(ctx, account.Change{Import: &account.Import{From: from, Overwrite: r.Overwrite}})
}

func namesInBoth[T any](a, b map[string]T) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(a)), func(name string) bool {
		_, ok := b[name]
		return !ok
	})
}
