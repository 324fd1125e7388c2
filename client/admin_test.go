package client_test

import (
	"context"
	"reflect"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// For each call of Admin: a read is tried at the next member after any failure that is not final. A change is only
// tried there if it certainly was not applied.
func TestWhichAdminCallsAreRepeated(t *testing.T) {
	reads := []string{"Members", "Plan", "ListBucketTypes", "DescribeBucketType", "Inspect", "GetSettings", "Transfers"}
	told := func(text string) error { return statusOf(parse(new(response), text).GetError()) }
	broken := status.Error(codes.Unavailable, "the connection broke")
	for _, test := range []struct {
		first        error // the second member's connection breaks
		read, change []any // the error, the number of calls, and MaybeApplied
	}{
		{broken, results(client.ErrUnavailable, 2, false), results(client.ErrUnknown, 1, true)},
		{told(unavailable), results(client.ErrUnavailable, 2, false), results(client.ErrUnknown, 2, true)},
		{told(`error{code:13}`), results(client.ErrInternal, 2, false), results(client.ErrInternal, 1, false)},
		{told(`error{code:14 lasting:true}`), results(client.ErrUnavailable, 1, false), results(client.ErrUnavailable, 1, false)},
		{told(denied), results(client.ErrDenied, 1, false), results(client.ErrDenied, 1, false)},
	} {
		with(t, 2, func(t *testing.T, f *cluster) {
			calls := 0
			usedByClient := func(method string) bool { return method == "Status" || method == "Ring" }
			c := f.client(t, intercept(func(_ context.Context, method string, _ any) error {
				if usedByClient(method) {
					return nil
				}
				if calls++; calls == 1 {
					return test.first
				}
				return broken
			}))
			defer c.Close()
			for _, m := range ringdv1.Admin_ServiceDesc.Methods {
				if usedByClient(m.MethodName) {
					continue
				}
				calls = 0
				method := reflect.ValueOf(c.Admin()).MethodByName(m.MethodName)
				err, _ := method.Call([]reflect.Value{reflect.ValueOf(t.Context()), reflect.New(method.Type().In(1).Elem())})[1].Interface().(error)
				want := test.change
				if slices.Contains(reads, m.MethodName) {
					want = test.read
				}
				same(t, results(err, calls, details(t, err).MaybeApplied), want...)
			}
		})
	}
}

// Reads and changes succeed although the first member has stopped answering.
func TestAdminAvoidsAPausedMember(t *testing.T) {
	with(t, 2, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		<-time.After(5 * time.Second)
		f.members[0].pause()
		is(t, errOf(c.Admin().Ring(t.Context(), &ringdv1.RingRequest{})), nil)
		is(t, errOf(c.Admin().Commit(t.Context(), &ringdv1.CommitRequest{})), nil)
		began := time.Now() // the member is now suspected, and is asked last
		same(t, results(errOf(c.Admin().Commit(t.Context(), &ringdv1.CommitRequest{})), time.Since(began)), nil, time.Duration(0))
	})
}
