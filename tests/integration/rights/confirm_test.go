package rights_test

import (
	"testing"

	"google.golang.org/grpc"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
)

func TestAWriterCanConfirmOnlyItsOwnValue(t *testing.T) {
	t.Parallel()
	s, ctx := startSecured(t), t.Context()
	writer := s.NewUser(t, "writer", membertest.OneBucket("b"), membertest.ToWrite)
	key := &ringdv1.Key{Bucket: []byte("b"), Key: []byte("shared")}
	put := func(conn *grpc.ClientConn, k *ringdv1.Key, value string, replaces []byte) []byte {
		answer, err := ringdv1.NewKVClient(conn).Put(ctx, &ringdv1.PutRequest{Key: k, Value: []byte(value), Context: replaces})
		expect.NoError(t, err)
		return answer.Context
	}
	confirm := func(conn *grpc.ClientConn, k *ringdv1.Key, written []byte) (bool, error) {
		answer, err := ringdv1.NewRecordsClient(conn).Confirm(ctx, &ringdv1.ConfirmRequest{Key: k, Context: written})
		return answer.GetFound(), err
	}
	put(s.Admin, key, "another user's", nil)
	own := put(writer, key, "own", nil)
	found, err := confirm(writer, key, own)
	expect.NoError(t, err)
	expect.Equal(t, "the value beside another user's is found", found, true)

	put(s.Admin, key, "a later one", own)
	found, err = confirm(writer, key, own)
	expect.NoError(t, err)
	expect.Equal(t, "the replaced value is found", found, false)

	expect.Says(t, expect.ErrOf(confirm(writer, key, nil)), "context")
	expect.Says(t, expect.ErrOf(confirm(writer, membertest.KeyInBucket("b"), own)), "this very key")

	create := &ringdv1.CreateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "strict", Strict: true}}
	expect.NoError(t, expect.ErrOf(ringdv1.NewAdminClient(s.Admin).CreateBucketType(ctx, create)))
	key.BucketType = "strict"
	expect.Says(t, expect.ErrOf(confirm(s.Admin, key, put(s.Admin, key, "v", nil))), "is strict")
}
