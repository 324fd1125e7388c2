package rights_test

import (
	"os"
	"testing"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// A cluster without TLS gets accounts step by step. Each step that comes too early is refused.
func TestSwitchAccountsOn(t *testing.T) {
	t.Parallel()
	ctx, ca := t.Context(), proctest.NewCA(t)
	config := membertest.ConfigOf(t, "a")
	m := membertest.StartConfig(t, config)
	accounts := ringdv1.NewAccountsClient(membertest.Dial(t, m, ""))
	enable := func() error { return expect.ErrOf(accounts.EnableAccounts(ctx, &ringdv1.EnableAccountsRequest{})) }
	expect.NoError(t, expect.ErrOf(accounts.DisableAccounts(ctx, &ringdv1.DisableAccountsRequest{})))
	expect.Equal(t, "accounts in the state", m.State().Accounts, nil)
	expect.Says(t, enable(), "without an administrator")
	expect.Says(t, expect.ErrOf(accounts.CreateUser(ctx, &ringdv1.CreateUserRequest{Name: "root", Password: membertest.AdminPassword})), "only accepted over TLS")
	expect.NoError(t, expect.ErrOf(accounts.CreateUser(ctx, &ringdv1.CreateUserRequest{Name: "root", Roles: []string{"admin"}})))
	expect.Says(t, enable(), "restart a with --tls-dir")

	membertest.Stop(t, m)
	config.TLS.Dir = ca.MemberDir("a")
	m = membertest.StartConfig(t, config)
	accounts = ringdv1.NewAccountsClient(membertest.Dial(t, m, ca.ClientDir("root")))
	stranger := ringdv1.NewAdminClient(membertest.Dial(t, m, ca.ClientDir("stranger")))
	expect.NoError(t, expect.ErrOf(stranger.Status(membertest.WithPassword(t, "not", "checked yet"), &ringdv1.StatusRequest{})))
	expect.NoError(t, enable())
	expect.RefusedWith(t, expect.ErrOf(stranger.Status(ctx, &ringdv1.StatusRequest{})), codes.Unauthenticated, "no such user")
	expect.Says(t, expect.ErrOf(accounts.RemoveUser(ctx, &ringdv1.RemoveUserRequest{Name: "root"})), "without an administrator")

	membertest.Stop(t, m)
	config.TLSTransition = true
	membertest.StartIsRefused(t, config, "would accept connections without TLS")
}

// A member that other hosts can reach runs only with accounts, or with --insecure.
func TestExposedMemberNeedsAccounts(t *testing.T) {
	t.Parallel()
	ca := proctest.NewCA(t)
	config := membertest.SecuredConfig(t, ca, "a")
	config.HTTP = "0.0.0.0:0"
	noAdmin := config
	noAdmin.AdminPasswordFile = ""
	membertest.StartIsRefused(t, noAdmin, "--admin-password-file")

	m := membertest.StartConfig(t, config)
	disable := func() error {
		return expect.ErrOf(ringdv1.NewAccountsClient(membertest.Dial(t, m, ca.ClientDir("admin"))).DisableAccounts(t.Context(), &ringdv1.DisableAccountsRequest{}))
	}
	expect.Says(t, disable(), "restart a with --insecure")
	membertest.Stop(t, m)
	expect.NoError(t, os.Remove(config.AdminPasswordFile))
	config.Insecure = true
	m = membertest.StartConfig(t, config)
	expect.NoError(t, disable())

	joiner := membertest.SecuredConfig(t, ca, "b", m.Endpoints().GRPC)
	joiner.HTTP = config.HTTP
	membertest.StartIsRefused(t, joiner, "other hosts can reach member b, and accounts are off")
	expect.Equal(t, "members", len(m.State().Members), 1)
	membertest.Stop(t, m)
	membertest.StartIsRefused(t, noAdmin, "other hosts can reach member a, and accounts are off")
}

// A gateway asks for the cluster state only once a second. Still, it has a change as soon as the change is acknowledged.
func TestAccountsReachAGatewayAtOnce(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	config := membertest.SecuredConfig(t, s.CA, "gateway", s.Endpoints().GRPC)
	config.Role = state.RoleGateway
	gateway := membertest.StartConfig(t, config)
	for _, user := range []string{"app1", "app2", "app3"} {
		conn := membertest.Dial(t, gateway, s.DirOf(t, user))
		expect.RefusedWith(t, whoAmI(t.Context(), conn), codes.Unauthenticated, "no such user")
		s.NewUser(t, user, membertest.OneBucket("b"), membertest.ToRead)
		expect.NoError(t, whoAmI(t.Context(), conn))
		wait.Until(t, "the gateway reads", func() bool {
			return expect.ErrOf(ringdv1.NewKVClient(conn).Get(t.Context(), &ringdv1.GetRequest{Key: membertest.KeyInBucket("b")})) == nil
		})
		expect.NoError(t, expect.ErrOf(s.Accounts.RemoveUser(t.Context(), &ringdv1.RemoveUserRequest{Name: user})))
		expect.RefusedWith(t, whoAmI(t.Context(), conn), codes.Unauthenticated, "no such user")
	}
}
