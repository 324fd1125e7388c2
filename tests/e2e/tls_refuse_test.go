package e2e

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/internal/peer/wire"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/ring"
)

func TestTLSRefusals(t *testing.T) {
	t.Parallel()
	ca, other := proctest.NewCA(t), proctest.NewCA(t)
	secure, plain := proctest.StartTLS(t, ca, 1).Members[0], proctest.Start(t, 1).Members[0]
	t.Run("own certificate", func(t *testing.T) { refusedOwnCertificates(t, ca, other) })
	t.Run("members", func(t *testing.T) { refusedTLSMembers(t, ca, other, secure, plain) })
	t.Run("clients", func(t *testing.T) { refusedTLSClients(t, ca, other, secure, plain) })
	t.Run("service for members", func(t *testing.T) { refusedPeerCalls(t, ca, secure) })
	t.Run("HTTP", func(t *testing.T) { httpOverTLS(t, secure, plain) })
	audited, _ := os.ReadFile(filepath.Join(secure.Dir, "audit.log"))
	mustSay(t, string(audited), `"action":"connect"`, "expired at")
}

// bothSidesSay checks what a refused caller printed, and what the member p logged.
func bothSidesSay(t *testing.T, printed, callerSays string, p *proctest.Process, memberSays string) {
	t.Helper()
	mustSay(t, printed, callerSays)
	memberSays = strings.ReplaceAll(memberSays, `"`, `\"`)
	says(t, p, memberSays)
	for _, side := range [][3]string{{"caller", printed, callerSays}, {"member", p.Log(), memberSays}} {
		for line := range strings.Lines(side[1]) {
			if strings.Contains(line, side[2]) {
				t.Logf("%s: %s", side[0], strings.TrimSpace(line))
				break
			}
		}
	}
}

// A member does not start with a certificate that the others would refuse.
func refusedOwnCertificates(t *testing.T, ca, other *proctest.CA) {
	for words, dir := range map[string]string{
		"needs three files":                   ca.Trusted(t.TempDir()),
		"expired at":                          ca.Dir(ca.Member([]string{"new"}, nil, -time.Hour)),
		"not trusted here":                    ca.Dir(other.Member([]string{"new"}, nil, time.Hour)),
		`names user "new", and no member`:     ca.ClientDir("new"),
		`names member "m7", not member "new"`: ca.MemberDir("m7"),
	} {
		p := proctest.New(t, "new", t.TempDir())
		mustSay(t, p.StartRefused("--tls-dir", dir, "--bootstrap"), words)
		if left, _ := os.ReadDir(p.Dir); len(left) > 0 {
			t.Errorf("%s: the data directory has %v", words, left)
		}
	}
}

// A new member neither joins, nor begins a second cluster.
func refusedTLSMembers(t *testing.T, ca, other *proctest.CA, secure, plain *proctest.Process) {
	join := func(to *proctest.Process, args ...string) string {
		return proctest.New(t, "new", t.TempDir()).StartRefused(append(args, "--bootstrap", "--join", to.At.GRPC)...)
	}
	bothSidesSay(t, join(secure), "requires TLS", secure, "requires TLS")
	bothSidesSay(t, join(plain, "--tls-dir", ca.MemberDir("new")), "does not use TLS", plain, "uses TLS, and this member does not")
	foreign := other.MemberDir("new")
	bothSidesSay(t, join(secure, "--tls-dir", foreign, "--tls-transition"), "not trusted here", secure, "does not accept this side's certificate")
	bothSidesSay(t, join(secure, "--tls-dir", ca.Trusted(foreign, other.Cert)), "unknown certificate authority", secure, `member "new" is from the CA`)
}

func refusedTLSClients(t *testing.T, ca, other *proctest.CA, secure, plain *proctest.Process) {
	status := func(to *proctest.Process, args ...string) string {
		args = append(args, "--addr", to.At.GRPC, "--timeout", "30s", "status")
		out, err := proctest.NewCtl(t).Command(within(t), args...).CombinedOutput()
		if err == nil {
			t.Errorf("ringctl %v was not refused", args)
		}
		return string(out)
	}
	bothSidesSay(t, status(secure), "requires TLS", secure, "requires TLS")
	bothSidesSay(t, status(plain, "--tls-dir", secure.ClientTLSDir), "does not use TLS", plain, "uses TLS, and this member does not")
	bothSidesSay(t, status(secure, "--tls-dir", ca.Dir(ca.Client("late", -time.Hour))), "expired", secure, `user "late" expired at`)
	bothSidesSay(t, status(secure, "--tls-dir", ca.Dir(other.Client("far", time.Hour))), "unknown certificate authority", secure, `user "far" is from the CA`)
}

// ringd does not start with these certificates, so the test makes the calls of a member itself.
func refusedPeerCalls(t *testing.T, ca *proctest.CA, secure *proctest.Process) {
	dial := func(dir string) *grpc.ClientConn {
		at := proctest.At(secure.Name, secure.At)
		at.ClientTLSDir = dir
		return proctest.Conn(t, at)
	}
	helloOf := func(id ring.MemberID) *peerpb.Hello {
		return &peerpb.Hello{Member: id[:], WireMin: wire.VersionMin, WireMax: wire.VersionMax}
	}
	m0, err := ring.ParseMemberID(proctest.Status(t, secure).Members[0].Id)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ dir, callerSays, memberSays string }{
		{ca.Trusted(t.TempDir()), "no certificate was presented", ""},
		{ca.ClientDir("m0"), `names user "m0", and no member`, ""},
		{ca.MemberDir("m7"), `names member "m7", not member "m0"`, ""},
		{ca.Dir(ca.Member([]string{"m0"}, nil, -time.Hour)), "expired certificate", `member "m0" expired at`},
	} {
		// In all three methods, the first message has the hello.
		for method, first := range map[string]any{
			peerpb.Peer_Control_FullMethodName:  &peerpb.ControlRequest{Hello: helloOf(m0)},
			peerpb.Peer_Exchange_FullMethodName: &peerpb.Frame{Hello: helloOf(m0)},
			peerpb.Peer_Raft_FullMethodName:     &peerpb.Bytes{Hello: helloOf(m0)},
		} {
			err := dial(c.dir).Invoke(within(t), method, first, new(peerpb.ControlResponse))
			bothSidesSay(t, fmt.Sprint(err), c.callerSays, secure, cmp.Or(c.memberSays, c.callerSays))
		}
	}
	stranger := ring.MemberID{1}
	body, _ := json.Marshal(map[string]any{"from": stranger, "member": state.Member{ID: stranger, Name: "m8"}})
	answer, err := peerpb.NewPeerClient(dial(ca.MemberDir("m7"))).Control(within(t), &peerpb.ControlRequest{Hello: helloOf(stranger), Kind: "join", Body: body})
	bothSidesSay(t, fmt.Sprint(string(answer.GetBody()), err), `not member \"m8\"`, secure, `names member "m7", not member "m8"`)
}

func httpOverTLS(t *testing.T, secure, plain *proctest.Process) {
	source, err := certs.Open(certs.Files{CA: filepath.Join(secure.TLSDir, certs.CAFile)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	browser := &http.Client{Timeout: proctest.Within, Transport: &http.Transport{
		TLSClientConfig: source.Current().ClientConfig("127.0.0.1"), DisableKeepAlives: true,
	}}
	for url, words := range map[string]string{
		"https://" + secure.At.HTTP: "ringd_certificate_expiry_timestamp_seconds",
		"http://" + secure.At.HTTP:  "requires TLS",
		"https://" + plain.At.HTTP:  "HTTP response to HTTPS client",
	} {
		var body []byte
		answer, err := browser.Get(url + "/metrics")
		if err == nil {
			body, err = io.ReadAll(answer.Body)
			answer.Body.Close()
		}
		mustSay(t, fmt.Sprint(string(body), err), words)
	}
}
