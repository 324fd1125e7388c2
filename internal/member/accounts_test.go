package member

import (
	"os"
	"testing"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// startIsRefused checks that a member does not start, and says why.
func startIsRefused(t *testing.T, c Config, words string) {
	t.Helper()
	m, err := Start(t.Context(), c)
	if err == nil {
		stop(t, m)
	}
	says(t, err, words)
}

// A cluster without TLS gets accounts step by step. Each step that comes too early is refused.
func TestSwitchAccountsOn(t *testing.T) {
	t.Parallel()
	ctx, ca := t.Context(), proctest.NewCA(t)
	config := configOf(t, "a")
	m := startConfig(t, config)
	accounts := ringdv1.NewAccountsClient(connectWith(t, m, ""))
	enable := func() error { return errOf(accounts.EnableAccounts(ctx, &ringdv1.EnableAccountsRequest{})) }
	must(t, errOf(accounts.DisableAccounts(ctx, &ringdv1.DisableAccountsRequest{})))
	equal(t, "accounts in the state", m.State().Accounts, nil)
	says(t, enable(), "without an administrator")
	says(t, errOf(accounts.CreateUser(ctx, &ringdv1.CreateUserRequest{Name: "root", Password: adminPassword})), "only accepted over TLS")
	must(t, errOf(accounts.CreateUser(ctx, &ringdv1.CreateUserRequest{Name: "root", Roles: []string{"admin"}})))
	says(t, enable(), "restart a with --tls-dir")

	stop(t, m)
	config.TLS.Dir = ca.MemberDir("a")
	m = startConfig(t, config)
	accounts = ringdv1.NewAccountsClient(connectWith(t, m, ca.ClientDir("root")))
	stranger := ringdv1.NewAdminClient(connectWith(t, m, ca.ClientDir("stranger")))
	must(t, errOf(stranger.Status(withPassword(t, "not", "checked yet"), &ringdv1.StatusRequest{})))
	must(t, enable())
	refusedWith(t, errOf(stranger.Status(ctx, &ringdv1.StatusRequest{})), codes.Unauthenticated, "no such user")
	says(t, errOf(accounts.RemoveUser(ctx, &ringdv1.RemoveUserRequest{Name: "root"})), "without an administrator")

	stop(t, m)
	config.TLSTransition = true
	startIsRefused(t, config, "would accept connections without TLS")
}

// A member that other hosts can reach runs only with accounts, or with --insecure.
func TestExposedMemberNeedsAccounts(t *testing.T) {
	t.Parallel()
	ca := proctest.NewCA(t)
	config := securedConfig(t, ca, "a")
	config.HTTP = "0.0.0.0:0"
	noAdmin := config
	noAdmin.AdminPasswordFile = ""
	startIsRefused(t, noAdmin, "--admin-password-file")

	m := startConfig(t, config)
	disable := func() error {
		return errOf(ringdv1.NewAccountsClient(connectWith(t, m, ca.ClientDir("admin"))).DisableAccounts(t.Context(), &ringdv1.DisableAccountsRequest{}))
	}
	says(t, disable(), "restart a with --insecure")
	stop(t, m)
	must(t, os.Remove(config.AdminPasswordFile))
	config.Insecure = true
	m = startConfig(t, config)
	must(t, disable())

	joiner := securedConfig(t, ca, "b", m.Endpoints().GRPC)
	joiner.HTTP = config.HTTP
	startIsRefused(t, joiner, "other hosts can reach member b, and accounts are off")
	equal(t, "members", len(m.State().Members), 1)
	stop(t, m)
	startIsRefused(t, noAdmin, "other hosts can reach member a, and accounts are off")
}

// A gateway asks for the cluster state only once a second. Still, it has a change as soon as the change is acknowledged.
func TestAccountsReachAGatewayAtOnce(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	config := securedConfig(t, s.ca, "gateway", s.Endpoints().GRPC)
	config.Role = state.RoleGateway
	gateway := startConfig(t, config)
	for _, user := range []string{"app1", "app2", "app3"} {
		conn := connectWith(t, gateway, s.dirOf(t, user))
		refusedWith(t, whoAmI(t.Context(), conn), codes.Unauthenticated, "no such user")
		s.newUser(t, user, oneBucket("b"), toRead)
		must(t, whoAmI(t.Context(), conn))
		wait.Until(t, "the gateway reads", func() bool {
			return errOf(ringdv1.NewKVClient(conn).Get(t.Context(), &ringdv1.GetRequest{Key: keyInBucket("b")})) == nil
		})
		must(t, errOf(s.accounts.RemoveUser(t.Context(), &ringdv1.RemoveUserRequest{Name: user})))
		refusedWith(t, whoAmI(t.Context(), conn), codes.Unauthenticated, "no such user")
	}
}
