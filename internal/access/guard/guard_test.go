package guard

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/audit"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/access/password"
	"github.com/ringd/ringd/replica"
)

// These hashes of "first secret" and "second secret" cost next to nothing to check.
const (
	firstHash  account.Hash = "$argon2id$v=19$m=8,t=1,p=1$c2FsdHNhbHQ$aCTXsiwdIbNPXSV1wKMDBw"
	secondHash account.Hash = "$argon2id$v=19$m=8,t=1,p=1$c2FsdHNhbHQ$UarVo7jOQZg2wkB9WMfxag"
)

var (
	mine     = account.Range{Type: "t", Bucket: "mine"}
	readMine = Request{Action: "Get", Need: account.Need{Action: account.Read, Range: mine}}
)

// world is a guard with the users admin and u. The password of u is "first secret", and u may read the bucket mine.
type world struct {
	*Guard
	t        *testing.T
	accounts account.Set
	unknown  error // what Accounts fails with
	auditLog string
}

func inWorld(t *testing.T, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, accounts: *account.First(secondHash), auditLog: filepath.Join(t.TempDir(), "audit")}
		log, err := audit.Open(w.auditLog, slog.New(slog.DiscardHandler))
		w.check(err)
		w.Guard = &Guard{Accounts: func() (account.Set, error) { return w.accounts, w.unknown }, Passwords: password.NewChecker(), Audit: log}
		w.change(account.Change{CreateUser: &account.CreateUser{Name: "u", Password: firstHash}})
		w.change(account.Change{Grant: grantOf(account.Read, mine)})
		test(w)
	})
}

func grantOf(action account.Action, on account.Range) *account.Grants {
	return &account.Grants{User: "u", Grants: []account.Grant{{Action: action, Range: on}}}
}

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) change(c account.Change) {
	w.t.Helper()
	var err error
	w.accounts, err = w.accounts.Apply(c)
	w.check(err)
}

func withPassword(login string) Credentials {
	return Credentials{Address: netip.MustParseAddrPort("192.0.2.1:1"), TLS: true, Authorization: "Basic " + base64.StdEncoding.EncodeToString([]byte(login))}
}

// The answers of Check.
const (
	allowed  = "allowed"
	denied   = "denied"
	stranger = "not logged in"
)

// wants checks the answer to a request. A refusal must last, or clients would repeat the request.
func (w *world) wants(when string, c *Caller, r Request, want string) {
	w.t.Helper()
	err, got := c.Check(w.t.Context(), r), allowed
	if err != nil {
		got = map[replica.Kind]string{replica.KindDenied: denied, replica.KindUnauthenticated: stranger}[replica.KindOf(err)]
	}
	if e, _ := errors.AsType[*replica.Error](err); got != want || e != nil && !e.Lasting {
		w.t.Errorf("%s: got %v, want %s", when, err, want)
	}
}

// lastAudited returns the last line of the audit log.
func (w *world) lastAudited() string {
	text, err := os.ReadFile(w.auditLog)
	w.check(err)
	var e audit.Event
	for line := range strings.Lines(string(text)) {
		e = audit.Event{}
		w.check(json.Unmarshal([]byte(line), &e))
	}
	return fmt.Sprintf("%s|%s|%s|%s", e.User, e.Object, e.Outcome, e.Reason)
}

func TestRequests(t *testing.T) {
	inWorld(t, func(w *world) {
		inbox := account.Range{Type: "t", Bucket: "inbox"}
		w.change(account.Change{Grant: grantOf(account.Write, inbox)})
		w.change(account.Change{Grant: grantOf(account.Write, mine)})
		c, administer := w.Caller(Credentials{Certificate: certs.Identity{User: "u"}}), account.Need{Action: account.Administer}
		for _, row := range []struct {
			Request
			want string
		}{
			{readMine, allowed},
			{Request{Need: account.Need{Action: account.List, Range: mine}}, denied},
			{Request{Need: account.Need{Action: account.Read, Range: account.Range{Type: "u", Bucket: "mine"}}}, denied},
			{Request{Need: account.Need{Action: account.Write, Range: inbox}}, allowed},
			{Request{Need: account.Need{Action: account.Write, Range: inbox}, Reveals: "a condition"}, denied},
			{Request{Need: account.Need{Action: account.Write, Range: mine}, Reveals: "a condition"}, allowed},
			{Request{Need: account.Need{Action: account.List, Range: mine}, Reveals: "values"}, denied},
			{Request{Need: administer, AnyUser: true}, allowed},
			{Request{Need: administer, Owner: "u"}, allowed},
			{Request{Need: administer, Owner: "admin"}, denied},
			{Request{}, denied},
		} {
			w.wants(fmt.Sprintf("%+v", row.Request), c, row.Request, row.want)
			w.wants(fmt.Sprintf("%+v without a login", row.Request), w.Caller(Credentials{}), row.Request, stranger)
		}
	})
}

func TestLogins(t *testing.T) {
	with := func(c Credentials, change func(*Credentials)) Credentials {
		change(&c)
		return c
	}
	const object = `|bucket "mine" of type "t"|`
	for name, row := range map[string]struct {
		Credentials
		want, audited string
	}{
		"a password":                 {withPassword("u:first secret"), allowed, "|||"},
		"a certificate":              {Credentials{Certificate: certs.Identity{User: "u"}}, allowed, "|||"},
		"a member":                   {Credentials{Certificate: certs.Identity{Members: []string{"m"}, User: "absent"}}, allowed, "member:m" + object + "allowed|logged in with a member's certificate"},
		"another user's password":    {withPassword("u:second secret"), stranger, "u" + object + "unauthenticated|the password is wrong"},
		"no such user":               {withPassword("absent:first secret"), stranger, "absent" + object + "unauthenticated|there is no such user"},
		"a user without a password":  {withPassword("none:"), stranger, "none" + object + "unauthenticated|the user has no password"},
		"a password without TLS":     {with(withPassword("u:first secret"), func(c *Credentials) { c.TLS = false }), stranger, "u" + object + "unauthenticated|passwords are only"},
		"a wrong password and a key": {with(withPassword("u:wrong"), func(c *Credentials) { c.Certificate = certs.Identity{User: "admin", Members: []string{"m"}} }), stranger, "u" + object + "unauthenticated"},
		"a certificate of nobody":    {Credentials{Certificate: certs.Identity{User: "absent"}}, stranger, "absent" + object + "unauthenticated"},
		"a user without a grant":     {Credentials{Certificate: certs.Identity{User: "none"}}, denied, "none" + object + "denied"},
	} {
		inWorld(t, func(w *world) {
			w.change(account.Change{CreateUser: &account.CreateUser{Name: "none"}})
			c := w.Caller(row.Credentials)
			for range 2 { // A failed login must leave nothing behind.
				w.wants(name, c, readMine, row.want)
			}
			if got := w.lastAudited(); !strings.HasPrefix(got, row.audited) || c.May(readMine.Need) != (row.want == allowed) {
				t.Errorf("%s: the audit log has %s, and May says %t", name, got, c.May(readMine.Need))
			}
		})
	}
}

// A caller lives as long as its stream. It follows each change of the accounts, in both directions.
func TestACallerFollowsTheAccounts(t *testing.T) {
	setPassword := func(h account.Hash) account.Change {
		return account.Change{SetPassword: &account.SetPassword{User: "u", Password: h}}
	}
	inWorld(t, func(w *world) {
		byPassword, byCertificate := w.Caller(withPassword("u:first secret")), w.Caller(Credentials{Certificate: certs.Identity{User: "u"}})
		for i, step := range []struct {
			account.Change
			byPassword, byCertificate string
		}{
			{account.Change{CreateRole: new("r")}, allowed, allowed},
			{account.Change{Revoke: grantOf(account.Read, mine)}, denied, denied},
			{account.Change{GrantRole: &account.UserRole{User: "u", Role: "readonly"}}, allowed, allowed},
			{setPassword(secondHash), stranger, allowed},
			{setPassword(""), stranger, allowed},
			{setPassword(firstHash), allowed, allowed},
			{account.Change{RemoveUser: new("u")}, stranger, stranger},
			{account.Change{CreateUser: &account.CreateUser{Name: "u"}}, stranger, denied},
			{account.Change{Enable: new(false)}, allowed, allowed},
			{account.Change{Enable: new(true)}, stranger, denied},
		} {
			w.change(step.Change)
			for c, want := range map[*Caller]string{byPassword: step.byPassword, byCertificate: step.byCertificate} {
				if i > 0 && c.May(readMine.Need) != (want == allowed) {
					t.Errorf("step %d: May disagrees with the answer %q", i, want)
				}
				w.wants(fmt.Sprint("step ", i), c, readMine, want)
			}
		}
	})
}

func TestALoginEndsWithTheOldPassword(t *testing.T) {
	inWorld(t, func(w *world) {
		before := w.Caller(withPassword("u:first secret"))
		w.wants("before the change", before, readMine, allowed)
		w.change(account.Change{SetPassword: &account.SetPassword{User: "u", Password: secondHash, OldUntil: time.Now().Add(time.Minute)}})
		after, withNew := w.Caller(withPassword("u:first secret")), w.Caller(withPassword("u:second secret"))
		for _, step := range []struct {
			pause time.Duration
			want  string
		}{{time.Minute - 1, allowed}, {1, stranger}} {
			time.Sleep(step.pause)
			w.wants("a login from before the change", before, readMine, step.want)
			w.wants("a login from after the change", after, readMine, step.want)
			w.wants("the new password", withNew, readMine, allowed)
		}
	})
}

func TestNothingIsAllowedWhileTheAccountsAreUnknown(t *testing.T) {
	inWorld(t, func(w *world) {
		c := w.Caller(Credentials{Certificate: certs.Identity{User: "u"}})
		w.wants("before", c, readMine, allowed)
		w.unknown = errors.New("starting")
		for _, w.accounts = range []account.Set{w.accounts, {}} {
			if err := c.Check(t.Context(), Request{AnyUser: true}); !errors.Is(err, w.unknown) || c.May(readMine.Need) {
				t.Errorf("got %v, and May says %t", err, c.May(readMine.Need))
			}
		}
	})
}

func TestActsAreLimitedForEachUser(t *testing.T) {
	inWorld(t, func(w *world) {
		// acts returns how many of many acts are admitted. Each comes with a call of its own.
		acts := func(user string) (admitted int) {
			for range 2 * actsMax {
				c := w.Caller(Credentials{Certificate: certs.Identity{User: user}})
				if w.check(c.Check(t.Context(), Request{AnyUser: true})); c.AdmitAct() == nil {
					admitted++
				}
			}
			return admitted
		}
		w.change(account.Change{Grant: grantOf(account.Administer, account.Range{Type: "t"})})
		w.change(account.Change{CreateUser: &account.CreateUser{Name: "other"}})
		first, other, admin, second := acts("u"), acts("other"), acts("admin"), acts("u")
		time.Sleep(3 * actEvery)
		if got, want := fmt.Sprint(first, other, admin, second, acts("u")), fmt.Sprint(actsMax, actsMax, 2*actsMax, 0, 3); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}
