package cli

import (
	"context"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

// CheckNoStaleGrants returns an error if grants on a deleted bucket type would open a new type of that name.
// Members of 0.9 check that themselves, but during an upgrade a member of 0.8 may get the request.
func CheckNoStaleGrants(ctx context.Context, c *client.Client, name string) error {
	upgrade, err := AskUpgrade(ctx, c)
	why := upgrade.WhyNoRevocation()
	if err != nil || why == "" || name == redisrecord.Type { // only Redis' type can get grants before it exists
		return err
	}
	types, err := c.Admin().ListBucketTypes(ctx, &ringdv1.ListBucketTypesRequest{})
	if err != nil || slices.ContainsFunc(types.GetBucketTypes(), func(t *ringdv1.BucketType) bool { return t.GetName() == name }) {
		return err
	}
	grants, err := allGrants(ctx, ringdv1.NewAccountsClient(c.Conn()))
	if err != nil || !slices.ContainsFunc(grants, func(g *ringdv1.Grant) bool { return g.GetRange().GetBucketType() == name }) {
		return err
	}
	return exit.New(exit.Precondition, `revoke them ("ringctl user list" and "ringctl role list" show them), or first finish the upgrade`,
		"grants on the deleted bucket type %s would open the new one, because %s", printing.Name(name), why)
}

// allGrants returns the grants of all users and roles.
func allGrants(ctx context.Context, accounts ringdv1.AccountsClient) (grants []*ringdv1.Grant, _ error) {
	users, err := accounts.ListUsers(ctx, &ringdv1.ListUsersRequest{})
	if err != nil {
		return nil, err
	}
	for _, u := range users.GetUsers() {
		grants = append(grants, u.GetGrants()...)
	}
	roles, err := accounts.ListRoles(ctx, &ringdv1.ListRolesRequest{})
	for _, r := range roles.GetRoles() {
		grants = append(grants, r.GetGrants()...)
	}
	return grants, err
}
