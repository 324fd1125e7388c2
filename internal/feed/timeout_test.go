package feed_test

import (
	"context"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"github.com/ringd/ringd/api"
	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admission"
	"github.com/ringd/ringd/internal/feed"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// fakeMember has what the Feeds service needs of a member besides its store. It admits every request.
type fakeMember struct {
	api.Backend
	agreed *state.State
}

func (m fakeMember) State() *state.State                              { return m.agreed }
func (fakeMember) ContextKey() causal.ContextKey                      { return causal.NewContextKey([]byte("secret")) }
func (fakeMember) Admit(_ admission.Class, _ string, r api.Applicant) { r.Begin() }
func (fakeMember) Leave(admission.Class)                              {}

// typedBackend is a feed.Backend that has one bucket type.
type typedBackend struct {
	feed.Backend
	bucketType replica.BucketType
}

func (b typedBackend) FeedType(context.Context, string) (replica.BucketType, error) {
	return b.bucketType, nil
}

// serveFeeds serves the Feeds service over a connection in memory, so that it can run on a fake clock. It has the bucket
// type "t".
func serveFeeds(t *testing.T, store feed.Backend, partitions int) ringdv1.FeedsClient {
	r, err := ring.New(ring.Config{Seed: 1, Partitions: partitions, Replicas: 1})
	must(t, err)
	bucketType := replica.NewBucketType("t", 1)
	bucketType.Feed = replica.Feed{ID: 1, Retention: 24 * time.Hour}
	m := fakeMember{agreed: &state.State{Ring: r, Settings: state.DefaultSettings(), BucketTypes: map[string]replica.BucketType{"t": bucketType}}}
	kv := api.NewKV(m, m)
	t.Cleanup(kv.Close)
	feeds := api.NewFeeds(kv, typedBackend{store, bucketType})
	t.Cleanup(feeds.Close)

	listener, server := bufconn.Listen(1<<20), grpc.NewServer()
	ringdv1.RegisterFeedsServer(server, feeds)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	conn, err := grpc.NewClient("passthrough:///member", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }))
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return ringdv1.NewFeedsClient(conn)
}

func TestGroupReaderHasFiveMinutesForEachBatch(t *testing.T) {
	const partitions, handleWithin = 8, 5 * time.Minute
	synctest.Test(t, func(t *testing.T) {
		store, change := feed.NewFakeBackend()
		feeds := serveFeeds(t, store, partitions)
		ctx, cancel := context.WithTimeout(t.Context(), 4*handleWithin)
		defer cancel()
		join := func() ringdv1.Feeds_GroupChangesClient {
			stream, err := feeds.GroupChanges(ctx)
			must(t, err)
			must(t, stream.Send(&ringdv1.GroupChangesRequest{Join: &ringdv1.GroupChangesRequest_Join{BucketType: "t", Group: "g"}}))
			return stream
		}
		// wantBatch receives a batch that has one change of each partition. Their keys end with the given number.
		wantBatch := func(stream ringdv1.Feeds_GroupChangesClient, number string) {
			t.Helper()
			batch, err := stream.Recv()
			must(t, err)
			if len(batch.Changes) != partitions || !strings.HasSuffix(string(batch.Changes[0].Key), "/"+number) {
				t.Fatalf("the batch has %v; want change %s of each partition", batch.Changes, number)
			}
		}

		change(1)
		slow := join()
		wantBatch(slow, "0")
		time.Sleep(handleWithin - time.Second)
		change(1)
		must(t, slow.Send(new(ringdv1.GroupChangesRequest)))
		wantBatch(slow, "1")

		began := time.Now()
		_, err := slow.Recv()
		if took := time.Since(began); took != handleWithin || status.Code(err) != codes.Unavailable ||
			!strings.Contains(err.Error(), "more than 5m0s for one response, and has left its group") {
			t.Fatalf("after %v, the stream ends with %v", took, err)
		}

		// The next reader need not wait for a lease. It gets only the batch that was not handled.
		began = time.Now()
		wantBatch(join(), "1")
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("the next reader has waited %v for the partitions", took)
		}
	})
}
