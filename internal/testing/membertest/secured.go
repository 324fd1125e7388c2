package membertest

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/audit"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/redistest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// AdminPassword is the password of the user admin.
const AdminPassword = "the first password"

// Secured is the only member of a cluster with TLS and accounts.
type Secured struct {
	*Member
	CA *proctest.CA
	// Admin is a connection with the certificate of the user admin, and Accounts is a client on it.
	Admin    *grpc.ClientConn
	Accounts ringdv1.AccountsClient
}

// SecuredConfig returns the configuration of a member with TLS and --admin-password-file.
func SecuredConfig(t *testing.T, ca *proctest.CA, name string, join ...string) member.Config {
	c := ConfigOf(t, name, join...)
	c.Redis, c.RedisSentinel = "127.0.0.1:0", "127.0.0.1:0"
	c.Replicas, c.Logger, c.TLS.Dir, c.AdminPasswordFile = 1, Discard, ca.MemberDir(name), filepath.Join(t.TempDir(), "password")
	expect.NoError(t, os.WriteFile(c.AdminPasswordFile, []byte("\ufeff"+AdminPassword+"\r\n"), 0o600))
	return c
}

// StartSecured starts a Secured, and returns when it takes writes.
func StartSecured(t *testing.T) Secured {
	t.Helper()
	s := Secured{CA: proctest.NewCA(t)}
	s.Member = StartConfig(t, SecuredConfig(t, s.CA, "a"))
	CommitAll(t, s.Member, nil)
	s.Admin = s.As(t, "admin")
	s.Accounts = ringdv1.NewAccountsClient(s.Admin)
	wait.Until(t, "the member takes writes", func() bool {
		return expect.ErrOf(ringdv1.NewKVClient(s.Admin).Put(t.Context(), &ringdv1.PutRequest{Key: KeyInBucket("b")})) == nil
	})
	return s
}

// DirOf returns a directory with the certificate of a user. If user is empty, it has only the CA.
func (s Secured) DirOf(t *testing.T, user string) string {
	if user != "" {
		return s.CA.ClientDir(user)
	}
	dir := t.TempDir()
	expect.NoError(t, certs.WriteTrusted(dir, s.CA.Cert))
	return dir
}

// As connects with the certificate of a user, or with none.
func (s Secured) As(t *testing.T, user string) *grpc.ClientConn {
	return Dial(t, s.Member, s.DirOf(t, user))
}

// NewUser creates a user with grants on one range, and connects with its certificate.
func (s Secured) NewUser(t *testing.T, name string, on *ringdv1.Range, actions ...ringdv1.Action) *grpc.ClientConn {
	t.Helper()
	expect.NoError(t, expect.ErrOf(s.Accounts.CreateUser(t.Context(), &ringdv1.CreateUserRequest{Name: name})))
	if len(actions) > 0 {
		expect.NoError(t, expect.ErrOf(s.Accounts.Grant(t.Context(), &ringdv1.GrantRequest{User: name, Actions: actions, Range: on})))
	}
	return s.As(t, name)
}

// AuditText returns the audit log.
func (s Secured) AuditText(t *testing.T) string {
	text, err := os.ReadFile(filepath.Join(s.Config.DataDir, "audit.log"))
	expect.NoError(t, err)
	return string(text)
}

// Audited returns the last line of the audit log with the given user, action and outcome.
func (s Secured) Audited(t *testing.T, user, action string, outcome audit.Outcome) (last audit.Event) {
	t.Helper()
	for line := range strings.Lines(s.AuditText(t)) {
		var e audit.Event
		expect.NoError(t, json.Unmarshal([]byte(line), &e))
		if e.User == user && e.Action == action && e.Outcome == outcome {
			last = e
		}
	}
	if last.Time.IsZero() || !last.Address.IsValid() {
		t.Errorf("the audit log has no complete line with %q, %s, %s", user, action, outcome)
	}
	return last
}

// WithPassword returns a context whose calls log in with a password.
func WithPassword(t *testing.T, user, password string) context.Context {
	return metadata.AppendToOutgoingContext(t.Context(), "authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user+":"+password)))
}

// OneBucket returns the range of one bucket of the default type.
func OneBucket(name string) *ringdv1.Range {
	return &ringdv1.Range{BucketType: "default", Bucket: []byte(name)}
}

// These are short names for the actions of a grant.
const (
	ToRead       = ringdv1.Action_ACTION_READ
	ToWrite      = ringdv1.Action_ACTION_WRITE
	ToList       = ringdv1.Action_ACTION_LIST
	ToAdminister = ringdv1.Action_ACTION_ADMINISTER
)

// DialRedis connects with the certificate of a user, or with none.
func (s Secured) DialRedis(t *testing.T, address, user string) *redistest.Conn {
	source, err := certs.Open(certs.Files{Dir: s.DirOf(t, user)}, nil)
	expect.NoError(t, err)
	conn, err := tls.Dial("tcp", address, source.Current().ClientConfig(""))
	expect.NoError(t, err)
	return redistest.On(t, conn)
}
