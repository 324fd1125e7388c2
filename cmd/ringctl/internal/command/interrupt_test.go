package command

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

// stalledPipe is a pipe whose other end does nothing. Its first use interrupts the command.
type stalledPipe struct {
	t         *testing.T
	interrupt context.CancelFunc
}

func (p stalledPipe) Read([]byte) (int, error) {
	p.interrupt()
	<-p.t.Context().Done()
	return 0, io.ErrClosedPipe
}

func (p stalledPipe) Write(text []byte) (int, error) { return p.Read(text) }

func TestSignalEndsACommandThatWaitsForAPipe(t *testing.T) {
	for _, line := range []string{
		"export --bucket b", "keys b", "get b k", "put b k -", "import - --bucket b", "delete b --stdin",
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			s := startReal(t)
			s.ok("put", "b", "k", "v")
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			pipe := stalledPipe{t, interrupt}
			s.in = pipe
			s.out = pipe
			code, _, errOut := s.runContext(ctx, words(line)...)
			if code != exit.Failed || !strings.Contains(errOut, "interrupted") {
				t.Errorf("exit code %d, with %q", code, errOut)
			}
		})
	}
}

func TestDeleteIgnoresAKeyThatIsCutOff(t *testing.T) {
	s := startReal(t)
	s.ok("put", "b", "user1", "v")
	fullBatch := strings.Repeat("other\n", 999) + "user1"
	s.in = io.MultiReader(strings.NewReader(fullBatch), iotest.ErrReader(errors.New("broken")))
	s.fails(exit.Failed, "broken", "delete", "b", "--stdin")
	s.ok("get", "b", "user1")
}
