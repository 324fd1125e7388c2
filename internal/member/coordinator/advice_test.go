package coordinator

import (
	"testing"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

func TestAnErrorIsAdvisedOnce(t *testing.T) {
	r := newRig(t)
	plain := &replica.Error{Kind: replica.KindUnknown, Message: "too late", Needed: 2, Got: 1}
	reworded := r.withAdvice(plain, quorum.View{})
	if reworded.Message == plain.Message {
		t.Fatalf("%q has got no advice", plain)
	}
	reworded.Message = "other words"
	if got := r.withAdvice(reworded, quorum.View{}); got.Message != "other words" {
		t.Errorf("the advised error has become %q", got)
	}
}
