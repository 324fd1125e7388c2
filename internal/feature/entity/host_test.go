package entity

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/monitor/tracing"
	"github.com/ringd/ringd/replica"
)

// These tests cover what depends on time. They run an InMemory service, which needs no cluster, with the clock of synctest.
// Tests that need a store run in a world (world_test.go), and those of package service in a real cluster.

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

func TestAttemptsOfOneCallRunOnce(t *testing.T) {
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
				return nil, partitionReadError{&client.Error{Code: code}}
			}
			call := f.newCall("unread")
			call.AtMostOnce = true
			f.begin(call, time.Hour)("so it is not repeated")
		}
	})
}

func TestACallThatTheServiceCantTakeIsRefused(t *testing.T) {
	run(t, unchanged, func(_ *testing.T, f *fixture) {
		for want, change := range map[string]func(*replica.Call){
			`does not run service "other"`:     func(c *replica.Call) { c.Service = "other" },
			"it has: add, hang":                func(c *replica.Call) { c.Method = "ad" },
			"is for all partitions":            func(c *replica.Call) { c.Method = "list" },
			"for all partitions; it has: list": func(c *replica.Call) { c.Target = replica.TargetPartition },
			"for a call of a partition":        func(c *replica.Call) { c.Target, c.Method, c.Once = replica.TargetPartition, "list", true },
		} {
			call := f.newCall("a add")
			change(&call)
			f.begin(call, time.Hour)(want)
		}
	})
}

func TestTheLimitsOfCallsAreExact(t *testing.T) {
	run(t, func(l *Limits) { l.QueueMax, l.CallsMax = 2, 5 }, func(_ *testing.T, f *fixture) {
		f.call("a add 10s")
		f.call("a add")
		last := f.call("a add")
		f.call("a add")("QueueMax")
		f.call("list")("QueueMax")
		f.call("b add 10s")
		f.call("c add 10s")
		f.call("d add")("CallsMax")
		f.call("list")("CallsMax")
		last("3")
	})
}

func TestAVisitPassesOverAnEntityThatHasGone(t *testing.T) {
	run(t, func(l *Limits) { l.IdleAfter = 5 * time.Second }, func(_ *testing.T, f *fixture) {
		f.call("b add")("1")
		f.call("a add 10s")
		f.call("list")("a1")
	})
}

func TestAnInMemoryEntityKeepsWhatAHandlerHasDone(t *testing.T) {
	inWorld(t, func(w *world) {
		d := w.services[0]
		d.Kind, d.BucketType, d.OnTimer = InMemory, "", nil
		w.start(0)
		key := keysIn(0, 1)[0]
		for _, c := range []struct{ script, want, then string }{
			{"once, note a", "a", "a"},
			{"once, note b, delete, fail", "failed:", "a b"},
			{"once, delete, panic", kind(replica.KindInternal), "a b"},
			{"once, delete", "a b", ""},
		} {
			call := w.newCall(key, c.script)
			w.is(w.send(0, call), c.want)
			w.is(w.list(""), map[bool]string{false: key + "[" + c.then + "]"}[c.then == ""])
			runs := w.runs.Load()
			if got := w.send(0, call); w.runs.Load() != runs || (got == c.want) == strings.Contains(c.want, ":") {
				t.Errorf("%s is repeated, and gets %q", c.script, got)
			}
			w.do(key, "look", c.then)
		}
		w.hasCounts("get 0, put 0, describe 0")
	})
}

func TestWhatAHandlerReturnsIsBounded(t *testing.T) {
	long := strings.Repeat("x", resultBytesMax+1)
	for _, k := range []Kind{Strict, InMemory} {
		inWorld(t, func(w *world) {
			var result []byte
			var failure error
			d := w.services[0]
			d.Kind, d.OnTimer = k, nil
			d.Methods["do"] = func(context.Context, any, []byte) ([]byte, error) { return result, failure }
			w.start(0)
			result = []byte(long)
			w.do("k", "", "internal error: the result of do has")
			result = result[1:]
			if got := w.send(0, w.newCall("k", "")); len(got) != resultBytesMax {
				t.Errorf("a result at the limit arrives with %d bytes", len(got))
			}
			result = result[:onceAnswerBytesMax+1]
			once := w.newCall("k", "once")
			w.is(w.send(0, once), "internal error: the result has")
			w.is(w.send(0, once), map[Kind]string{Strict: "internal error: the result has", InMemory: "failed: the result has"}[k])

			result, failure = nil, NewBadArgument(io.EOF)
			once = w.newCall("k", "once")
			w.is(w.send(0, once), "invalid: body")
			w.is(w.send(0, once), "invalid: body")

			failure = fmt.Errorf("%w", &client.CallError{Code: long, Message: long})
			ctx, cancel := context.WithTimeout(w.t.Context(), time.Second)
			defer cancel()
			if a, err := w.callAt(ctx, 0, w.newCall("k", "")); err != nil || !a.Failed || len(a.Code) != 4<<10 || len(a.Body) != 4<<10 {
				t.Errorf("the error has a code of %d bytes and a text of %d: %v", len(a.Code), len(a.Body), err)
			}
		})
	}
}
