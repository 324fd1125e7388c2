package certs

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"
)

// A certificate names a member by a URI, because a CA puts no such URI into a certificate unless it
// is asked to. A DNS name or a common name would let every web server with a certificate from the
// same CA pass as a member.
const (
	memberScheme = "ringd"
	memberHost   = "member"
)

func memberURI(name string) *url.URL {
	path := "/" + name
	// RawPath keeps a "*" readable. Package url ignores it if the name needs escaping.
	return &url.URL{Scheme: memberScheme, Host: memberHost, Path: path, RawPath: path}
}

// Identity is the subject of a certificate: members, a user, or nobody. At most one of Members and User is set.
type Identity struct {
	// Members lists member names. A name that ends in "*" matches all names with that prefix.
	Members []string
	User    string
	// Issued is when the certificate was issued, by the clock of its CA. It may be too early.
	Issued time.Time
}

// Identify returns the identity in the peer's verified certificate, or the zero Identity if the
// handshake has verified none.
func Identify(state tls.ConnectionState) Identity {
	if len(state.VerifiedChains) == 0 {
		return Identity{}
	}
	return NamedBy(state.VerifiedChains[0][0])
}

// NamedBy returns the identity that cert claims. It does not verify cert.
func NamedBy(cert *x509.Certificate) Identity {
	id := Identity{Issued: issuedAt(cert)}
	for _, u := range cert.URIs {
		if u.Scheme == memberScheme && u.Host == memberHost && len(u.Path) > 1 {
			id.Members = append(id.Members, u.Path[1:])
		}
	}
	if !id.IsMember() {
		id.User = cert.Subject.CommonName
	}
	return id
}

// IsMember reports whether id names at least one member.
func (id Identity) IsMember() bool { return len(id.Members) > 0 }

// CheckMember returns an error unless id names the member with the given name. If name is empty, any member will do.
func (id Identity) CheckMember(name string) error {
	if !id.IsMember() {
		return fmt.Errorf("the certificate names %v, and no member: a member's certificate must come from \"ringctl cert member\", or contain the URI %v", id, memberURI("NAME"))
	}
	matches := func(pattern string) bool {
		prefix, wild := strings.CutSuffix(pattern, "*")
		return name == pattern || (wild && strings.HasPrefix(name, prefix))
	}
	if name != "" && !slices.ContainsFunc(id.Members, matches) {
		return fmt.Errorf("the certificate names %v, not member %q", id, name)
	}
	return nil
}

// String returns id for messages, with its names quoted.
func (id Identity) String() string {
	switch {
	case len(id.Members) > 1:
		return fmt.Sprintf("members %q", id.Members)
	case id.IsMember():
		return fmt.Sprintf("member %q", id.Members[0])
	case id.User != "":
		return fmt.Sprintf("user %q", id.User)
	}
	return "nobody"
}
