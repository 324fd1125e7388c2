package entity

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/clock"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/monitor/tracing"
	"github.com/ringd/ringd/replica"
)

// These tests cover what depends on time. They run an InMemory service, which needs no cluster, with the clock of synctest.
// The tests of package service cover the rest.

type fixture struct {
	*Host
	t   *testing.T
	ids atomic.Int32
}

// run runs a test with a service whose states are numbers. The method "add" waits for the duration in its argument, and
// adds one. The method "hang" does the same, but ignores its context.
func run(t *testing.T, change func(*Limits), test func(*testing.T, *fixture)) {
	add := func(e any) ([]byte, error) {
		*e.(*int)++
		return fmt.Append(nil, *e.(*int)), nil
	}
	def := &Definition{
		Name: "s", Kind: InMemory,
		Limits: Limits{Timeout: time.Minute, IdleAfter: time.Hour, OnceWindow: time.Hour, QueueMax: 8, CallsMax: 8, EntitiesMax: 8},
		New: func(*Handle) (entity, state any) {
			n := new(int)
			return n, n
		},
		Methods: map[string]func(context.Context, any, []byte) ([]byte, error){
			"add": func(ctx context.Context, e any, body []byte) ([]byte, error) {
				d, _ := time.ParseDuration(string(body))
				clock.Sleep(ctx, d)
				return add(e)
			},
			"hang": func(_ context.Context, e any, body []byte) ([]byte, error) {
				d, _ := time.ParseDuration(string(body))
				time.Sleep(d)
				return add(e)
			},
		},
		PartitionMethods: map[string]func(context.Context, *Partition, []byte) ([]byte, error){
			"list": func(ctx context.Context, p *Partition, _ []byte) (list []byte, err error) {
				err = p.Each(ctx, func(key string, state any) error {
					list = fmt.Appendf(list, "%s%d", key, *state.(*int))
					return nil
				})
				return list, err
			},
		},
	}
	change(&def.Limits)
	synctest.Test(t, func(t *testing.T) {
		log := slog.New(slog.DiscardHandler)
		tracer, err := tracing.New(t.Context(), tracing.Config{}, "m", nil, log)
		if err != nil {
			t.Fatal(err)
		}
		f := &fixture{Host: NewHost(Config{Services: []*Definition{def}, Logger: log, Metrics: metrics.NewSet(), Tracer: tracer}), t: t}
		test(t, f)
		time.Sleep(24 * time.Hour)
		if err := f.Close(); err != nil {
			t.Error(err)
		}
		if r := f.runners["s"]; r.mu.calls != 0 || r.mu.idle.Len() != r.mu.count {
			t.Errorf("%d calls are left, and %d of %d entities are idle", r.mu.calls, r.mu.idle.Len(), r.mu.count)
		}
	})
}

func unchanged(*Limits) {}

// newCall returns a call such as "key add 1s", or "list".
func (f *fixture) newCall(words string) replica.Call {
	call := replica.Call{Service: "s", Request: idAt(now(), int(f.ids.Add(1))), Target: replica.TargetPartition, Method: words}
	if w := append(strings.Fields(words), ""); len(w) > 2 {
		call.Target, call.Key, call.Method, call.Body = replica.TargetEntity, w[0], w[1], []byte(w[2])
	}
	return call
}

// begin returns when a call runs or waits. The returned function checks its result, or a part of its error.
func (f *fixture) begin(call replica.Call, within time.Duration) (want func(string)) {
	outcome := make(chan string, 1)
	go func() {
		ctx, cancel := context.WithTimeout(f.t.Context(), within)
		defer cancel()
		if answer, err := f.Call(ctx, 0, call, ""); err != nil {
			outcome <- "error: " + err.Error()
		} else {
			outcome <- string(answer.Body)
		}
	}()
	synctest.Wait()
	return func(want string) {
		f.t.Helper()
		if got := <-outcome; got != want && (len(want) < 8 || !strings.Contains(got, want)) {
			f.t.Errorf("%s of %q gets %q, want %q", call.Method, call.Key, got, want)
		}
	}
}

func (f *fixture) call(words string) (want func(string)) { return f.begin(f.newCall(words), time.Hour) }

func TestAttemptsOfOneCallShareATurn(t *testing.T) {
	run(t, unchanged, func(_ *testing.T, f *fixture) {
		call := f.newCall("a add 2s")
		first, second, other := f.begin(call, time.Hour), f.begin(call, time.Hour), f.call("a add")
		f.begin(call, time.Second)("has not ended in time")
		first("1")
		second("1")
		other("2")
	})
}

func TestACallThatIsGivenUpLeavesTheQueue(t *testing.T) {
	run(t, func(l *Limits) { l.CallsMax = 2 }, func(_ *testing.T, f *fixture) {
		hanging := f.call("a hang 10m")
		for range 3 {
			f.begin(f.newCall("a add"), time.Second)("has not begun")
		}
		f.call("b add")("1")
		hanging("has not returned in time")
		f.call("a add")("2")
	})
}

func TestBusyEntitiesStayInMemory(t *testing.T) {
	run(t, func(l *Limits) { l.EntitiesMax, l.IdleAfter = 2, 10*time.Second }, func(_ *testing.T, f *fixture) {
		a, b := f.call("a add 30s"), f.call("b add 31s")
		time.Sleep(20 * time.Second)
		f.call("c add")("EntitiesMax")
		a("1")
		b("1")
		f.call("c add")("1")
		f.call("list")("b1c1")
	})
}

func TestVisitsDontKeepAnEntityInMemory(t *testing.T) {
	run(t, func(l *Limits) { l.CallsMax = 1 }, func(_ *testing.T, f *fixture) {
		f.call("a add")("1")
		f.call("b add")("1")
		time.Sleep(50 * time.Minute)
		f.call("b add")("2")
		f.call("list")("a1b2")
		time.Sleep(11 * time.Minute)
		f.call("list")("b2")
		time.Sleep(50 * time.Minute)
		f.call("list")("")
	})
}

func TestAVisitWaitsForTheHandler(t *testing.T) {
	run(t, unchanged, func(_ *testing.T, f *fixture) {
		f.call("a add 10s")
		f.begin(f.newCall("list"), time.Second)(" in time")
		f.call("list")("a1")
	})
}

func TestAnExactlyOnceCallThatTookTooLongDoesNotRunAgain(t *testing.T) {
	run(t, unchanged, func(_ *testing.T, f *fixture) {
		call := f.newCall("a add 2m")
		call.Once = true
		f.begin(call, time.Hour)("has not returned in time")
		f.begin(call, time.Hour)("has not returned in time")
		f.call("a add")("2")
	})
}

func TestClose(t *testing.T) {
	run(t, unchanged, func(t *testing.T, f *fixture) {
		quick, slow, waiting := f.call("a add 1s"), f.call("b add 30s"), f.call("b add")
		if err := f.Close(); err != nil {
			t.Error(err)
		}
		quick("1")
		slow("its member is stopping")
		waiting("has not begun")
		f.call("a add")("starting, or stopping")
		f.call("list")("starting, or stopping")
	})
	run(t, unchanged, func(t *testing.T, f *fixture) {
		f.call("a hang 10m")
		if began := time.Now(); f.Close() == nil || time.Since(began) != 2*closeWithin {
			t.Errorf("with a handler that hangs, Close has succeeded or taken %v", time.Since(began))
		}
	})
}

func TestAnAtMostOnceCallIsNotSentAgainAfterItsHandlerHasRun(t *testing.T) {
	run(t, unchanged, func(t *testing.T, f *fixture) {
		for _, code := range []client.Code{client.CodeUnavailable, client.CodeOverloaded} {
			f.runners["s"].def.PartitionMethods["unread"] = func(context.Context, *Partition, []byte) ([]byte, error) {
				return nil, unreadPartition{&client.Error{Code: code}}
			}
			call := f.newCall("unread")
			call.AtMostOnce = true
			f.begin(call, time.Hour)("so it is not repeated")
		}
	})
}
