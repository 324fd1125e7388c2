package service_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/service"
)

func TestTimersAndMessagesOutlastAQuota(t *testing.T) {
	t.Parallel()
	const timerText = "more than the timer itself takes"
	var received, fired atomic.Bool
	type entity = service.Entity[string]
	notes := service.Strict[string]("notes", service.Options{BucketType: "notes"})
	text := service.Receive(notes, "text", func(_ context.Context, e *entity, _ service.Envelope, s string) error {
		received.Store(true)
		e.State += s
		return nil
	})
	isFull := make(chan struct{})
	notes.OnTimer(func(ctx context.Context, e *entity, _ string) error {
		select {
		case <-isFull:
		case <-ctx.Done():
			return ctx.Err()
		}
		fired.Store(true)
		e.State += timerText
		return nil
	})
	do := service.Handle(notes, "do", func(_ context.Context, e *entity, what string) (string, error) {
		switch what {
		case "grow":
			e.State += "x"
		case "arm":
			e.SetTimer("t", e.Now())
		case "delete":
			e.Delete()
		}
		return e.State, nil
	})
	writers := service.Strict[string]("writers", service.Options{SendsMessages: true})
	send := service.Handle(writers, "send", func(_ context.Context, e *entity, s string) (string, error) { return "", text.Send(e, s, s) })
	ctx := t.Context()
	cluster, err := devcluster.Start(ctx, devcluster.Config{Dir: t.TempDir(), Members: devcluster.Alike(1, notes, writers)})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	c := cluster.Member("m1").Client()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	limit := func(bytes uint64) {
		must(c.Admin().UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "notes", BytesMax: &bytes}}))
	}
	holds := func(key, want string) bool {
		got, err := do.Call(ctx, c, key, "read")
		return err == nil && got == want
	}

	must(do.Call(ctx, c, "large", "grow"))
	must(do.Call(ctx, c, "timer", "arm"))
	limit(1)
	wait.Until(t, "the quota is used up", func() bool {
		_, err := do.Call(ctx, c, "large", "grow")
		return errors.Is(err, client.ErrInvalid)
	})
	close(isFull)
	must(send.Call(ctx, c, "w", "message"))
	must(do.Call(ctx, c, "large", "delete"))
	wait.Until(t, "both handlers have run in vain", func() bool {
		return received.Load() && fired.Load() && holds("message", "") && holds("timer", "") && holds("large", "")
	})
	limit(0)
	wait.Until(t, "both take effect", func() bool { return holds("message", "message") && holds("timer", timerText) })
}

func TestReadsAndDeliveriesGoOnAtAQuota(t *testing.T) {
	t.Parallel()
	type entity = service.Entity[string]
	large := strings.Repeat("x", 4000)
	notes := service.Strict[string]("notes", service.Options{BucketType: "notes", SendsMessages: true})
	isFull := make(chan struct{})
	mark := service.Receive(notes, "mark", func(ctx context.Context, e *entity, _ service.Envelope, _ string) error {
		select {
		case <-isFull:
		case <-ctx.Done():
		}
		e.State += "!"
		return ctx.Err()
	})
	do := service.Handle(notes, "do", func(_ context.Context, e *entity, what string) (string, error) {
		switch what {
		case "send":
			return "", mark.Send(e, "receiver", large)
		case "grow":
			e.State += "x"
		}
		return e.State + large, nil
	})
	ctx := t.Context()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cluster, err := devcluster.Start(ctx, devcluster.Config{Dir: t.TempDir(), Members: devcluster.Alike(1, notes)})
	must(nil, err)
	defer cluster.Close()
	c := cluster.Member("m1").Client()
	must(do.Call(ctx, c, "sender", "send"))
	must(c.Admin().UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "notes", BytesMax: new(uint64(1))}}))
	wait.Until(t, "the quota is used up", func() bool {
		_, err := do.Call(ctx, c, "other", "grow")
		return errors.Is(err, client.ErrInvalid)
	})
	close(isFull)
	wait.Until(t, "the message arrives", func() bool {
		got, _ := do.Call(ctx, c, "receiver", "read")
		return got == "!"+large
	})
	if _, err := do.Call(ctx, c, "receiver", "grow"); !errors.Is(err, client.ErrInvalid) {
		t.Errorf("growing after the delivery: %v", err)
	}

	conn, err := grpc.NewClient(cluster.Addresses()[0], grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(nil, err)
	defer conn.Close()
	const reads = 20
	for attempt := range 2 * reads {
		got, err := ringdv1.NewServicesClient(conn).Call(ctx, &ringdv1.CallRequest{
			Service: "notes", Target: &ringdv1.CallRequest_Key{Key: []byte("receiver")}, Method: "do", Body: []byte(`"read"`),
			Delivery: ringdv1.Delivery_DELIVERY_EXACTLY_ONCE, RequestId: fmt.Appendf(nil, "read %32d", attempt%reads),
		})
		if err != nil || string(got.Body) != `"!`+large+`"` {
			t.Fatalf("attempt %d: %.100v, %v", attempt, got, err)
		}
	}
	id := client.NewRequestID() // it gets no receipt
	for attempt := range 2 {
		got, err := do.Call(ctx, c, "receiver", "read", client.Deliver(client.ExactlyOnce), client.WithRequestID(id))
		if err != nil || got != "!"+large {
			t.Fatalf("attempt %d with a request id: %.100v, %v", attempt, got, err)
		}
	}
	stored, err := c.BucketType("notes").Bucket("notes").Get(ctx, "receiver")
	must(nil, err)
	if size := len(stored.Siblings[0].Value); size > 1000 {
		t.Errorf("the reads have left %d bytes in the entity", size)
	}
}

// quotaCluster is one member, whose bucket type "notes" has a quota.
type quotaCluster struct {
	*testing.T
	client *client.Client
	conn   *grpc.ClientConn
}

func startQuotaCluster(t *testing.T, members []devcluster.Member) quotaCluster {
	c := quotaCluster{T: t}
	cluster, err := devcluster.Start(t.Context(), devcluster.Config{Dir: t.TempDir(), Members: members})
	c.must(nil, err)
	t.Cleanup(func() { _ = cluster.Close() })
	c.client = cluster.Member("m1").Client()
	c.conn, err = grpc.NewClient(cluster.Addresses()[0], grpc.WithTransportCredentials(insecure.NewCredentials()))
	c.must(nil, err)
	t.Cleanup(func() { _ = c.conn.Close() })
	return c
}

func (c quotaCluster) must(_ any, err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// limit sets the quota, and waits until the member enforces it.
func (c quotaCluster) limit(bytes uint64) {
	limited := &ringdv1.BucketType{Name: "notes", BytesMax: &bytes}
	c.must(c.client.Admin().UpdateBucketType(c.Context(), &ringdv1.UpdateBucketTypeRequest{BucketType: limited}))
	wait.Until(c, "the quota is enforced", func() bool { return c.quota().GetBytesMax() == bytes })
}

func (c quotaCluster) quota() *ringdv1.QuotaUsage {
	top, err := ringdv1.NewMonitorClient(c.conn).Top(c.Context(), new(ringdv1.TopRequest))
	if err != nil || len(top.Quotas) == 0 {
		return nil
	}
	return top.Quotas[0]
}

// callWithKey calls the method "do" with an idempotency key.
func (c quotaCluster) callWithKey(what string, key int) (string, error) {
	got, err := ringdv1.NewServicesClient(c.conn).Call(c.Context(), &ringdv1.CallRequest{
		Service:   "notes",
		Target:    &ringdv1.CallRequest_Key{Key: []byte("k")},
		Method:    "do",
		Body:      fmt.Appendf(nil, "%q", what),
		Delivery:  ringdv1.Delivery_DELIVERY_EXACTLY_ONCE,
		RequestId: fmt.Appendf(nil, "%s %32d", what, key),
	})
	return strings.Trim(string(got.GetBody()), `"`), err
}

func TestResultsOfCallsCountForTheirQuota(t *testing.T) {
	t.Parallel()
	const calls = 10 // their results exceed what an entity remembers
	large := strings.Repeat("x", 40_000)
	notes := service.Strict[int]("notes", service.Options{BucketType: "notes"})
	service.Handle(notes, "do", func(_ context.Context, e *service.Entity[int], what string) (string, error) {
		if what == "add" {
			e.State++
		}
		return fmt.Sprint(e.State, large), nil
	})
	c := startQuotaCluster(t, devcluster.Alike(1, notes))
	c.must(c.callWithKey("read", -1))
	c.limit(1 << 30)
	expect := func(what string, key, state int) {
		t.Helper()
		if got, err := c.callWithKey(what, key); err != nil || got != fmt.Sprint(state, large) {
			t.Fatalf("%s %d: got %.10q, %v, want the state %d", what, key, got, err, state)
		}
	}

	for attempt := range 2 * calls {
		expect("read", attempt%calls, 0)
	}
	receipts, err := ringdv1.NewRangesClient(c.conn).CountKeys(t.Context(),
		&ringdv1.CountKeysRequest{BucketType: "feed-groups", Bucket: []byte("\xffexpiring")})
	c.must(nil, err)
	if bytes := int(*receipts.Total.ValueBytes); bytes > 2*len(large) { // the first call had no quota
		t.Errorf("the reads have left %d bytes in receipts", bytes)
	}

	for attempt := range 2 * calls {
		expect("add", attempt%calls, attempt%calls+1)
	}
	c.limit(uint64(calls * len(large)))
	wait.Until(t, "the results use up the quota", func() bool { return c.quota().GetUsedBytes() > uint64(calls*len(large)) })
	if _, err := c.callWithKey("add", calls); !strings.Contains(fmt.Sprint(err), "quota") {
		t.Errorf("a call that leaves another result: %v", err)
	}
	expect("add", 0, 1)
	expect("read", calls, calls)
}

func TestAQuotaRefusesByTheStoredSize(t *testing.T) {
	t.Parallel()
	notes := service.Strict[string]("notes", service.Options{BucketType: "notes"})
	notes.OnTimer(func(context.Context, *service.Entity[string], string) error { return nil })
	rename := service.Handle(notes, "rename", func(_ context.Context, e *service.Entity[string], names [2]string) (string, error) {
		e.CancelTimer(names[0])
		e.SetTimer(names[1], e.Now().Add(time.Hour))
		return "", nil
	})
	c := startQuotaCluster(t, devcluster.Alike(1, notes))
	c.must(rename.Call(t.Context(), c.client, "k", [2]string{"none", "aaaa"}))
	c.limit(1)
	wait.Until(t, "the quota is used up", func() bool { return c.quota().GetUsedBytes() > 0 })
	c.must(rename.Call(t.Context(), c.client, "k", [2]string{"aaaa", "bbbb"}))
	// JSON takes six bytes for each of these characters.
	if _, err := rename.Call(t.Context(), c.client, "k", [2]string{"bbbb", "<<<"}); !errors.Is(err, client.ErrInvalid) {
		t.Errorf("a shorter name that takes more room: %v", err)
	}
}

func TestErrorsOfCallsLeaveLittleUnderAQuota(t *testing.T) {
	t.Parallel()
	failure := &client.CallError{Code: "malformed", Message: strings.Repeat("x", 4000)}
	notes := service.Strict[int]("notes", service.Options{BucketType: "notes"})
	service.Handle(notes, "do", func(_ context.Context, e *service.Entity[int], what string) (string, error) {
		if what == "fail" {
			return "", failure
		}
		e.State++
		return "", nil
	})
	c := startQuotaCluster(t, devcluster.Alike(1, notes))
	c.must(c.callWithKey("add", 0))
	c.limit(1)
	wait.Until(t, "the quota is used up", func() bool { return c.quota().GetUsedBytes() > 0 })
	fail := func() *ringdv1.CallResponse_Error {
		got, err := ringdv1.NewServicesClient(c.conn).Call(t.Context(), &ringdv1.CallRequest{
			Service:   "notes",
			Target:    &ringdv1.CallRequest_Key{Key: []byte("new")},
			Method:    "do",
			Body:      []byte(`"fail"`),
			Delivery:  ringdv1.Delivery_DELIVERY_EXACTLY_ONCE,
			RequestId: fmt.Appendf(nil, "%32d", 1),
		})
		c.must(nil, err)
		return got.Error
	}

	first := fail()
	if first.GetCode() != failure.Code || !strings.Contains(first.GetMessage(), failure.Message) {
		t.Errorf("the first attempt: %.100v", first)
	}
	retry := fail()
	if retry.GetCode() != failure.Code || !strings.HasPrefix(retry.GetMessage(), first.GetMessage()[:500]) {
		t.Errorf("the retry: %.100v", retry)
	}
	stored, err := c.client.BucketType("notes").Bucket("notes").Get(t.Context(), "new")
	c.must(nil, err)
	if size := len(stored.Siblings[0].Value); size > 1000 {
		t.Errorf("the error has left %d bytes in the entity", size)
	}
	receipts, err := ringdv1.NewRangesClient(c.conn).CountKeys(t.Context(),
		&ringdv1.CountKeysRequest{BucketType: "feed-groups", Bucket: []byte("\xffexpiring")})
	c.must(nil, err)
	if size := *receipts.Total.ValueBytes; size > 3000 {
		t.Errorf("the receipts have %d bytes", size)
	}
}
