package member

import (
	"context"
	"crypto/rand"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica/causal"
)

// strictClient calls the KV service of one member for keys of one strict bucket type.
type strictClient struct {
	ringdv1.KVClient
	t          *testing.T
	bucketType string
}

// patient is the timeout of requests that have to succeed on a busy machine too.
var patient = durationpb.New(time.Minute)

func strictClientOf(t *testing.T, m *Member, bucketType string) strictClient {
	return strictClient{ringdv1.NewKVClient(plainConn(t, m)), t, bucketType}
}

// createStrict creates a strict bucket type through the Admin service.
func createStrict(t *testing.T, m *Member, name string, n uint32) error {
	asked := &ringdv1.BucketType{Name: name, N: n, Strict: true, Timeout: patient}
	admin := ringdv1.NewAdminClient(plainConn(t, m))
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

func (c strictClient) key(name string) *ringdv1.Key {
	return &ringdv1.Key{BucketType: c.bucketType, Bucket: []byte("b"), Key: []byte(name)}
}

// get reads a key. It tries again while a slot of the key moves.
func (c strictClient) get(name string) (r *ringdv1.GetResponse) {
	c.t.Helper()
	wait.Until(c.t, "a read is answered", func() bool {
		var err error
		if r, err = c.Get(c.t.Context(), &ringdv1.GetRequest{Key: c.key(name)}); err != nil {
			c.t.Log(err)
		}
		return err == nil
	})
	return r
}

// value returns the value of a key, or "" if it has none.
func (c strictClient) value(name string) string {
	c.t.Helper()
	if r := c.get(name); r.Found {
		equal(c.t, "siblings", len(r.Siblings), 1)
		return string(r.Siblings[0].Value)
	}
	return ""
}

func (c strictClient) put(name, value string) *ringdv1.PutResponse {
	c.t.Helper()
	r, err := c.Put(c.t.Context(), &ringdv1.PutRequest{Key: c.key(name), Value: []byte(value)})
	must(c.t, err)
	return r
}

// increment adds one to the number in a key, by compare-and-set.
func (c strictClient) increment(ctx context.Context, name string) error {
	for {
		found, err := c.Get(ctx, &ringdv1.GetRequest{Key: c.key(name)})
		if err != nil {
			return err
		}
		n, err := strconv.Atoi(string(found.Siblings[0].Value))
		if err != nil {
			return err
		}
		var random [10]byte
		rand.Read(random[:])
		id := causal.NewRequestID(time.Now(), random)
		put := &ringdv1.PutRequest{
			Key: c.key(name), Value: fmt.Append(nil, n+1), Context: found.Context, IfMatch: true, RequestId: id[:],
			Options: &ringdv1.WriteOptions{Delivery: ringdv1.Delivery_DELIVERY_EXACTLY_ONCE},
		}
		// On a busy machine, a member may ask a second owner, and then not know the outcome. A retry finds it out.
		for range 100 {
			if _, err = c.Put(ctx, put); status.Code(err) != codes.DeadlineExceeded {
				break
			}
		}
		if status.Code(err) != codes.FailedPrecondition {
			return err
		}
	}
}

// incrementAtOnce has each client increment a key so many times, all clients at the same time.
func incrementAtOnce(t *testing.T, clients []strictClient, name string, times int) {
	var all sync.WaitGroup
	for _, c := range clients {
		all.Go(func() {
			for range times {
				if err := c.increment(t.Context(), name); err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
}

// errorDetail returns what the status of a failed call says about the failure.
func errorDetail(t *testing.T, err error) *ringdv1.ErrorDetail {
	t.Helper()
	for _, d := range status.Convert(err).Details() {
		if d, ok := d.(*ringdv1.ErrorDetail); ok {
			return d
		}
	}
	t.Fatalf("got %v, want an error with details", err)
	return nil
}
