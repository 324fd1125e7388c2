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
	ofRelease06 := *plain
	ofRelease06.Message += "; if the owners are only slow, a longer timeout helps"
	for _, e := range []*replica.Error{reworded, &ofRelease06} {
		if got := r.withAdvice(e, quorum.View{}); got.Message != e.Message {
			t.Errorf("%q has become %q", e, got)
		}
	}
}
