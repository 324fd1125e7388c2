package proctest

import (
	"os"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/testing/process"
)

// Main runs a package's tests. It hides the configuration of whoever runs them from ringctl.
func Main(m *testing.M) {
	_ = os.Setenv("RINGCTL_CONFIG", os.DevNull) // fails only for a malformed name
	os.Exit(m.Run())
}

// Ctl runs ringctl for a test. The test may change the fields of its copy.
type Ctl struct{ process.Ctl }

// NewCtl returns the ringctl of the present source, with these flags for each run.
func NewCtl(t testing.TB, flags ...string) Ctl {
	t.Helper()
	return Ctl{process.Ctl{Program: Binary(t, "ringctl"), Flags: flags}}
}

// Ctl returns a ringctl that connects to the members that run now, and gives each request a generous timeout.
func (c *Cluster) Ctl() Ctl {
	c.t.Helper()
	ctl := NewCtl(c.t, "--addr", strings.Join(c.Addrs(), ","), "--timeout", Within.String())
	if dir := c.Members[0].ClientTLSDir; dir != "" {
		ctl.Flags = append(ctl.Flags, "--tls-dir", dir)
	}
	return ctl
}

// Must runs ringctl, and ends the test unless it succeeds.
func (c Ctl) Must(t testing.TB, args ...string) process.Result {
	t.Helper()
	r := c.Run(t.Context(), args...)
	if r.Err != nil {
		t.Fatalf("ringctl %q: %v\n%s", args, r.Err, r.Stdout)
	}
	return r
}
