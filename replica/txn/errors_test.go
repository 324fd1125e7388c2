package txn_test

import (
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
)

func TestAWholeThatWasNotAppliedIsNotCalledUnknown(t *testing.T) {
	for part, want := range map[string]string{
		"too late: the outcome is unknown":              "too late",
		"too late: the outcome is unknown; wait longer": "too late; wait longer",
	} {
		whole := txn.WithOutcome(&replica.Error{Kind: replica.KindUnknown, Message: part, MaybeApplied: true}, false).(*replica.Error)
		if whole.Kind != replica.KindUnavailable || whole.MaybeApplied || whole.Message != want {
			t.Errorf("%q becomes %+v", part, *whole)
		}
	}
}
