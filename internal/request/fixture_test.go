package request

import (
	"context"
	"reflect"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// instantMember is a member that answers at once. Its methods beyond those below panic.
type instantMember struct {
	Member
	state   *state.State
	result  quorum.Result // of Get and Write
	sendErr error
	endSent func() // ends the last write of SendThen
}

func newInstant() *instantMember {
	return &instantMember{state: &state.State{
		Ring:        must(ring.New(ring.Config{Seed: 1, Partitions: 8, Replicas: 1})),
		Settings:    state.DefaultSettings(),
		BucketTypes: map[string]replica.BucketType{replica.DefaultBucketType: replica.NewBucketType(replica.DefaultBucketType, 3)},
	}}
}

func (m *instantMember) State() *state.State { return m.state }

func (*instantMember) ContextKey() causal.ContextKey { return causal.NewContextKey([]byte("secret")) }

func (*instantMember) TimeOfDay() clock.Span { return clock.Exactly(time.Now()) }

func (m *instantMember) BucketType(_ context.Context, name string) (replica.BucketType, error) {
	return m.state.BucketTypes[name], nil
}

func (m *instantMember) Get(context.Context, replica.Get) (quorum.Result, error) {
	return m.result, nil
}

func (m *instantMember) Write(context.Context, replica.Write) (quorum.Result, error) {
	return m.result, nil
}

func (m *instantMember) SendThen(_ context.Context, _ replica.Write, ended func()) error {
	m.endSent = ended
	return m.sendErr
}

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
