package certs

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"time"
)

const (
	// CALifetime is the default lifetime of a CA. It is long, because a new CA has to reach every client.
	CALifetime = 10 * Lifetime
	// Lifetime is the default lifetime of the certificate of a member or client.
	Lifetime = 365 * 24 * time.Hour
	// backdate is how long before its creation a certificate is valid, so that a host with a slow clock accepts it.
	backdate = 24 * time.Hour
)

// Pair is a certificate with its private key.
type Pair struct {
	Cert *x509.Certificate
	key  any
}

// CA is a certificate authority. The certificates that it issues expire no later than its own.
type CA struct{ Pair }

// NewCA returns a CA with a new key.
func NewCA(lifetime time.Duration) (*CA, error) {
	pair, err := issue(nil, lifetime, &x509.Certificate{
		// The random suffix distinguishes CAs in error messages.
		Subject:  pkix.Name{CommonName: "ringd CA " + rand.Text()[:8]},
		KeyUsage: x509.KeyUsageCertSign, IsCA: true, MaxPathLenZero: true,
	})
	if err != nil {
		return nil, err
	}
	return &CA{pair}, nil
}

var hostName = regexp.MustCompile(`^(\*\.)?[\w-]+(\.[\w-]+)*$`)

// Member issues a certificate for the members with the given names. Hosts are the DNS names and IP
// addresses at which clients reach them.
func (ca *CA) Member(names, hosts []string, lifetime time.Duration) (Pair, error) {
	if len(names) == 0 {
		return Pair{}, errors.New("the name of the member is missing")
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: names[0]}, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, name := range names {
		if name == "" || strings.Contains(strings.TrimSuffix(name, "*"), "*") {
			return Pair{}, fmt.Errorf("%q names no member: use a member's --name, or a prefix followed by *, such as ringd-*", name)
		}
		template.URIs = append(template.URIs, memberURI(name))
	}
	for _, host := range hosts {
		switch ip := net.ParseIP(host); {
		case ip != nil:
			template.IPAddresses = append(template.IPAddresses, ip)
		case hostName.MatchString(host):
			template.DNSNames = append(template.DNSNames, host)
		default:
			return Pair{}, fmt.Errorf("%q is not a valid host: use a DNS name or an IP address, without a port", host)
		}
	}
	return issue(ca, lifetime, template)
}

// Client issues a certificate for a user.
func (ca *CA) Client(user string, lifetime time.Duration) (Pair, error) {
	if user == "" {
		return Pair{}, errors.New("the name of the user is missing")
	}
	return issue(ca, lifetime, &x509.Certificate{
		Subject: pkix.Name{CommonName: user}, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
}

// issue makes a key and a certificate from template. If ca is nil, the certificate signs itself.
// Keys are ECDSA P-256, which the TLS library of every language accepts.
func issue(ca *CA, lifetime time.Duration, template *x509.Certificate) (Pair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Pair{}, err
	}
	now := time.Now()
	template.NotBefore = now.Add(-backdate)
	template.NotAfter = now.Add(lifetime)
	template.BasicConstraintsValid = true
	signer := Pair{template, key}
	if ca != nil {
		signer = ca.Pair
		template.URIs = append(template.URIs, issuedURI(now))
		if now.After(ca.Cert.NotAfter) {
			return Pair{}, fmt.Errorf("the CA expired at %s: make a new one", formatTime(ca.Cert.NotAfter))
		}
		if template.NotAfter.After(ca.Cert.NotAfter) {
			template.NotAfter = ca.Cert.NotAfter
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, signer.Cert, key.Public(), signer.key)
	if err != nil {
		return Pair{}, err
	}
	cert, err := x509.ParseCertificate(der)
	return Pair{cert, key}, err
}

// LocalHosts returns the hosts at which a client reaches a member on its own machine.
func LocalHosts() []string { return []string{"localhost", "127.0.0.1", "::1"} }

// Hosts returns the DNS names and IP addresses in cert.
func Hosts(cert *x509.Certificate) []string {
	hosts := append([]string{}, cert.DNSNames...)
	for _, ip := range cert.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts
}
