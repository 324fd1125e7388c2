package service_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/service"
)

func TestTimerSendsAndErrorsOfSendReachTheCaller(t *testing.T) {
	t.Parallel()
	arrived := make(chan service.Envelope, 100)
	readers := service.Strict[int]("readers", service.Options{BucketType: "readers"})
	text := service.Receive(readers, "text", func(_ context.Context, _ *service.Entity[int], m service.Envelope, _ string) error {
		arrived <- m
		return nil
	})
	writers := service.Strict[int]("writers", service.Options{SendsMessages: true})
	writers.OnTimer(func(_ context.Context, e *service.Entity[int], _ string) error { return text.Send(e, "r", "hello") })
	write := service.Handle(writers, "write", func(_ context.Context, e *service.Entity[int], what string) (int, error) {
		switch what {
		case "too much":
			return 0, text.Send(e, "r", strings.Repeat("x", 1<<20))
		case "ignore too much":
			e.State++
			_ = text.Send(e, "r", strings.Repeat("x", 1<<20))
			return 0, nil
		case "ignore an error":
			e.State++
			_ = service.NewMessage[error]("readers", "text").Send(e, "r", io.EOF)
			return 0, nil
		case "an error":
			return 0, service.NewMessage[error]("readers", "text").Send(e, "r", io.EOF)
		}
		e.SetTimer(what, e.Now())
		return e.State, nil
	})
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	cluster, err := devcluster.Start(ctx, devcluster.Config{Dir: t.TempDir(), Members: devcluster.Alike(1, readers, writers)})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	c := cluster.Member("m1").Client()

	for _, how := range []string{"", "ignore "} {
		if _, err := write.Call(ctx, c, "w", how+"too much"); !errors.Is(err, service.ErrOutboxFull) {
			t.Errorf("%sa large message: %v", how, err)
		}
		if _, err := write.Call(ctx, c, "w", how+"an error"); err == nil || !strings.Contains(err.Error(), "decoded") {
			t.Errorf("%sa message that can't be decoded: %v", how, err)
		}
	}
	if changes, err := write.Call(ctx, c, "w", "later"); err != nil || changes != 0 {
		t.Fatalf("%d changes are stored without their messages, %v", changes, err)
	}
	select {
	case m := <-arrived:
		if m.ID == "" || m.FromService != "writers" || m.FromKey != "w" {
			t.Errorf("the envelope is %+v", m)
		}
	case <-ctx.Done():
		t.Error("the timer's message has not arrived")
	}
}

func TestMistakesWithMessages(t *testing.T) {
	for want, c := range map[string]struct {
		s     *service.Service[int]
		names []string
	}{
		"need a strict state":  {service.InMemory[int]("s", service.Options{}), []string{"m"}},
		"two handlers":         {service.Strict[int]("s", service.Options{}), []string{"m", "m"}},
		"invalid message name": {service.Strict[int]("s", service.Options{}), []string{"a b"}},
	} {
		for _, name := range c.names {
			service.Receive(c.s, name, func(context.Context, *service.Entity[int], service.Envelope, int) error { return nil })
		}
		if err := c.s.Definition().Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
