package rights_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/emptypb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/audit"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
)

func TestLogins(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	t.Run("failures", s.testFailedLogins)
	t.Run("HTTP", s.testHTTP)
	t.Run("a user replaces its password", s.testOwnPassword)
	t.Run("export and import", s.testExport)
	t.Run("a member's certificate gets back in", s.testLostPassword)
	for _, secret := range []string{membertest.AdminPassword, "secret", "argon2"} {
		expect.Equal(t, "the audit log has "+secret, strings.Contains(s.AuditText(t), secret), false)
	}
}

// logIn logs in with a password on a new connection.
func (s securedMember) logIn(t *testing.T, user, password string) error {
	return expect.ErrOf(ringdv1.NewAccountsClient(s.As(t, "")).WhoAmI(membertest.WithPassword(t, user, password), &ringdv1.WhoAmIRequest{}))
}

func (s securedMember) testFailedLogins(t *testing.T) {
	expect.NoError(t, s.logIn(t, "admin", membertest.AdminPassword))
	for user, reason := range map[string]string{"admin": "the password is wrong", "no\nbody": "there is no such user"} {
		expect.RefusedWith(t, s.logIn(t, user, "wrong secret"), codes.Unauthenticated, "the user name or the password is wrong")
		expect.Equal(t, "the audited reason", s.Audited(t, user, "Accounts.WhoAmI", audit.Unauthenticated).Reason, reason)
	}
	bearer := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer secret")
	expect.RefusedWith(t, expect.ErrOf(s.Accounts.WhoAmI(bearer, &ringdv1.WhoAmIRequest{})), codes.Unauthenticated, "malformed")

	// The member would fail to decode this request, if it read the request before the login.
	malformed, stranger := new(emptypb.Empty), s.As(t, "")
	malformed.ProtoReflect().SetUnknown([]byte{0xff})
	for _, method := range membertest.ServedMethods(t, s.Admin) {
		if method.ParentFile().Package() == "ringd.v1" {
			expect.Equal(t, string(method.FullName())+" without a login", status.Code(expect.ErrOf(membertest.FirstResponse(t, stranger, method, malformed))), codes.Unauthenticated)
		}
	}

	plain := ringdv1.NewAccountsClient(membertest.Dial(t, s.Member, ""))
	expect.RefusedWith(t, expect.ErrOf(plain.WhoAmI(membertest.WithPassword(t, "admin", membertest.AdminPassword), &ringdv1.WhoAmIRequest{})), codes.Unauthenticated, "TLS")
	s.Audited(t, "", "connect", audit.Rejected)
}

func (s securedMember) testHTTP(t *testing.T) {
	s.NewUser(t, "monitor", nil)
	for _, c := range []struct {
		certificate, password string
		metrics, profiles     int
	}{
		{"", "", 401, 401},
		{"", "wrong secret", 401, 401},
		{"monitor", "", 200, 403},
		{"", membertest.AdminPassword, 200, 200},
	} {
		source, err := certs.Open(certs.Files{Dir: s.DirOf(t, c.certificate)}, nil)
		expect.NoError(t, err)
		transport := &http.Transport{TLSClientConfig: source.Current().ClientConfig(""), DisableKeepAlives: true}
		for path, want := range map[string]int{"/healthz": 200, "/readyz": 200, "/metrics": c.metrics, "/debug/pprof/cmdline": c.profiles} {
			request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+s.Endpoints().HTTP+path, nil)
			expect.NoError(t, err)
			if c.password != "" {
				request.SetBasicAuth("admin", c.password)
			}
			response, err := transport.RoundTrip(request)
			expect.NoError(t, err)
			expect.NoError(t, response.Body.Close())
			expect.Equal(t, path+" with "+c.certificate+c.password, response.StatusCode, want)
		}
	}
}

func (s securedMember) testOwnPassword(t *testing.T) {
	own := ringdv1.NewAccountsClient(s.NewUser(t, "app", nil))
	set := func(user, password string, keepOld time.Duration) error {
		return expect.ErrOf(own.SetPassword(t.Context(), &ringdv1.SetPasswordRequest{Name: user, Password: password, KeepOld: durationpb.New(keepOld)}))
	}
	expect.RefusedWith(t, set("admin", "first secret", 0), codes.PermissionDenied, "administer everything")
	expect.RefusedWith(t, set("app", "short", 0), codes.InvalidArgument, "8 to 1024 bytes")
	expect.RefusedWith(t, set("app", "", 0), codes.InvalidArgument, "no_password")
	expect.RefusedWith(t, set("app", "first secret", -time.Hour), codes.InvalidArgument, "keep_old")
	s.Audited(t, "app", "Accounts.SetPassword", audit.Failed)
	expect.NoError(t, set("app", "first secret", 0))
	for range 2 { // A client repeats a call whose outcome it does not know.
		expect.NoError(t, set("app", "second secret", time.Hour))
		expect.NoError(t, s.logIn(t, "app", "first secret"))
	}
	expect.NoError(t, set("app", "second secret", time.Nanosecond))
	expect.RefusedWith(t, s.logIn(t, "app", "first secret"), codes.Unauthenticated, "wrong")
	expect.NoError(t, s.logIn(t, "app", "second secret"))
}

func (s securedMember) testExport(t *testing.T) {
	ctx := t.Context()
	expect.NoError(t, expect.ErrOf(s.Accounts.CreateUser(ctx, &ringdv1.CreateUserRequest{Name: "saved", Password: "saved secret"})))
	export, err := s.Accounts.ExportAccounts(ctx, &ringdv1.ExportAccountsRequest{})
	expect.NoError(t, err)
	expect.NoError(t, expect.ErrOf(s.Accounts.RemoveUser(ctx, &ringdv1.RemoveUserRequest{Name: "saved"})))
	imported, err := s.Accounts.ImportAccounts(ctx, &ringdv1.ImportAccountsRequest{Accounts: export.Accounts})
	expect.NoError(t, err)
	expect.Equal(t, "users added and kept", []int{int(imported.Users), len(imported.UsersKept)}, []int{1, int(export.Users) - 1})
	expect.NoError(t, s.logIn(t, "saved", "saved secret"))
}

func (s securedMember) testLostPassword(t *testing.T) {
	root := ringdv1.NewAccountsClient(membertest.Dial(t, s.Member, s.Config.TLS.Dir))
	expect.NoError(t, expect.ErrOf(root.SetPassword(t.Context(), &ringdv1.SetPasswordRequest{Name: "admin", Password: "new secret"})))
	expect.NoError(t, s.logIn(t, "admin", "new secret"))
	s.Audited(t, "member:a", "Accounts.SetPassword", audit.Allowed)
	expect.Equal(t, "the audited object", s.Audited(t, "member:a", "Accounts.SetPassword", audit.OK).Object, `name="admin" password=(hidden)`)
	posing := ringdv1.NewAccountsClient(s.As(t, "member:a"))
	expect.RefusedWith(t, expect.ErrOf(posing.WhoAmI(t.Context(), &ringdv1.WhoAmIRequest{})), codes.Unauthenticated, "no such user")
}
