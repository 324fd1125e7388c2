package peer

import (
	"crypto/x509"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func newCA(t *testing.T) *certs.CA {
	ca, err := certs.NewCA(certs.CALifetime)
	if err != nil {
		t.Fatal(err)
	}
	return ca
}

// issue writes a certificate for member self into dir, and returns dir. A member's name is its id.
func issue(t *testing.T, dir string, ca *certs.CA, self byte, lifetime time.Duration, alsoTrusted ...*x509.Certificate) string {
	pair, err := ca.Member([]string{id(self).String()}, nil, lifetime)
	if err == nil {
		err = pair.Write(dir, append(alsoTrusted, ca.Cert)...)
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func withTLS(t *testing.T, dir string) func(*Config) {
	source, err := certs.Open(certs.Files{Dir: dir}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return func(c *Config) {
		c.BackoffMin, c.BackoffMax = time.Second, time.Second
		c.TLS = &TLS{Source: source, NameOf: func(id ring.MemberID) string {
			if id.IsZero() {
				return ""
			}
			return id.String()
		}}
	}
}

func wantTLSError(t *testing.T, err error, says string) {
	t.Helper()
	if !errors.Is(err, ErrTLS) || errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), says) {
		t.Errorf("got %v, want an ErrTLS that says %q", err, says)
	}
}

func TestDialerChecksTheName(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		ca := newCA(t)
		a := startMember(t, n, 1, echo{}, withTLS(t, issue(t, t.TempDir(), ca, 1, time.Hour)))
		b := startMember(t, n, 2, echo{}, withTLS(t, issue(t, t.TempDir(), ca, 3, time.Hour)))
		wantTLSError(t, get(t, a.ask(2, 0, store(1), time.Time{})).err, "not member")
		_, err := a.DialRaftTo(t.Context(), id(2), b.addr, "")
		wantTLSError(t, err, "not member")
	})
}

// delayed answers each request after a second, and counts the streams that it has seen.
type delayed struct {
	echo
	last    atomic.Value
	streams atomic.Int64
}

func (d *delayed) Receive(env replica.Envelope, back Answerer) {
	if d.last.Swap(back) != back {
		d.streams.Add(1)
	}
	time.AfterFunc(time.Second, func() { d.echo.Receive(env, back) })
}

// Either member gets a new certificate, and the old one expires. Requests are in flight all the time.
func TestRenewalFailsNoRequest(t *testing.T) {
	for _, renewed := range []byte{1, 2} {
		inMemory(t, func(t *testing.T, n *network) {
			ca, handler := newCA(t), new(delayed)
			dirs := map[byte]string{1: issue(t, t.TempDir(), ca, 1, time.Hour), 2: issue(t, t.TempDir(), ca, 2, time.Hour)}
			issue(t, dirs[renewed], ca, renewed, 5*time.Second)
			a := startMember(t, n, 1, echo{}, withTLS(t, dirs[1]))
			startMember(t, n, 2, handler, withTLS(t, dirs[2]))
			var outcomes []<-chan outcome
			for i := range 100 {
				if i == 20 {
					issue(t, dirs[renewed], ca, renewed, time.Hour)
				}
				outcomes = append(outcomes, a.ask(2, 0, store(1), time.Time{}))
				time.Sleep(100 * time.Millisecond) // virtual time
			}
			for i, o := range outcomes {
				if err := get(t, o).err; err != nil {
					t.Errorf("member %d renewed: request %d: %v", renewed, i, err)
				}
			}
			if got := handler.streams.Load(); got != 2 {
				t.Errorf("member %d renewed: %d streams were used, want 2", renewed, got)
			}
		})
	}
}

func TestDialerLeavesAMemberWhoseCAWasRemoved(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		ca, other := newCA(t), newCA(t)
		dir := issue(t, t.TempDir(), ca, 1, time.Hour, other.Cert)
		a := startMember(t, n, 1, echo{}, withTLS(t, dir))
		handler := echo{control: func(string, []byte) ([]byte, error) { return nil, nil }}
		b := startMember(t, n, 2, handler, withTLS(t, issue(t, t.TempDir(), other, 2, time.Hour, ca.Cert)))
		go b.RaftConns("").Accept()
		raft, raftErr := a.DialRaftTo(t.Context(), id(2), b.addr, "")
		_, callErr := a.Call(t.Context(), b.addr, "any", nil)
		if err := errors.Join(raftErr, callErr, get(t, a.ask(2, 0, store(1), time.Time{})).err, certs.WriteTrusted(dir, ca.Cert)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(certs.Grace) // virtual time
		wantTLSError(t, get(t, a.ask(2, 0, store(1), time.Time{})).err, "not trusted here")
		_, err := a.Call(t.Context(), b.addr, "any", nil)
		wantTLSError(t, err, "not trusted here")
		if _, err := raft.Write([]byte("x")); err == nil {
			t.Error("the raft connection is still open")
		}
	})
}
