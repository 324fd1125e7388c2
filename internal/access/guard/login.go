package guard

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/audit"
	"github.com/ringd/ringd/internal/access/password"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
)

// Method is a way to log in.
type Method string

// The ways to log in.
const (
	ByPassword          Method = "password"
	ByCertificate       Method = "certificate"
	ByMemberCertificate Method = "member certificate"
)

// memberPrefix is the prefix of the user name given to a caller that presents a member's
// certificate. No user has such a name.
const memberPrefix = "member:"

// memberUser is the account of a caller with a member's certificate. It has the admin role, since
// anyone with a member's key can change the cluster state anyway.
var memberUser = account.User{Roles: []string{account.Admin}}

// IsRemoved reports whether a name under which a caller has logged in no longer gives access.
func (g *Guard) IsRemoved(user string) bool {
	accounts, err := g.Accounts()
	if err != nil || !accounts.Enabled || strings.HasPrefix(user, memberPrefix) {
		return false
	}
	_, exists := accounts.Users[user]
	return !exists
}

// Identity says who a caller is.
type Identity struct {
	Name   string
	Method Method
	User   account.User
}

// login is the result of a caller's successful authentication.
type login struct {
	name    string
	method  Method
	matched account.Hash // the stored hash that the caller's password matched
}

// identity returns the login's account, and whether the login is still valid.
func (c *Caller) identity(l *login, accounts account.Set) (Identity, bool) {
	u, ok := accounts.Users[l.name]
	switch l.method {
	case ByMemberCertificate:
		u = memberUser
		ok = c.checkMemberCertificate() == nil
	case ByCertificate:
		ok = c.checkUserCertificate(accounts) == nil
	case ByPassword:
		// The first comparison spares most requests the cost of reading the clock.
		ok = ok && (l.matched == u.Password || u.Passwords(clock.Wall()).Has(l.matched))
	}
	return Identity{Name: l.name, Method: l.method, User: u}, ok
}

// Identity returns who the caller is. It returns false unless the caller has logged in, and the login is still valid.
func (c *Caller) Identity(accounts account.Set) (Identity, bool) {
	if l := c.login.Load(); l != nil {
		return c.identity(l, accounts)
	}
	return Identity{}, false
}

// logIn verifies the caller's credentials for the request r. It records a failure, and each use of
// a member's certificate.
func (c *Caller) logIn(ctx context.Context, accounts account.Set, r Request) (Identity, error) {
	l, err := c.verify(ctx, accounts)
	if errors.Is(err, password.ErrGivenUp) {
		// The client cancelled the call, which is not a refusal and is not audited. Clients routinely
		// cancel their calls to other members once one has answered.
		return Identity{}, err
	}
	if err != nil {
		c.record(l.name, r, audit.Unauthenticated, reasonOf(err, accounts, l.name))
		return Identity{}, err
	}
	if l.method == ByMemberCertificate {
		c.record(l.name, r, audit.Allowed, "logged in with a member's certificate")
	}
	c.login.Store(&l)
	who, _ := c.identity(&l, accounts)
	return who, nil
}

// verify authenticates the caller's credentials. On error, the returned login still holds the
// claimed user name.
func (c *Caller) verify(ctx context.Context, accounts account.Set) (login, error) {
	switch given := c.credentials; {
	case given.Authorization != "":
		return c.verifyPassword(ctx, accounts)
	case given.Certificate.IsMember():
		name := memberPrefix + strings.Join(given.Certificate.Members, ",")
		return login{name: name, method: ByMemberCertificate}, c.checkMemberCertificate()
	case given.Certificate.User != "":
		return login{name: given.Certificate.User, method: ByCertificate}, c.checkUserCertificate(accounts)
	}
	return login{}, unauthenticated("accounts are on: log in with a user name and a password, or with a client certificate")
}

func (c *Caller) checkMemberCertificate() error {
	if c.guard.CheckMember == nil {
		return nil
	}
	if err := c.guard.CheckMember(c.credentials.Certificate); err != nil {
		return unauthenticated("%v", err)
	}
	return nil
}

func (c *Caller) checkUserCertificate(accounts account.Set) error {
	name, issued := c.credentials.Certificate.User, c.credentials.Certificate.Issued
	if !accounts.HasUser(name) {
		return unauthenticated("the certificate names the user %.100q, and there is no such user", name)
	}
	if until, isRevoked := accounts.Revoked.Revokes(name, issued, accounts.HasUser); isRevoked {
		return unauthenticated("the certificate of user %q is revoked, because it dates from %s, and a user was removed since: issue one that dates from after %s",
			name, issued.UTC().Format(time.RFC3339), until.Format(time.RFC3339))
	}
	return nil
}

func (c *Caller) verifyPassword(ctx context.Context, accounts account.Set) (l login, err error) {
	request := http.Request{Header: http.Header{"Authorization": {c.credentials.Authorization}}}
	name, secret, ok := request.BasicAuth()
	l = login{name: name, method: ByPassword}
	switch {
	case !ok:
		return l, unauthenticated(`the authorization is malformed: send "Basic ", followed by USER:PASSWORD in base64`)
	case !c.credentials.TLS:
		return l, unauthenticated("passwords are only accepted over TLS")
	}
	given := password.Login{From: c.credentials.Address, User: name, Password: secret}
	l.matched, err = c.guard.Passwords.Check(ctx, given, accounts.Users[name].Passwords(clock.Wall()))
	return l, err
}

// reasonOf returns the precise reason for a failed login, for the audit log. The client's error is
// vaguer, to hide whether the user exists.
func reasonOf(err error, accounts account.Set, name string) string {
	switch u, exists := accounts.Users[name]; {
	case !errors.Is(err, password.ErrWrong):
		return err.Error()
	case !exists:
		return "there is no such user"
	case u.Password == "":
		return "the user has no password"
	}
	return "the password is wrong"
}

func unauthenticated(format string, args ...any) error {
	return &replica.Error{Kind: replica.KindUnauthenticated, Lasting: true, Message: fmt.Sprintf(format, args...)}
}
