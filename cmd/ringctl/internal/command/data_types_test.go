package command

import (
	"io"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

// pausing is an output whose reader pauses before it takes the first line, as less does.
type pausing struct {
	io.Writer
	pause time.Duration
}

func (w *pausing) Write(p []byte) (int, error) {
	time.Sleep(w.pause)
	w.pause = 0
	return w.Writer.Write(p)
}

// TestTimeoutIsOfEachRequest: --timeout bounds each request. A command that makes many requests, or waits for
// the reader of its output, may take longer.
func TestTimeoutIsOfEachRequest(t *testing.T) {
	s := startReal(t)
	const sets = "--bucket-type=sets"
	s.ok(words("bucket-type create sets --data set")...)
	s.ok(words("set add b letters a b c d e f g", sets)...)
	s.member.setHook(func(r *ringdv1.PipelineRequest) *ringdv1.ErrorDetail {
		if fetch := r.GetFetch(); fetch != nil && !fetch.CountOnly {
			fetch.Limit = 3 // so that the elements come in several pages
		}
		return nil
	})
	s.withFakeClock(func(s *session) {
		var out lockedBuffer
		const timeout = time.Second
		s.out = &pausing{&out, timeout + timeout/10}
		code, _, errOut := s.run("set", "members", "b", "letters", sets, "--timeout", timeout.String())
		if got := out.String(); code != exit.OK || got != "a\nb\nc\nd\ne\nf\ng\n" {
			s.t.Errorf("exit code %d, the elements are %q\n%s", code, got, errOut)
		}
	})
	if got := s.ok("set", "size", "b", "letters", sets); got != "7\n" {
		t.Errorf("the size is %q", got)
	}
}

func TestObjectIsNotReadAsAnotherDataType(t *testing.T) {
	s := startReal(t)
	s.ok(words("bucket-type create counters --data counter")...)
	s.ok(words("counter increment b k --bucket-type counters")...)
	for _, read := range []string{"set members", "map value", "flag value", "register value", "hll value"} {
		s.fails(exit.Usage, "has the data type counter", words(read+" b k --bucket-type counters")...)
	}
}

func TestIncrementPrintsTheCountIfAsked(t *testing.T) {
	s := embedded{startReal(t)}
	s.ok(words("bucket-type create counters --data counter")...)
	const increment = "counter increment b k --bucket-type counters "
	s.prints("", increment+"5")
	s.prints("6\n", increment+"--print")
	s.prints("{\n  \"value\": 16\n}\n", increment+"10 --print --delivery exactly-once -o json")
	s.fails(exit.Usage, "at most once", words(increment+"--print --delivery at-most-once")...)

	s.member.setHook(func(r *ringdv1.PipelineRequest) *ringdv1.ErrorDetail {
		if r.GetFetch() != nil {
			return fakecluster.Refuse(codes.PermissionDenied, "no grant to read")
		}
		return nil
	})
	s.prints("", increment)
	s.fails(exit.Unknown, "the increment was acknowledged", words(increment+"--print")...)
}
