package site

import (
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/format/linkstatus"
	"github.com/ringd/ringd/replica"
)

func TestReasonsOfAnotherSiteNeedNoText(t *testing.T) {
	detailed := func(code codes.Code, field string) error {
		s, err := status.New(code, "other words").WithDetails(&ringdv1.ErrorDetail{Field: field, Message: "other words"})
		if err != nil {
			t.Fatal(err)
		}
		return s.Err()
	}
	for want, answer := range map[replica.Reason]error{
		replica.ReasonDiverged:     detailed(codes.FailedPrecondition, "diverged"),
		replica.ReasonSiteNeedsTLS: status.Error(codes.Unauthenticated, "other words"),
		replica.ReasonNone:         detailed(codes.Unauthenticated, ""), // no login
	} {
		if got := new(siteClient).explain(answer); replica.ReasonOf(got) != want {
			t.Errorf("%v has become %#v, want reason %d", answer, got, want)
		}
	}
}

func TestADivergedLinkHasStoppedWhateverItsErrorSays(t *testing.T) {
	var table statusTable
	table.mu.entries = map[linkedTypeID]statusEntry{}
	table.setError(linkedTypeID{}, replica.ReasonDiverged.Errorf("other words"))
	reported := flowOf(&ringdv1.LineReport{CellsFailing: 1, Error: "other words", Diverged: true}, 1, 0)
	reopened := []connectionStatus{{Cells: []int{0}, Outgoing: flowOf(nil, 1, 0)}}
	for name, entry := range map[string]statusEntry{
		"refused":     table.mu.entries[linkedTypeID{}],
		"failing":     {Lines: []connectionStatus{{Cells: []int{0}, Outgoing: reported}}},
		"reopened":    {Lines: reopened, Faults: flowFailures{Outgoing: flowFailure{Error: "other words", Diverged: true, Cells: 1, At: wallTime()}}},
		"release 0.6": {Error: "the histories of the sites have diverged: choose"},
	} {
		out := &ringdv1.LinkedType{Cells: 1}
		var linked state.LinkedType
		linked.Direction.Sends = true
		fillStatus(out, linked, []statusEntry{entry})
		if got := (linkstatus.Flow{LinkFlow: out.Outgoing, Type: out}).State(); got != linkstatus.Stopped {
			t.Errorf("%s: the link is %s", name, got)
		}
	}
}
