package membertest

import (
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/wait"
)

// StrictClient calls the KV service of one member for keys of one strict bucket type.
type StrictClient struct {
	ringdv1.KVClient
	t          *testing.T
	bucketType string
}

// Patient is the timeout of requests that have to succeed on a busy machine too.
var Patient = durationpb.New(time.Minute)

// StrictClientOf returns a StrictClient for a member without TLS.
func StrictClientOf(t *testing.T, m *Member, bucketType string) StrictClient {
	return StrictClient{ringdv1.NewKVClient(Dial(t, m, "")), t, bucketType}
}

// CreateStrict creates a strict bucket type through the Admin service.
func CreateStrict(t *testing.T, m *Member, name string, n uint32) error {
	asked := &ringdv1.BucketType{Name: name, N: n, Strict: true, Timeout: Patient}
	admin := ringdv1.NewAdminClient(Dial(t, m, ""))
	var err error
	wait.Until(t, "a leader decides about the bucket type", func() bool {
		_, err = admin.CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: asked})
		return m.State().BucketTypes[name].Linearizable || status.Code(err) == codes.FailedPrecondition
	})
	if m.State().BucketTypes[name].Linearizable {
		return nil
	}
	return err
}

// Key returns a key of the bucket "b".
func (c StrictClient) Key(name string) *ringdv1.Key {
	return &ringdv1.Key{BucketType: c.bucketType, Bucket: []byte("b"), Key: []byte(name)}
}

// Read reads a key. It tries again while a slot of the key moves.
func (c StrictClient) Read(name string) (r *ringdv1.GetResponse) {
	c.t.Helper()
	wait.Until(c.t, "a read is answered", func() bool {
		var err error
		if r, err = c.Get(c.t.Context(), &ringdv1.GetRequest{Key: c.Key(name)}); err != nil {
			c.t.Log(err)
		}
		return err == nil
	})
	return r
}

// Value returns the value of a key, or "" if it has none.
func (c StrictClient) Value(name string) string {
	c.t.Helper()
	if r := c.Read(name); r.Found {
		expect.Equal(c.t, "siblings", len(r.Siblings), 1)
		return string(r.Siblings[0].Value)
	}
	return ""
}

// Write gives a key a value.
func (c StrictClient) Write(name, value string) *ringdv1.PutResponse {
	c.t.Helper()
	r, err := c.Put(c.t.Context(), &ringdv1.PutRequest{Key: c.Key(name), Value: []byte(value)})
	expect.NoError(c.t, err)
	return r
}
