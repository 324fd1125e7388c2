package peer

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/ring"
)

// confirmAll is a TopicsHandler.
func confirmAll(_ context.Context, link peerpb.PeerTopics_LinkServer, _ context.CancelCauseFunc) {
	for frame, err := link.Recv(); err == nil; frame, err = link.Recv() {
		_ = link.Send(&peerpb.Deliveries{Confirmed: frame.Serial})
	}
}

func TestTopicsCheckTheirPeer(t *testing.T) {
	laterStart := func(c *Config) { c.AgreedStarts = func(ring.MemberID) uint64 { return 2 } }
	for name, test := range map[string]struct {
		a, b         func(*Config) // the dialer, and the dialed member
		aCert, bCert byte          // whom their certificates name, if they have any
		want         string
	}{
		"another cluster":       {b: func(c *Config) { c.ClusterID = func() string { return "c2" } }, want: "is of cluster c1"},
		"moved":                 {b: func(c *Config) { c.Self = id(3) }, want: "the address has moved"},
		"an old dialer":         {b: laterStart, want: "start 2 is recorded"},
		"an old member":         {a: laterStart, want: "start 2 is recorded"},
		"the dialer's identity": {aCert: 3, bCert: 2, want: "not member"},
		"the member's identity": {aCert: 1, bCert: 3, want: "not member"},
	} {
		inMemory(t, func(t *testing.T, n *network) {
			if ca := newCA(t); test.aCert != 0 {
				test.a, test.b = withTLS(t, issue(t, t.TempDir(), ca, test.aCert, time.Hour)), withTLS(t, issue(t, t.TempDir(), ca, test.bCert, time.Hour))
			}
			a, b := startMember(t, n, 1, echo{}, test.a), startMember(t, n, 2, echo{}, test.b)
			n.set(id(2), b.addr)
			if _, err := a.DialTopics(t.Context(), id(2)); err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("%s: got %v, want %q", name, err, test.want)
			}
		})
	}
}

func TestTopicsLoseTheirLinkWithTheCertificate(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		ca, began := newCA(t), time.Now()
		a := startMember(t, n, 1, echo{}, withTLS(t, issue(t, t.TempDir(), ca, 1, time.Hour)))
		startMember(t, n, 2, echo{}, withTLS(t, issue(t, t.TempDir(), ca, 2, time.Minute)))
		link, err := a.DialTopics(t.Context(), id(2))
		if err != nil {
			t.Fatal(err)
		}
		_ = link.Send(&peerpb.Interests{Serial: 7})
		if got, err := link.Recv(); got.GetConfirmed() != 7 {
			t.Fatalf("got %v, %v", got, err)
		}
		if _, err := link.Recv(); err == nil || time.Since(began).Round(10*time.Second) != time.Minute {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
	})
}
