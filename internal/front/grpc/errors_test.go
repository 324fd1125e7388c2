package grpc

import (
	"testing"

	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
)

func TestAStatusStillSaysThatAChangeMayHaveBeenMade(t *testing.T) {
	lost := &replica.Error{Kind: replica.KindUnavailable, Message: "the leader is gone", MaybeApplied: true}
	if d := request.Detail(ErrorOf(StatusOf(lost))); !d.MaybeApplied || d.Code != request.CodeUnavailable {
		t.Errorf("the detail is %v", d)
	}
}
