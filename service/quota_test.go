package service_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/service"
)

func TestTimersAndMessagesOutlastAQuota(t *testing.T) {
	t.Parallel()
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
		e.State += "timer"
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
	wait.Until(t, "both take effect", func() bool { return holds("message", "message") && holds("timer", "timer") })
}
