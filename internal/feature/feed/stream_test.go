package feed_test

import (
	"context"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/feed"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// fakeMember has what the Feeds service needs of a member. It admits every request.
type fakeMember struct {
	request.Member
	fake feed.Fake
}

func (m fakeMember) State() *state.State         { return m.fake.State() }
func (fakeMember) ContextKey() causal.ContextKey { return causal.NewContextKey([]byte("secret")) }

func (fakeMember) TimeOfDay() clock.Span                         { return clock.Exactly(clock.Now()) }
func (fakeMember) Admit(_ admission.Ticket, r request.Applicant) { r.Begin() }
func (fakeMember) Leave(admission.Class, admission.Tenant)       {}

func (m fakeMember) Scan(ctx context.Context, p ring.PartitionID, ask replica.Parts, o replica.Options) (quorum.Parts, error) {
	return m.fake.Scan(ctx, p, ask, o)
}

// serveFeeds serves the Feeds service over a connection in memory, so that it can run on a fake clock.
func serveFeeds(t *testing.T, fake feed.Fake) (ringdv1.FeedsClient, *request.Core) {
	m := fakeMember{fake: fake}
	core := request.New(m, m).WithFeeds(fake)
	t.Cleanup(core.Close)
	t.Cleanup(core.CloseFeeds)

	listener, server := bufconn.Listen(1<<20), grpc.NewServer()
	grpcfront.Register(server, core)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	conn, err := grpc.NewClient("passthrough:///member", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }))
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return ringdv1.NewFeedsClient(conn), core
}

func joinGroup(t *testing.T, feeds ringdv1.FeedsClient) ringdv1.Feeds_GroupChangesClient {
	stream, err := feeds.GroupChanges(t.Context())
	must(t, err)
	must(t, stream.Send(&ringdv1.GroupChangesRequest{Join: &ringdv1.GroupChangesRequest_Join{BucketType: "t", Group: "g"}}))
	return stream
}

// handleAll handles batches until the stream has caught up or fails. It returns the keys, and the size of each batch.
func handleAll(stream ringdv1.Feeds_GroupChangesClient, takes func(changes int) time.Duration) (keys []string, sizes []int, _ error) {
	for {
		batch, err := stream.Recv()
		if err != nil {
			return keys, sizes, err
		}
		time.Sleep(takes(len(batch.Changes)))
		for _, c := range batch.Changes {
			keys = append(keys, string(c.Key))
		}
		sizes = append(sizes, len(batch.Changes))
		if _ = stream.Send(new(ringdv1.GroupChangesRequest)); batch.CaughtUp { // if it fails, Recv says why
			return keys, sizes, nil
		}
	}
}

func noTime(int) time.Duration { return 0 }

func TestGroupReaderHasFiveMinutesForEachBatch(t *testing.T) {
	const handleWithin = 5 * time.Minute
	synctest.Test(t, func(t *testing.T) {
		fake := feed.NewFake()
		feeds, _ := serveFeeds(t, fake)
		fake.Change(1)
		slow := joinGroup(t, feeds)
		_, _, err := handleAll(slow, func(int) time.Duration { return handleWithin - time.Second })
		must(t, err)
		synctest.Wait()
		fake.Change(1)
		batch, err := slow.Recv()
		if must(t, err); len(batch.Positions) > 0 {
			t.Errorf("a reader of a group gets the positions %v", batch.Positions)
		}

		began := time.Now()
		_, err = slow.Recv()
		if took := time.Since(began); took != handleWithin || status.Code(err) != codes.Unavailable ||
			!strings.Contains(err.Error(), "more than 5m0s for one response, and has left its group") {
			t.Fatalf("after %v, the stream ends with %v", took, err)
		}

		// The next reader need not wait for a lease. It gets only the changes that were not handled.
		began = time.Now()
		keys, _, err := handleAll(joinGroup(t, feeds), noTime)
		if slices.Sort(keys); err != nil || strings.Join(keys, " ") != "0/1 1/1 2/1 3/1 4/1 5/1 6/1 7/1" || time.Since(began) > 2*time.Second {
			t.Errorf("after %v, the next reader has %v, %v", time.Since(began), keys, err)
		}
	})
}

func TestBatchesFitTheSpeedOfTheReader(t *testing.T) {
	for name, c := range map[string]struct {
		perBatch, perChange time.Duration
		changes             uint64 // of each partition
		sizes               []int  // of the first batches
	}{
		"fast":                     {0, 0, 80, []int{1, 4, 16, 64, 256}},
		"1.2 s for each change":    {0, 1200 * time.Millisecond, 40, []int{1, 4, 16, 64, 100, 100}},
		"3 min for each change":    {0, 3 * time.Minute, 1, []int{1, 1, 1}},
		"30 s for a batch, always": {30 * time.Second, 0, 80, []int{1, 4, 16, 64, 256}},
	} {
		synctest.Test(t, func(t *testing.T) {
			fake := feed.NewFake()
			feeds, _ := serveFeeds(t, fake)
			fake.Change(c.changes)
			keys, sizes, err := handleAll(joinGroup(t, feeds), func(n int) time.Duration { return c.perBatch + time.Duration(n)*c.perChange })
			if err != nil || len(keys) != 8*int(c.changes) || !slices.Equal(sizes[:len(c.sizes)], c.sizes) {
				t.Errorf("%s: %d changes in batches of %v, and then %v", name, len(keys), sizes, err)
			}
		})
	}
}

func TestStreamsEndWithTheirFeed(t *testing.T) {
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		end  func(feed.Fake, *request.Core)
		want codes.Code
	}{
		"switched off":      {func(f feed.Fake, _ *request.Core) { f.SetFeed("t", replica.Feed{ID: 1}) }, codes.FailedPrecondition},
		"off and on":        {func(f feed.Fake, _ *request.Core) { f.SetFeed("t", replica.Feed{ID: 2, Retention: day}) }, codes.FailedPrecondition},
		"shorter retention": {func(f feed.Fake, _ *request.Core) { f.SetFeed("t", replica.Feed{ID: 1, Retention: time.Hour}) }, codes.Unavailable},
		"the member stops":  {func(_ feed.Fake, s *request.Core) { s.CloseFeeds() }, codes.Unavailable},
	} {
		synctest.Test(t, func(t *testing.T) {
			fake := feed.NewFake()
			feeds, server := serveFeeds(t, fake)
			alone, err := feeds.Changes(t.Context(), &ringdv1.ChangesRequest{BucketType: "t"})
			must(t, err)
			_, err = alone.Recv()
			must(t, err)
			inGroup := joinGroup(t, feeds)
			_, _, err = handleAll(inGroup, noTime)
			must(t, err)
			fake.SetFeed("t", replica.Feed{ID: 1, Retention: 2 * day})
			fake.SetFeed("u", replica.Feed{ID: 1})
			if time.Sleep(time.Second); server.FeedReaders() != 2 {
				t.Errorf("%s: the member has %d readers", name, server.FeedReaders())
			}
			began := time.Now()
			c.end(fake, server)
			_, ofAlone := alone.Recv()
			_, ofGroup := inGroup.Recv()
			if status.Code(ofAlone) != c.want || status.Code(ofGroup) != c.want || time.Since(began) > time.Second || server.FeedReaders() != 0 {
				t.Errorf("%s: after %v: %v, %v; %d readers are left", name, time.Since(began), ofAlone, ofGroup, server.FeedReaders())
			}
		})
	}
}

func TestJoinIsChecked(t *testing.T) {
	type join = ringdv1.GroupChangesRequest_Join
	for j, want := range map[*join]codes.Code{
		{BucketType: "t", Group: strings.Repeat("g", 64)}:          codes.OK,
		{BucketType: "t", Group: strings.Repeat("g", 65)}:          codes.InvalidArgument,
		{BucketType: "t", Group: "g", Bucket: make([]byte, 1<<17)}: codes.InvalidArgument,
		{BucketType: "t", Group: "g", Resumes: true}:               codes.FailedPrecondition,
		{BucketType: "t", Group: "g", FromNow: true}:               codes.OK,
	} {
		synctest.Test(t, func(t *testing.T) {
			fake := feed.NewFake()
			feeds, _ := serveFeeds(t, fake)
			fake.Change(1)
			stream, err := feeds.GroupChanges(t.Context())
			must(t, err)
			must(t, stream.Send(&ringdv1.GroupChangesRequest{Join: j}))
			if batch, err := stream.Recv(); status.Code(err) != want || err == nil && j.FromNow != (len(batch.Changes) == 0) {
				t.Errorf("%v: got %v, %v; want %v", j, batch, err, want)
			}
		})
	}
}

func TestReaderThatClosesItsSideLeavesWithItsPositions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := feed.NewFake()
		feeds, _ := serveFeeds(t, fake)
		for range 2 {
			fake.Change(1)
			began, stream := time.Now(), joinGroup(t, feeds)
			keys, _, err := handleAll(stream, noTime)
			must(t, err)
			must(t, stream.CloseSend())
			if _, err := stream.Recv(); err != io.EOF || len(keys) != 8 || time.Since(began) > time.Second {
				t.Errorf("after %v and %d changes: %v", time.Since(began), len(keys), err)
			}
		}
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
