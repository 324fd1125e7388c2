package proctest

import (
	"crypto/x509"
	"testing"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/ringd/ringd/internal/access/certs"
)

// CA issues certificates into directories that end with the test.
type CA struct {
	*certs.CA
	t testing.TB
}

// NewCA returns a new CA.
func NewCA(t testing.TB) *CA {
	t.Helper()
	return NewCAFor(t, certs.CALifetime)
}

// NewCAFor returns a new CA that ends after the given time.
func NewCAFor(t testing.TB, lifetime time.Duration) *CA {
	t.Helper()
	ca, err := certs.NewCA(lifetime)
	if err != nil {
		t.Fatal(err)
	}
	return &CA{ca, t}
}

// MemberDir returns a directory for --tls-dir of a member on 127.0.0.1, or on one of the given hosts.
func (ca *CA) MemberDir(name string, hosts ...string) string {
	return ca.Dir(ca.Member([]string{name}, append([]string{"127.0.0.1", "localhost"}, hosts...), certs.Lifetime))
}

// ClientDir returns a directory for --tls-dir of a user.
func (ca *CA) ClientDir(user string) string { return ca.Dir(ca.Client(user, certs.Lifetime)) }

// Dir takes the results of issuing a certificate, and returns a directory that has the certificate and trusts ca.
func (ca *CA) Dir(pair certs.Pair, err error) string {
	ca.t.Helper()
	dir := ca.t.TempDir()
	if err == nil {
		err = pair.Write(dir, ca.Cert)
	}
	if err != nil {
		ca.t.Fatal(err)
	}
	return dir
}

// Trusted makes dir trust ca and the other given CAs, and returns dir.
func (ca *CA) Trusted(dir string, others ...*x509.Certificate) string {
	ca.t.Helper()
	if err := certs.WriteTrusted(dir, append(others, ca.Cert)...); err != nil {
		ca.t.Fatal(err)
	}
	return dir
}

// TLS gives the process a certificate of ca. This package then connects to it as the user "admin".
func TLS(ca *CA) Option {
	return func(p *Process) {
		p.TLSDir, p.ClientTLSDir = ca.MemberDir(p.Name, p.Host), ca.ClientDir("admin")
		p.Args = append(p.Args, "--tls-dir", p.TLSDir)
	}
}

// StartTLS does what Start does, with certificates of ca.
func StartTLS(t testing.TB, ca *CA, n int, args ...string) *Cluster {
	t.Helper()
	return StartWith(t, n, Args(args...), TLS(ca))
}

// Credentials returns credentials with the files that dir has now. If dir is empty, they are for plain connections.
func Credentials(t testing.TB, dir string) credentials.TransportCredentials {
	t.Helper()
	if dir == "" {
		return insecure.NewCredentials()
	}
	source, err := certs.Open(certs.Files{Dir: dir}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return credentials.NewTLS(source.Current().ClientConfig(""))
}
