package admin

import (
	"context"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/base/clock"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
)

// keepOldMax bounds how long a replaced password continues working.
const keepOldMax = 30 * 24 * time.Hour

// CreateUser implements ringdv1.AccountsServer.
func (s *Accounts) CreateUser(ctx context.Context, r *ringdv1.CreateUserRequest) (*ringdv1.CreateUserResponse, error) {
	hash, err := s.hash(ctx, r.Password, "")
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	user, err := s.applyToUser(ctx, r.Name, account.Change{
		CreateUser: &account.CreateUser{Name: r.Name, Password: hash, Roles: r.Roles},
	})
	return &ringdv1.CreateUserResponse{User: user}, err
}

// SetPassword implements ringdv1.AccountsServer.
func (s *Accounts) SetPassword(
	ctx context.Context, r *ringdv1.SetPasswordRequest,
) (*ringdv1.SetPasswordResponse, error) {
	accounts, err := s.present()
	if err != nil {
		return nil, err
	}
	change := account.SetPassword{User: r.Name}
	switch keep := r.KeepOld.AsDuration(); {
	case (r.Password == "") != r.NoPassword:
		return nil, grpcfront.StatusOf(replica.Invalid("password",
			"the request sets both or neither of password and no_password: set exactly one"))
	case keep < 0 || keep > keepOldMax:
		return nil, grpcfront.StatusOf(replica.Invalid("keep_old",
			"is %v: use a duration between 0 and %v", keep, keepOldMax))
	case keep > 0:
		change.OldUntil = clock.Wall().Add(keep).UTC()
	}
	change.Password, err = s.hash(ctx, r.Password, accounts.Users[r.Name].Password)
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	user, err := s.applyToUser(ctx, r.Name, account.Change{SetPassword: &change})
	return &ringdv1.SetPasswordResponse{User: user}, err
}

// hash hashes a new password. The last argument is the hash of the password that it replaces. An empty
// password has an empty hash.
func (s *Accounts) hash(ctx context.Context, password string, present account.Hash) (account.Hash, error) {
	if password == "" {
		return "", nil
	}
	if caller, ok := grpcfront.CallerOf(ctx); !ok || !caller.Encrypted() {
		return "", replica.Invalid("password",
			"is only accepted over TLS. This one was sent unencrypted: switch TLS on, and choose another")
	}
	return s.passwords.Hash(ctx, password, present)
}

// applyToUser is like s.apply, but also returns the named user as it is after the change.
func (s *Accounts) applyToUser(ctx context.Context, name string, c account.Change) (*ringdv1.User, error) {
	if err := s.apply(ctx, c); err != nil {
		return nil, err
	}
	accounts, err := s.present()
	return userTo(name, accounts.Users[name]), err
}

// LimitUser implements ringdv1.UserLimitsServer.
func (s *Accounts) LimitUser(ctx context.Context, r *ringdv1.LimitUserRequest) (*ringdv1.LimitUserResponse, error) {
	limit := &account.LimitUser{User: r.Name, WorkRate: r.WorkRate}
	return &ringdv1.LimitUserResponse{}, s.apply(ctx, account.Change{LimitUser: limit})
}

// RemoveUser implements ringdv1.AccountsServer. While the user's certificates can't be revoked, the name must
// stay taken, or a later user of that name would revive them. The call then fails. It still takes away the
// user's access, because the caller may be reacting to a stolen key.
func (s *Accounts) RemoveUser(ctx context.Context, r *ringdv1.RemoveUserRequest) (*ringdv1.RemoveUserResponse, error) {
	clusterState, err := freshState(ctx, s.backend)
	if err != nil {
		return nil, err
	}
	tooOld := clusterState.CheckCanRevoke()
	if tooOld == nil || !clusterState.AccountSet().HasUser(r.Name) {
		return &ringdv1.RemoveUserResponse{}, s.apply(ctx, account.Change{RemoveUser: &r.Name})
	}
	bare := account.Set{Users: map[string]account.User{r.Name: {}}}
	if err := s.apply(ctx, account.Change{Import: &account.Import{From: bare, Overwrite: true}}); err != nil {
		return nil, err
	}
	return nil, grpcfront.StatusOf(replica.Errorf(replica.KindPrecondition,
		"user %q has lost its password, roles and grants, but is not removed, because %v, then remove it again", r.Name, tooOld))
}

// ListUsers implements ringdv1.AccountsServer.
func (s *Accounts) ListUsers(ctx context.Context, _ *ringdv1.ListUsersRequest) (*ringdv1.ListUsersResponse, error) {
	accounts, err := s.latest(ctx)
	if err != nil {
		return nil, err
	}
	out := new(ringdv1.ListUsersResponse)
	for _, name := range accounts.UserNames() {
		out.Users = append(out.Users, userTo(name, accounts.Users[name]))
	}
	return out, nil
}

// DescribeUser implements ringdv1.AccountsServer.
func (s *Accounts) DescribeUser(
	ctx context.Context, r *ringdv1.DescribeUserRequest,
) (*ringdv1.DescribeUserResponse, error) {
	accounts, err := s.latest(ctx)
	if err != nil {
		return nil, err
	}
	u, err := accounts.User(r.Name)
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	return &ringdv1.DescribeUserResponse{User: userTo(r.Name, u), Grants: grantsTo(accounts.GrantsOf(u))}, nil
}

func userTo(name string, u account.User) *ringdv1.User {
	out := &ringdv1.User{
		Name:        request.Text(name),
		Roles:       u.Roles,
		Grants:      grantsTo(u.Grants),
		HasPassword: u.Password != "",
		WorkRate:    u.WorkRate,
	}
	if u.Passwords(clock.Wall()).Old != "" {
		out.OldPasswordUntilUnixMs = u.OldUntil.UnixMilli()
	}
	return out
}
