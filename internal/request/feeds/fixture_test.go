package feeds

import (
	"reflect"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// fakeMember has the default bucket type and an exact clock. Its other methods panic.
type fakeMember struct{ checks.Member }

func (fakeMember) State() *state.State {
	t := replica.NewBucketType(replica.DefaultBucketType, 3)
	return &state.State{BucketTypes: map[string]replica.BucketType{t.Name: t}}
}

func (fakeMember) ContextKey() causal.ContextKey { return causal.NewContextKey([]byte("secret")) }

func (fakeMember) TimeOfDay() clock.Span { return clock.Exactly(time.Now()) }

// objectOf returns an object whose siblings were written concurrently.
func objectOf(siblings ...causal.Sibling) causal.Object {
	var o causal.Object
	for i, s := range siblings {
		s.Dot, s.ValueSize = causal.Dot{Actor: causal.Actor(i + 1), Counter: 1}, len(s.Value)
		o = causal.Write(o, causal.Context{}, s)
	}
	return o
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
