package peer

import (
	"errors"
	"fmt"
	"testing"
)

func TestOnlyLastingRefusalsNeedAnOperator(t *testing.T) {
	for _, c := range []struct {
		sent error
		want bool
	}{
		{toStatus(refuseForNow("other words")), false},
		{toStatus(refuse("the member %q is unknown", "has begun its start")), true},
	} {
		received := fmt.Errorf("%w: %w", ErrUnreachable, fromStatus(c.sent))
		if got := needsOperator(received); got != c.want || !errors.Is(received, ErrRefused) {
			t.Errorf("%v needs an operator: %v, want a refusal and %v", received, got, c.want)
		}
	}
}
