package peer

import (
	"errors"
	"fmt"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func TestOnlyLastingRefusalsNeedAnOperator(t *testing.T) {
	ofRelease06 := func(text string) error { return status.Error(codes.FailedPrecondition, text) }
	for _, c := range []struct {
		sent error
		want bool
	}{
		{toStatus(refuseForNow("other words")), false},
		{toStatus(refuse("the member %q is unknown", "has begun its start")), true},
		{ofRelease06("member 1 has not joined a cluster yet"), false},
		{ofRelease06("member 1 has begun its start 2 since"), false},
		{ofRelease06("the address has moved"), true},
	} {
		received := fmt.Errorf("%w: %w", ErrUnreachable, fromStatus(c.sent))
		if got := needsOperator(received); got != c.want || !errors.Is(received, ErrRefused) {
			t.Errorf("%v needs an operator: %v, want a refusal and %v", received, got, c.want)
		}
	}
}
