package admin

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
)

// CreateRole implements ringdv1.AccountsServer.
func (s *Accounts) CreateRole(ctx context.Context, r *ringdv1.CreateRoleRequest) (*ringdv1.CreateRoleResponse, error) {
	return &ringdv1.CreateRoleResponse{}, s.apply(ctx, account.Change{CreateRole: &r.Name})
}

// RemoveRole implements ringdv1.AccountsServer.
func (s *Accounts) RemoveRole(ctx context.Context, r *ringdv1.RemoveRoleRequest) (*ringdv1.RemoveRoleResponse, error) {
	return &ringdv1.RemoveRoleResponse{}, s.apply(ctx, account.Change{RemoveRole: &r.Name})
}

// GrantRole implements ringdv1.AccountsServer.
func (s *Accounts) GrantRole(ctx context.Context, r *ringdv1.GrantRoleRequest) (*ringdv1.GrantRoleResponse, error) {
	return &ringdv1.GrantRoleResponse{}, s.apply(ctx, account.Change{
		GrantRole: &account.UserRole{User: r.User, Role: r.Role},
	})
}

// RevokeRole implements ringdv1.AccountsServer.
func (s *Accounts) RevokeRole(ctx context.Context, r *ringdv1.RevokeRoleRequest) (*ringdv1.RevokeRoleResponse, error) {
	return &ringdv1.RevokeRoleResponse{}, s.apply(ctx, account.Change{
		RevokeRole: &account.UserRole{User: r.User, Role: r.Role},
	})
}

// ListRoles implements ringdv1.AccountsServer.
func (s *Accounts) ListRoles(ctx context.Context, _ *ringdv1.ListRolesRequest) (*ringdv1.ListRolesResponse, error) {
	accounts, err := s.latest(ctx)
	if err != nil {
		return nil, err
	}
	out, users := new(ringdv1.ListRolesResponse), usersByRole(accounts)
	for _, name := range accounts.RoleNames() {
		role, _ := accounts.Role(name)
		out.Roles = append(out.Roles, roleTo(name, role, users[name]))
	}
	return out, nil
}

// DescribeRole implements ringdv1.AccountsServer.
func (s *Accounts) DescribeRole(
	ctx context.Context, r *ringdv1.DescribeRoleRequest,
) (*ringdv1.DescribeRoleResponse, error) {
	accounts, err := s.latest(ctx)
	if err != nil {
		return nil, err
	}
	role, err := accounts.Role(r.Name)
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	return &ringdv1.DescribeRoleResponse{Role: roleTo(r.Name, role, usersByRole(accounts)[r.Name])}, nil
}

func usersByRole(accounts account.Set) map[string][]string {
	users := make(map[string][]string)
	for _, name := range accounts.UserNames() {
		for _, role := range accounts.Users[name].Roles {
			users[role] = append(users[role], name)
		}
	}
	return users
}

func roleTo(name string, r account.Role, users []string) *ringdv1.Role {
	return &ringdv1.Role{Name: name, Grants: grantsTo(r.Grants), BuiltIn: account.IsBuiltIn(name), Users: users}
}
