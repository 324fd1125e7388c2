package entity

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/monitor/alarm"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/internal/monitor/tracing"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// world is some members that share a store, with the clock of synctest.
type world struct {
	*store
	t        *testing.T
	services []*Definition
	members  [3]atomic.Pointer[testMember]
	// first is the member that runs all entities, unless route is set. Route returns the member that another one takes for
	// the first of a key.
	first atomic.Int32
	route atomic.Pointer[func(from int, key string) int]
	// latency, if not nil, returns how long a wake-up is on its way.
	latency func(from int, call replica.Call) time.Duration
	// doubt is how far each member's earliest time is behind the true one, and its latest time ahead.
	doubt      [3]atomic.Int64
	isMinority atomic.Bool
	isMirror   atomic.Bool
	random     func() uint64
	ids, runs  atomic.Int32
	log        eventLog

	// activeCallsMax, if not 0, is the result of Config.ActiveCallsMax.
	activeCallsMax atomic.Int32

	// pacer has the rates of all members.
	pacer *pacing.Pacer

	// losesDeliveries makes deliveries of messages end as if their member had died.
	losesDeliveries atomic.Bool
}

// testMember implements Router.
type testMember struct {
	*Host
	w       *world
	index   int
	metrics *metrics.Set
}

// inWorld runs a test in which no member has started yet.
func inWorld(t *testing.T, test func(*world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, pacer: pacing.New(2, pacing.Discard), store: &store{
			types: make(map[string]*ringdv1.BucketType), values: make(map[place]strictValue), sets: make(map[place]map[string]int64),
		}}
		w.services = []*Definition{w.strictService("s")}
		defer w.underWay.Wait()
		for i := range w.members {
			defer w.stop(i)
		}
		test(w)
	})
}

// withMember runs a test in which member 0 has started, and has checked the index.
func withMember(t *testing.T, test func(*world)) {
	t.Helper()
	inWorld(t, func(w *world) {
		w.start(0)
		w.pass(2 * time.Second)
		w.forgetOps()
		test(w)
	})
}

// connect returns a client of the store, which the caller has to close.
func (w *world) connect(member int) *client.Client {
	c, err := client.DialLocal(w.t.Context(), link{w.store, member})
	if err != nil {
		w.t.Fatal(err)
	}
	return c
}

func (w *world) start(i int) {
	m, log := &testMember{w: w, index: i, metrics: metrics.NewSet()}, slog.New(&w.log)
	tracer, err := tracing.New(w.t.Context(), tracing.Config{}, "m", nil, log)
	if err != nil {
		w.t.Fatal(err)
	}
	m.Host = NewHost(Config{
		Services: w.services, Client: w.connect(i), Router: (*router)(m), Logger: log, Metrics: m.metrics, Tracer: tracer, Random: w.random,
		ActiveCallsMax: func() int { return cmp.Or(int(w.activeCallsMax.Load()), unlimited()) },
		AwaitTurn:      w.pacer.AwaitTurn,
		Time: func() clock.Span {
			doubt := time.Duration(w.doubt[i].Load())
			return clock.Span{Earliest: time.Now().Add(-doubt), Latest: time.Now().Add(doubt)}
		},
	})
	w.members[i].Store(m)
	synctest.Wait()
}

func (w *world) stop(i int) {
	if m := w.members[i].Swap(nil); m != nil {
		if err := m.Close(); err != nil {
			w.t.Error(err)
		}
		m.client.Close()
	}
}

// pass lets time pass, and everything happen that is due by then.
func (w *world) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

type router testMember

func (r *router) firstFor(key string) int {
	if route := r.w.route.Load(); route != nil {
		return (*route)(r.index, key)
	}
	return int(r.w.first.Load())
}

func (r *router) Call(ctx context.Context, call replica.Call) (replica.CallAnswer, error) {
	if call.Target == replica.TargetMessages && r.w.losesDeliveries.Load() {
		return replica.CallAnswer{}, &replica.Error{Kind: replica.KindUnknown, MaybeApplied: true}
	}
	if r.w.latency != nil {
		time.Sleep(r.w.latency(r.index, call))
	}
	return r.w.callAt(ctx, r.firstFor(call.Key), call)
}

func (r *router) RunsHere(_, key string) bool { return r.firstFor(key) == r.index }

func (r *router) PartitionsHere(service string) (here []ring.PartitionID) {
	for p := range ring.PartitionID(storePartitions) {
		if r.RunsHere(service, fmt.Sprint(p)) {
			here = append(here, p)
		}
	}
	return here
}

func (*router) KeyBytesMax() int { return storeKeyMax }

func (r *router) ValueBytesMax() int {
	most := storeValueMax
	r.w.locked(func() {
		if r.w.hasLargeValues {
			most = math.MaxInt
		}
	})
	return most
}

func (r *router) IsMirror(string) bool { return r.w.isMirror.Load() }

func (r *router) ReachesMajority(string, ring.PartitionID) bool { return !r.w.isMinority.Load() }

func (w *world) callAt(ctx context.Context, member int, call replica.Call) (replica.CallAnswer, error) {
	m := w.members[member].Load()
	if m == nil {
		return replica.CallAnswer{}, ErrNotRunning
	}
	return m.Call(ctx, partitionOf(call.Key), call, "")
}

// diary is the state of a strict entity: what its scripts have noted.
type diary struct {
	Notes []string `json:",omitempty"`
}

type scripted struct {
	*Handle
	diary
}

var testLimits = Limits{Timeout: 5 * time.Second, IdleAfter: time.Hour, OnceWindow: 5 * time.Minute, QueueMax: 64, CallsMax: 1024, EntitiesMax: 1 << 16}

// strictService returns a service whose method "do" runs the script in its argument, and returns the notes. A timer notes
// its name, and then runs the script after the first colon of the name, with "_" for blanks.
func (w *world) strictService(name string) *Definition {
	return &Definition{
		Name: name, Kind: Strict, BucketType: StrictType, Limits: testLimits,
		New: func(h *Handle) (entity, state any) {
			e := &scripted{Handle: h}
			return e, &e.diary
		},
		Methods: map[string]func(context.Context, any, []byte) ([]byte, error){
			"do": func(ctx context.Context, e any, script []byte) ([]byte, error) {
				w.runs.Add(1)
				err := e.(*scripted).run(ctx, string(script))
				return []byte(strings.Join(e.(*scripted).Notes, " ")), err
			},
		},
		PartitionMethods: listMethod(func(state any) []string { return state.(*diary).Notes }),
		OnTimer: func(ctx context.Context, e any, timer string) error {
			name, script, _ := strings.Cut(timer, ":")
			return e.(*scripted).run(ctx, "note "+name+", "+strings.ReplaceAll(script, "_", " "))
		},
	}
}

// listMethod returns the method "list", which describes the entities of a partition. It fails at the key in its argument.
func listMethod(notesOf func(state any) []string) map[string]func(context.Context, *Partition, []byte) ([]byte, error) {
	return map[string]func(context.Context, *Partition, []byte) ([]byte, error){
		"list": func(ctx context.Context, p *Partition, failAt []byte) (list []byte, err error) {
			err = p.Each(ctx, func(key string, state any) error {
				if key == string(failAt) {
					return fmt.Errorf("stopped after %s", list)
				}
				list = fmt.Appendf(list, "%s%v", key, notesOf(state))
				return nil
			})
			return list, err
		},
	}
}

// run carries out steps that are separated by commas.
func (e *scripted) run(ctx context.Context, script string) error {
	for step := range strings.SplitSeq(script, ", ") {
		words := append(strings.Fields(step), "", "", "")
		d, _ := time.ParseDuration(words[1])
		switch words[0] {
		case "note":
			e.Notes = append(e.Notes, words[1])
		case "in":
			e.SetTimer(words[2], time.Now().Add(d))
		case "after":
			e.SetTimer(words[2], e.Now().Add(d))
		case "never":
			e.SetTimer(words[1], time.Unix(1<<62, 0))
		case "cancel":
			e.CancelTimer(words[1])
		case "send":
			if err := e.Send("s", words[1], "m", []byte(`"`+words[2]+`"`)); err != nil {
				return err
			}
		case "delete":
			e.Delete()
		case "sleep":
			clock.Sleep(ctx, d)
		case "grow":
			e.Notes = append(e.Notes, strings.Repeat("x", storeValueMax))
		case "fail":
			return fmt.Errorf("failed at %v", e.Notes)
		case "panic":
			panic("the script panics")
		case "needs": // panics unless the state has a note
			_ = e.Notes[slices.Index(e.Notes, words[1])]
		}
	}
	return nil
}

// newCall returns a call of the service "s". A script that begins with "once" or "at most once" has that delivery.
func (w *world) newCall(key, script string) replica.Call {
	return replica.Call{
		Service: "s", Key: key, Method: "do", Body: []byte(script), Request: idAt(now(), int(w.ids.Add(1))),
		Once: strings.HasPrefix(script, "once"), AtMostOnce: strings.HasPrefix(script, "at most once"),
	}
}

// send carries out a call at a member. It returns the result, "failed: " and the handler's error, or the kind of another
// error, a colon and its text.
func (w *world) send(member int, call replica.Call) string {
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	switch answer, err := w.callAt(ctx, member, call); {
	case err != nil:
		return fmt.Sprintf("%v: %v", replica.KindOf(err), err)
	case answer.Failed:
		return "failed: " + string(answer.Body)
	default:
		return string(answer.Body)
	}
}

// is checks an outcome of send. A want with a colon is the beginning of the outcome.
func (w *world) is(got, want string) {
	w.t.Helper()
	if got != want && (!strings.Contains(want, ":") || !strings.HasPrefix(got, want)) {
		w.t.Errorf("the call gets %q, want %q", got, want)
	}
}

// do runs a script at member 0, and checks its outcome.
func (w *world) do(key, script, want string) {
	w.t.Helper()
	w.is(w.send(0, w.newCall(key, script)), want)
}

// begin runs a script in the background. The returned function checks its outcome.
func (w *world) begin(member int, key, script string) (want func(string)) {
	outcome := make(chan string, 1)
	go func() { outcome <- w.send(member, w.newCall(key, script)) }()
	synctest.Wait()
	return func(want string) {
		w.t.Helper()
		w.is(<-outcome, want)
	}
}

func kind(k replica.Kind) string { return k.String() + ":" }

func at(key string) place { return place{StrictType, "s", key} }

// stored returns the value of a key.
func (w *world) stored(p place) (v strictValue) {
	w.locked(func() {
		if w.values[p].isLive() {
			v = w.values[p]
		}
	})
	return v
}

func notesIn(value []byte) []string {
	var r struct{ State diary }
	_ = json.Unmarshal(value, &r)
	return r.State.Notes
}

// hasNotes checks the stored state of an entity of the service "s", without calling the entity.
func (w *world) hasNotes(key, want string) {
	w.t.Helper()
	if got := strings.Join(notesIn(w.stored(at(key)).value), " "); got != want {
		w.t.Errorf("entity %s has stored %q, want %q", key, got, want)
	}
}

// hasWakes checks how many wake-ups the index of the service "s" has.
func (w *world) hasWakes(want int) {
	w.t.Helper()
	synctest.Wait()
	got := 0
	w.locked(func() {
		for _, wakes := range w.wakesLocked("s") {
			got += len(wakes)
		}
	})
	if got != want {
		w.t.Errorf("the index has %d wake-ups, want %d", got, want)
	}
}

// hasCounts checks the numbers of requests since the last check, which are given as in "get 1, put 0".
func (w *world) hasCounts(want string) {
	w.t.Helper()
	synctest.Wait()
	var got []string
	for count := range strings.SplitSeq(want, ", ") {
		name, _, _ := strings.Cut(count, " ")
		got = append(got, fmt.Sprint(name, " ", w.count(name)))
	}
	if strings.Join(got, ", ") != want {
		w.t.Errorf("the requests are %q, want %s", got, want)
	}
	w.forgetOps()
}

// saved returns the record of an entity with the note "saved", and with the timer "t" that is due after d.
func saved(d time.Duration) (value []byte, w wakeUpEntry) {
	w = wakeUpEntry{Due: now() + d.Milliseconds(), Nonce: 2}
	value, _ = entityRecord{State: []byte(`{"Notes":["saved"]}`), Timers: map[string]int64{"t": w.Due}, Wake: w}.encode()
	return value, w
}

// plant stores such a record for an entity of the service "s". The index does not learn of it.
func (w *world) plant(key string, d time.Duration) wakeUpEntry {
	value, wk := saved(d)
	w.write(at(key), value)
	return wk
}

func (w *world) index(key string, wk wakeUpEntry) {
	w.locked(func() { w.addLocked(shardPlace("s", key), wk.element(key)) })
}

// eventLog keeps the events of a world. It implements slog.Handler.
type eventLog struct {
	mu    sync.Mutex
	lines []string
}

func (*eventLog) Enabled(context.Context, slog.Level) bool { return true }
func (l *eventLog) WithAttrs([]slog.Attr) slog.Handler     { return l }
func (l *eventLog) WithGroup(string) slog.Handler          { return l }

func (l *eventLog) Handle(_ context.Context, r slog.Record) error {
	line := r.Message
	for a := range r.Attrs {
		line += " " + a.String()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, line)
	return nil
}

// events returns how many events of a kind have contained a text.
func (w *world) events(k *event.Kind, text string) (n int) {
	w.log.mu.Lock()
	defer w.log.mu.Unlock()
	for _, line := range w.log.lines {
		if strings.HasPrefix(line, k.Text) && strings.Contains(line, text) {
			n++
		}
	}
	return n
}

func (w *world) hasEvents(k *event.Kind, text string, want int) {
	w.t.Helper()
	if got := w.events(k, text); got != want {
		w.t.Errorf("there are %d events %s with %q, want %d: %q", got, k.Name, text, want, w.log.lines)
	}
}

// noReadings is a metrics.Source without anything to report.
type noReadings struct{}

func (noReadings) Read() *reading.Reading { return new(reading.Reading) }
func (noReadings) Alarms() []alarm.Alarm  { return nil }

// hasMetrics checks series of the service "s" at member 0, which are given as in `timers_total{outcome="ok"} 2`.
func (w *world) hasMetrics(want ...string) {
	w.t.Helper()
	families, err := w.members[0].Load().metrics.Registry(noReadings{}).Gather()
	if err != nil {
		w.t.Fatal(err)
	}
	var got []string
	for _, f := range families {
		name, ok := strings.CutPrefix(f.GetName(), "ringd_service_")
		for _, m := range f.Metric {
			if value := m.GetCounter().GetValue() + m.GetGauge().GetValue() + float64(m.GetHistogram().GetSampleCount()); ok && len(m.Label) == 1 {
				got = append(got, fmt.Sprint(name, " ", value))
			} else if ok {
				got = append(got, fmt.Sprintf("%s{outcome=%q} %v", name, m.Label[0].GetValue(), value))
			}
		}
	}
	for _, series := range want {
		if !slices.Contains(got, series) {
			w.t.Errorf("the metrics lack %s: %q", series, got)
		}
	}
}

func now() int64 { return time.Now().UnixMilli() }

func errorIn(err error) *replica.Error {
	e, _ := errors.AsType[*replica.Error](err)
	return e
}
