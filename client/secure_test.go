package client_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/testing/proctest"
)

// secure restarts m with the certificate in dir.
func (m *member) secure(t *testing.T, dir string, options ...grpc.ServerOption) {
	source, err := certs.Open(certs.Files{Dir: dir}, nil)
	if err != nil {
		t.Fatal(err)
	}
	m.kill()
	m.start(false, append(options, grpc.Creds(credentials.NewTLS(source.Current().ServerConfig())))...)
}

// withTLS runs a test on members whose certificates name the host "ringd", and none of their addresses. The
// configuration has a certificate of the user "alice".
func withTLS(t *testing.T, n int, test func(*testing.T, *cluster, *proctest.CA, client.Config)) {
	with(t, n, func(t *testing.T, f *cluster) {
		ca := proctest.NewCA(t)
		for i, m := range f.members {
			m.secure(t, ca.MemberDir(fmt.Sprint("m", i), "ringd"))
		}
		config := client.DefaultConfig()
		config.TLSDir, config.ServerName = ca.ClientDir("alice"), "ringd"
		config.DialOptions = []grpc.DialOption{grpc.WithContextDialer(f.dial)}
		test(t, f, ca, config)
	})
}

// dialFirst dials only the first member, so that the client learns the others from the ring.
func (c *cluster) dialFirst(t *testing.T, config client.Config) *client.Client {
	return c.client(t, func(c *client.Config) { *c = config }, c.members[0].address)
}

func refusedAs(t *testing.T, err, kind error, says string) {
	t.Helper()
	same(t, results(err, err, details(t, err).MaybeApplied), client.ErrDenied, kind, false)
	if !strings.Contains(err.Error(), says) {
		t.Errorf("%q does not say %q", err, says)
	}
}

func TestDialReportsTLSRefusalsAtOnce(t *testing.T) {
	withTLS(t, 1, func(t *testing.T, f *cluster, ca *proctest.CA, good client.Config) {
		m, other := f.members[0], proctest.NewCA(t)
		for _, test := range []struct {
			says   string
			change func(*client.Config)
		}{
			{`not for "10.0.0.1"`, func(c *client.Config) { c.ServerName = "" }},
			{"not trusted here", func(c *client.Config) { c.TLSDir = other.ClientDir("alice") }},
			{"expired certificate", func(c *client.Config) { c.TLSDir = ca.Dir(ca.Client("alice", -time.Hour)) }},
			{"unknown certificate authority", func(c *client.Config) { c.TLSDir = ca.Dir(other.Client("alice", time.Hour)) }},
			{"does not use TLS", func(*client.Config) { m.kill(); m.start(false) }},
		} {
			config, began := good, time.Now()
			test.change(&config)
			refusedAs(t, errOf(client.DialConfig(t.Context(), config, m.address)), client.ErrTLS, test.says)
			same(t, results(time.Since(began)), time.Duration(0))
		}
		began := time.Now()
		refusedAs(t, errOf(client.DialConfig(t.Context(), good, m.address, "10.0.0.9:7600")), client.ErrTLS, "does not use TLS")
		if time.Since(began) >= good.Timeout {
			t.Error("Dial waited until its deadline for a member that is down")
		}
	})
}

func TestLearnedAddressNeedsTheMembersCertificate(t *testing.T) {
	withTLS(t, 5, func(t *testing.T, f *cluster, ca *proctest.CA, config client.Config) {
		f.members[2].secure(t, ca.MemberDir("m0", "ringd", "10.0.0.3"))
		f.members[3].secure(t, ca.ClientDir("m3"))
		f.members[4].secure(t, proctest.NewCA(t).MemberDir("m4", "ringd"))
		c := f.dialFirst(t, config)
		defer c.Close()
		for i := range 50 {
			is(t, errOf(c.Bucket("b").Put(t.Context(), fmt.Sprint(i), nil)), nil)
		}
		ask := func(i int) error {
			return errOf(c.AdminOf(f.members[i].id).Commit(t.Context(), &ringdv1.CommitRequest{}))
		}
		is(t, ask(1), nil)
		refusedAs(t, ask(2), client.ErrTLS, `not member "m2"`)
		refusedAs(t, ask(3), client.ErrTLS, `user "m3"`)
		refusedAs(t, ask(4), client.ErrTLS, "not trusted here")
	})
}

func TestChangedCertificateLeavesStreamsRunning(t *testing.T) {
	withTLS(t, 1, func(t *testing.T, f *cluster, ca *proctest.CA, config client.Config) {
		var user atomic.Value
		f.setHook(func(ctx context.Context, _ *member, r *ringdv1.PipelineRequest) *ringdv1.PipelineResponse {
			p, _ := peer.FromContext(ctx)
			user.Store(certs.Identify(p.AuthInfo.(credentials.TLSInfo).State).User)
			if r == nil {
				<-time.After(time.Minute) // Verify
			}
			return nil
		})
		c := f.dialFirst(t, config)
		defer c.Close()
		same(t, results(errOf(c.Bucket("b").Put(t.Context(), "k", nil)), user.Load()), nil, "alice")
		stream, err := c.Admin().Verify(t.Context(), &ringdv1.VerifyRequest{})
		same(t, results(err, errOf(stream.Recv())), nil, nil)

		pair, err := ca.Client("bob", time.Hour)
		same(t, results(err, pair.Write(config.TLSDir, ca.Cert)), nil, nil)
		<-time.After(certs.ReloadEvery)
		same(t, results(errOf(c.Bucket("b").Put(t.Context(), "k", nil)), user.Load()), nil, "bob")
		same(t, results(errOf(stream.Recv()), errOf(stream.Recv())), nil, io.EOF)

		<-time.After(time.Minute)
		m := f.members[0]
		m.mu.Lock()
		defer m.mu.Unlock()
		same(t, results(len(m.mu.conns), errOf(m.mu.conns[0].Write(nil))), 2, io.ErrClosedPipe)
	})
}

// demand makes all members refuse requests that lack the password.
func (c *cluster) demand(password string) {
	c.setHook(func(ctx context.Context, _ *member, _ *ringdv1.PipelineRequest) *ringdv1.PipelineResponse {
		r := http.Request{Header: http.Header{"Authorization": metadata.ValueFromIncomingContext(ctx, "authorization")}}
		if user, got, _ := r.BasicAuth(); user != "alice" || got != password {
			return refuse(codes.Unauthenticated)
		}
		return nil
	})
}

func TestSetPassword(t *testing.T) {
	withTLS(t, 3, func(t *testing.T, f *cluster, _ *proctest.CA, config client.Config) {
		config.User, config.Password = "alice", "first"
		c := f.dialFirst(t, config)
		defer c.Close()
		f.demand("sec:önd")
		_, err := c.Bucket("b").Put(t.Context(), "k", nil)
		refusedAs(t, err, client.ErrUnauthenticated, "4 attempts")
		is(t, c.SetPassword(""), client.ErrInvalid)
		is(t, c.SetPassword("sec:önd"), nil)
		is(t, errOf(c.Bucket("b").Put(t.Context(), "k", nil)), nil)
	})
}

func TestNewPasswordLosesNoAnswer(t *testing.T) {
	withTLS(t, 1, func(t *testing.T, f *cluster, _ *proctest.CA, config client.Config) {
		config.User, config.Password = "alice", "first"
		c := f.dialFirst(t, config)
		defer c.Close()
		f.setHook(func(context.Context, *member, *ringdv1.PipelineRequest) *ringdv1.PipelineResponse {
			<-time.After(100 * time.Millisecond)
			return nil
		})
		const writes = 10
		is(t, together(writes, func(i int) error {
			<-time.After(time.Duration(i) * 30 * time.Millisecond)
			is(t, c.SetPassword(fmt.Sprint("password ", i)), nil)
			return errOf(c.Bucket("b").Put(t.Context(), fmt.Sprint(i), nil))
		}), nil)
		same(t, results(len(f.log())), writes)
	})
}

// A member ends the streams of a password when that expires.
func TestFeedOutlastsItsFirstPassword(t *testing.T) {
	for _, options := range [][]client.ChangesOption{nil, {client.InGroup("g")}} {
		withTLS(t, 1, func(t *testing.T, f *cluster, ca *proctest.CA, config client.Config) {
			var passwords []string
			feed := grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
				header := http.Header{"Authorization": metadata.ValueFromIncomingContext(stream.Context(), "authorization")}
				_, password, _ := (&http.Request{Header: header}).BasicAuth()
				passwords = append(passwords, password)
				_ = stream.SendMsg(new(ringdv1.ChangesResponse))
				<-time.After(time.Second)
				return status.Error(codes.Unauthenticated, "the password is wrong")
			})
			f.members[0].secure(t, ca.MemberDir("m0", "ringd"), feed)
			config.User, config.Password = "alice", "first"
			c := f.dialFirst(t, config)
			defer c.Close()
			var last error
			for _, err := range c.Changes(t.Context(), c.Bucket("b"), options...) {
				is(t, c.SetPassword("second"), nil)
				last = err
			}
			same(t, results(fmt.Sprint(passwords), last), "[first second]", client.ErrUnauthenticated)
		})
	}
}

func TestPasswordFileIsFollowed(t *testing.T) {
	withTLS(t, 1, func(t *testing.T, f *cluster, _ *proctest.CA, config client.Config) {
		config.User, config.PasswordFile = "alice", filepath.Join(t.TempDir(), "password")
		is(t, errOf(client.DialConfig(t.Context(), config, f.addresses()...)), client.ErrInvalid)
		is(t, os.WriteFile(config.PasswordFile, []byte("first"), 0o600), nil)
		c := f.dialFirst(t, config)
		defer c.Close()
		for _, step := range []struct {
			file, password string
			pause          time.Duration
			attempts       int
		}{
			{"", "first", certs.ReloadEvery, 1}, // half written
			{"second\n", "second", 0, 2},
			{"\ufeffthird\r\n", "third", certs.ReloadEvery, 1},
		} {
			synctest.Wait()
			is(t, os.WriteFile(config.PasswordFile, []byte(step.file), 0o600), nil)
			f.demand(step.password)
			<-time.After(step.pause)
			before := len(f.log())
			is(t, errOf(c.Bucket("b").Put(t.Context(), "k", nil)), nil)
			same(t, results(len(f.log())-before), step.attempts)
		}
	})
}

func TestPasswordStaysPrivate(t *testing.T) {
	const secret = "open sesame"
	config := client.DefaultConfig()
	config.User, config.Password = "alice", secret
	is(t, config.Validate(), client.ErrInvalid)
	config.Credentials = insecure.NewCredentials()
	is(t, config.Validate(), client.ErrInvalid)
	encoded, err := json.Marshal(config)
	is(t, err, nil)
	if text := fmt.Sprintf("%v %+v %#v %s", config, &config, config, encoded); strings.Contains(text, secret) || !strings.Contains(text, "User:alice") {
		t.Errorf("a Config is printed as %s", text)
	}
	with(t, 1, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		_, err := c.Accounts().CreateUser(t.Context(), &ringdv1.CreateUserRequest{Name: "bob", Password: secret})
		same(t, results(details(t, err).Field, details(t, err).Attempts), "password", 0)
	})
}
