package command

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/clustertest"
)

// patient is the time limit of a request to a real member, and of waiting for one.
const patient = time.Minute

// embedded runs commands against a real member in this process. Feeds and services need one.
type embedded struct{ *session }

// startEmbedded starts a cluster with eight partitions.
func startEmbedded(t *testing.T, members []devcluster.Member) embedded {
	c := clustertest.Start(t, devcluster.Config{Members: members, Partitions: 8})
	return embedded{&session{t: t, in: strings.NewReader(""), env: map[string]string{addrVariable: c.Addresses()[0]}}}
}

// sub returns a copy of e for a subtest.
func (e embedded) sub(t *testing.T) embedded {
	s := *e.session
	s.t = t
	return embedded{&s}
}

// words splits a command line at its blanks, and adds further arguments and a generous timeout.
func words(line string, more ...string) []string {
	return append(append(strings.Fields(line), more...), "--timeout", patient.String())
}

// prints checks the output of a command that has to succeed.
func (e embedded) prints(want, line string, more ...string) {
	e.t.Helper()
	if got := e.ok(words(line, more...)...); got != want {
		e.t.Errorf("ringctl %s prints\n%q, want\n%q", line, got, want)
	}
}

// writerFunc is an output that a test watches or breaks.
type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// interruptAt returns a context that ends, as with Ctrl-C, when a command has written text to the returned output.
func interruptAt(t *testing.T, text string, to *lockedBuffer) (context.Context, io.Writer) {
	ctx, cancel := context.WithTimeout(t.Context(), patient)
	t.Cleanup(cancel)
	return ctx, writerFunc(func(p []byte) (int, error) {
		n, err := to.Write(p)
		if strings.Contains(to.String(), text) {
			cancel()
		}
		return n, err
	})
}
