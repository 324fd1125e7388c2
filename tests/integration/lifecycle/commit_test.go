package lifecycle_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/membertest"
)

// TestRequestsBeforeTheFirstCommit: requests fail at once, and the error says what to do.
func TestRequestsBeforeTheFirstCommit(t *testing.T) {
	t.Parallel()
	m := membertest.StartWith(t, "a", func(c *member.Config) { c.Partitions, c.Replicas = 8, 2 })
	saysWhatToDo := func(what string, err error) {
		t.Helper()
		for _, words := range []string{"until there are 2 (there are 1)", "commit the first plan"} {
			if err == nil || !strings.Contains(err.Error(), words) {
				t.Errorf("%s: %v", what, err)
			}
		}
	}
	cc, err := grpc.NewClient(m.Endpoints().GRPC, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer cc.Close()
	kv, key := ringdv1.NewKVClient(cc), &ringdv1.Key{Bucket: []byte("b"), Key: []byte("k")}
	_, err = kv.Put(t.Context(), &ringdv1.PutRequest{Key: key})
	saysWhatToDo("put over gRPC", err)
	if status.Code(err) != codes.Unavailable {
		t.Errorf("put over gRPC: %v", err)
	}
	_, err = kv.Put(t.Context(), &ringdv1.PutRequest{Key: key, Options: &ringdv1.WriteOptions{Delivery: ringdv1.Delivery_DELIVERY_AT_MOST_ONCE}})
	saysWhatToDo("put that nobody waits for", err)

	// Far above what an answer takes, far below the time in which the client would try on.
	config := client.DefaultConfig()
	config.Timeout = time.Hour
	c, err := client.DialConfig(t.Context(), config, m.Endpoints().GRPC)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, put := c.Bucket("b").Put(t.Context(), "k", nil)
	_, get := c.Bucket("b").Get(t.Context(), "k")
	var list error
	for _, err := range c.Bucket("b").Keys(t.Context()) {
		list = err
	}
	for what, err := range map[string]error{"put": put, "get": get, "list": list} {
		saysWhatToDo(what, err)
		var e *client.Error
		if !errors.Is(err, client.ErrUnavailable) || !errors.As(err, &e) || !e.Lasting || e.Attempts != 1 {
			t.Errorf("%s: %+v", what, err)
		}
	}
}
