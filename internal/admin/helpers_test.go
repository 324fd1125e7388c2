package admin

import (
	"context"
	"fmt"
	"reflect"
	"testing"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// baseMember is embedded by the tests' members. It has an exact clock, and knows of no incomplete owner. A call of a
// method that neither it nor the member has panics.
type baseMember struct{ Backend }

func (baseMember) TimeOfDay() clock.Span { return clock.Exactly(clock.Now()) }

func (baseMember) Spread() {}

func (baseMember) HasLosers(context.Context, string) (bool, error) { return false, nil }

func (baseMember) IncompleteOwners(context.Context) map[ring.PartitionID][]ring.MemberID { return nil }

var errInjected = &replica.Error{Kind: replica.KindUnavailable, Message: "injected"}

// message returns the message that text describes in protobuf's text format.
func message[T any](text string) *T {
	m := new(T)
	if err := prototext.Unmarshal([]byte(text), any(m).(proto.Message)); err != nil {
		panic(fmt.Sprintf("%s: %v", text, err))
	}
	return m
}

// wantMessage checks that got is the message that want describes in protobuf's text format.
func wantMessage[T any](t *testing.T, got *T, want string) {
	t.Helper()
	if !proto.Equal(any(got).(proto.Message), any(message[T](want)).(proto.Message)) {
		t.Errorf("\n got %v\nwant %v", got, message[T](want))
	}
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

// detailOf returns the detail of an error that a service returned, or nil if err is nil.
func detailOf(err error) *ringdv1.ErrorDetail {
	if err == nil {
		return nil
	}
	for _, d := range status.Convert(err).Details() {
		return d.(*ringdv1.ErrorDetail)
	}
	return &ringdv1.ErrorDetail{Message: "no detail in: " + err.Error()}
}
