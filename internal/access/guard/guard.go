package guard

import (
	"context"
	"fmt"
	"net/netip"
	"sync/atomic"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/audit"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/access/password"
	"github.com/ringd/ringd/replica"
)

// Guard holds the state that a member needs to authenticate and authorize its callers.
type Guard struct {
	// Accounts returns the current accounts. While it returns an error, all requests fail with that error.
	Accounts  func() (account.Set, error)
	Passwords *password.Checker
	Audit     *audit.Log
	// CheckMember, if set, returns an error if the certificate of a member is revoked.
	CheckMember func(certs.Identity) error

	acts adminRateLimiter
}

// Credentials holds the information with which a caller is authenticated.
type Credentials struct {
	Address netip.AddrPort
	// TLS is true if the connection is encrypted.
	TLS bool
	// Authorization is the value of the "authorization" HTTP header or gRPC metadata.
	Authorization string
	// Certificate is whom the connection's verified certificate names, if it has one.
	Certificate certs.Identity
}

// Caller is the sender of one call. It is safe for concurrent use.
type Caller struct {
	guard       *Guard
	credentials Credentials
	// login is the last successful login, or nil.
	login atomic.Pointer[login]
}

// Caller returns a Caller with the credentials c. They are not verified until Check is called.
func (g *Guard) Caller(c Credentials) *Caller { return &Caller{guard: g, credentials: c} }

// Encrypted reports whether the caller uses TLS.
func (c *Caller) Encrypted() bool { return c.credentials.TLS }

// Name returns the caller's IP address, as USER@ADDRESS once the caller has logged in.
func (c *Caller) Name() string {
	address := c.credentials.Address.Addr().String()
	if l := c.login.Load(); l != nil {
		return l.name + "@" + address
	}
	return address
}

// User returns the name with which the caller has logged in. It is empty if the caller has not
// logged in, or if no login is required.
func (c *Caller) User() string {
	if l := c.login.Load(); l != nil {
		return l.name
	}
	return ""
}

// Request describes a request to the guard.
type Request struct {
	// Action and Object name the request in the audit log. Object defaults to Need.Range.
	Action, Object string
	// Need is the permission that the request needs, unless AnyUser is set or the caller is the
	// user named in the field Owner.
	Need    account.Need
	AnyUser bool
	Owner   string
	// Reveals, if not empty, makes the request need read permission too, because its outcome would
	// reveal something about the stored value. The text names the responsible part of the request, for
	// the error message.
	Reveals string
}

// Check returns nil if the caller may make the request now. Otherwise it returns a *replica.Error.
func (c *Caller) Check(ctx context.Context, r Request) error {
	accounts, err := c.guard.Accounts()
	if err != nil || !accounts.Enabled {
		return err
	}
	who, ok := c.Identity(accounts)
	if !ok {
		if who, err = c.logIn(ctx, accounts, r); err != nil {
			return err
		}
	}
	lacks := lacking(accounts, who, r)
	if lacks == "" {
		return nil
	}
	denial := &replica.Error{
		Kind:    replica.KindDenied,
		Lasting: true,
		Message: fmt.Sprintf("user %q has no grant to %s", who.Name, lacks),
	}
	c.record(who.Name, r, audit.Denied, denial.Message)
	return denial
}

// lacking describes the permission that a user lacks for a request. It returns "" if the request is allowed.
func lacking(accounts account.Set, who Identity, r Request) string {
	switch {
	case r.AnyUser || r.Owner == who.Name:
		return ""
	case !accounts.Allows(who.User, r.Need):
		return fmt.Sprintf("%s %v", r.Need.Action, r.Need.Range)
	case r.Reveals != "" && !accounts.Allows(who.User, account.Need{Action: account.Read, Range: r.Need.Range}):
		return fmt.Sprintf("read %v, which a request with %s needs", r.Need.Range, r.Reveals)
	}
	return ""
}

// May reports whether a caller that has passed Check also has permission n. It writes nothing to
// the audit log, so it can be used to filter a response.
func (c *Caller) May(n account.Need) bool {
	accounts, err := c.guard.Accounts()
	if err != nil || !accounts.Enabled {
		return err == nil
	}
	who, ok := c.Identity(accounts)
	return ok && accounts.Allows(who.User, n)
}

// RecordAct writes an administrative action of the caller to the audit log. The user name is empty
// if authentication was disabled.
func (c *Caller) RecordAct(r Request, outcome audit.Outcome, reason string) {
	name := ""
	if l := c.login.Load(); l != nil {
		name = l.name
	}
	c.record(name, r, outcome, reason)
}

func (c *Caller) record(user string, r Request, outcome audit.Outcome, reason string) {
	if r.Object == "" && !r.AnyUser {
		r.Object = r.Need.Range.String()
	}
	c.guard.Audit.Record(audit.Event{
		User:    user,
		Address: c.credentials.Address,
		Action:  r.Action,
		Object:  r.Object,
		Outcome: outcome,
		Reason:  reason,
	})
}
