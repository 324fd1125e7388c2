package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// accountsCluster is a cluster of real processes with TLS and accounts.
type accountsCluster struct {
	*proctest.Cluster
	ca       *proctest.CA
	accounts ringdv1.AccountsClient // of the user admin
}

func TestAccounts(t *testing.T) {
	t.Parallel()
	passwordFile := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(passwordFile, []byte("secret of admin\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := accountsCluster{ca: proctest.NewCA(t)}
	c.Cluster = proctest.StartTLS(t, c.ca, 3, "--admin-password-file", passwordFile)
	c.accounts = ringdv1.NewAccountsClient(proctest.Conn(t, c.Members[1]))
	t.Run("wrong password", c.testWrongPassword)
	t.Run("removed user", c.testRemovedUser)
	t.Run("password replaced under load", c.testPasswordReplaced)
	t.Run("a member joins and drains", c.testDrain)
	t.Run("too many failed logins", c.testGuessing)
	for _, m := range c.Members {
		audit, err := os.ReadFile(filepath.Join(m.Dir, "audit.log"))
		for _, secret := range []string{"secret of", "argon2", "value of key"} {
			if err != nil || strings.Contains(m.Log()+string(audit), secret) {
				t.Errorf("the logs of %s have %q, or can't be read: %v", m.Name, secret, err)
			}
		}
	}
}

func (c accountsCluster) logIn(t *testing.T, user, password string, addrs ...string) (*client.Client, error) {
	config := client.DefaultConfig()
	config.CAFile, config.User, config.Password = filepath.Join(c.Members[0].TLSDir, certs.CAFile), user, password
	cl, err := client.DialConfig(within(t), config, addrs...)
	if err == nil {
		t.Cleanup(func() { _ = cl.Close() })
	}
	return cl, err
}

// newUser creates a user that may read and write, and logs in as that user.
func (c accountsCluster) newUser(t *testing.T, name string) *client.Client {
	proctest.MustChange(t, codes.FailedPrecondition, func(ctx context.Context) (any, error) {
		return c.accounts.CreateUser(ctx, &ringdv1.CreateUserRequest{Name: name, Password: "secret of " + name})
	})
	proctest.MustChange(t, codes.OK, func(ctx context.Context) (any, error) {
		return c.accounts.GrantRole(ctx, &ringdv1.GrantRoleRequest{User: name, Role: "readwrite"})
	})
	cl, err := c.logIn(t, name, "secret of "+name, c.Addrs()...)
	if err != nil {
		t.Fatal(err)
	}
	return cl
}

// bothSidesSay checks and prints the client's error, and the line that a member logs about it.
func (c accountsCluster) bothSidesSay(t *testing.T, err error, toClient, inLog string) {
	t.Helper()
	if !errors.Is(err, client.ErrUnauthenticated) {
		t.Fatalf("got %v, want a failed login", err)
	}
	mustSay(t, err.Error(), toClient)
	wait.For(t, "a member to log the refusal", func(context.Context) error {
		for _, m := range c.Members {
			for line := range strings.Lines(m.Log()) {
				if strings.Contains(line, inLog) {
					t.Logf("client: %v\nmember: %s", err, line)
					return nil
				}
			}
		}
		return fmt.Errorf("no log has %q", inLog)
	})
}

func (c accountsCluster) testWrongPassword(t *testing.T) {
	_, err := c.logIn(t, "admin", "secret of nobody", c.Members[0].At.GRPC)
	c.bothSidesSay(t, err, "the user name or the password is wrong", "the password is wrong")
}

func (c accountsCluster) testRemovedUser(t *testing.T) {
	bucket := c.newUser(t, "leaver").Bucket("b")
	_, err := bucket.Put(within(t), "k", nil)
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	proctest.MustChange(t, codes.NotFound, func(ctx context.Context) (any, error) {
		return c.accounts.RemoveUser(ctx, &ringdv1.RemoveUserRequest{Name: "leaver"})
	})
	served := -1
	for ctx := within(t); err == nil; served++ {
		_, err = bucket.Get(ctx, "k")
	}
	t.Logf("refused %v after the removal began; %d requests were served after it was acknowledged", time.Since(began).Round(time.Millisecond), served)
	c.bothSidesSay(t, err, "the user name or the password is wrong", "there is no such user")
}

func (c accountsCluster) testPasswordReplaced(t *testing.T) {
	const next = "next secret of app"
	cl := c.newUser(t, "app")
	load := write(cl, "load", 16)
	defer load.end()
	replace := func(keepOld time.Duration) {
		load.awaitWrites(t, 500)
		proctest.MustChange(t, codes.OK, func(ctx context.Context) (any, error) {
			return c.accounts.SetPassword(ctx, &ringdv1.SetPasswordRequest{Name: "app", Password: next, KeepOld: durationpb.New(keepOld)})
		})
		load.awaitWrites(t, 500)
	}
	replace(time.Hour)
	if err := cl.SetPassword(next); err != nil {
		t.Fatal(err)
	}
	replace(0) // ends the old password
	acked, failed := load.end()
	t.Logf("%d writes, %d failed", len(acked), len(failed))
	if len(failed) > 0 {
		t.Error(failed[0])
	}
	readAll(t, cl.Bucket("load"), acked)
	if _, err := c.logIn(t, "app", "secret of app", c.Members[1].At.GRPC); !errors.Is(err, client.ErrUnauthenticated) {
		t.Errorf("with the old password: %v", err)
	}
}

func (c accountsCluster) testDrain(t *testing.T) {
	set(t, c.Cluster, map[string]string{"elastic": "true"})
	fourth := proctest.New(t, "m3", filepath.Join(t.TempDir(), "m3"), proctest.TLS(c.ca), proctest.Args("--auto-commit", "--drain"))
	fourth.Start("--join", c.Members[0].At.GRPC)
	says(t, fourth, "this member has joined")
	fourth.Signal(syscall.SIGTERM)
	fourth.Ended()
	mustSay(t, fourth.Log(), "drained")
}

func (c accountsCluster) testGuessing(t *testing.T) {
	for i := range 100 {
		_, err := c.logIn(t, "admin", fmt.Sprint("secret of ", i), c.Members[2].At.GRPC)
		if errors.Is(err, client.ErrUnauthenticated) && strings.Contains(err.Error(), "too many logins") {
			t.Logf("after %d guesses: %v", i, err)
			proctest.Status(t, c.Members[2]) // A certificate still works.
			return
		}
	}
	t.Error("100 passwords could be tried")
}
