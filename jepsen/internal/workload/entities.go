package workload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/jepsen/internal/history"
)

// The kinds of operations on entities, besides kindRead and kindResend. The version of each is the count that it got.
const (
	// kindAdd adds 1 to the count. Its value is the name of the call.
	kindAdd = "add"
	// kindState reads the whole state in the end. Its values are the names of the counted calls, in
	// their order. The timers that have fired follow them, each with firedPrefix.
	kindState   = "state"
	firedPrefix = "fired "
	// withTimer is the level of a call that also sets a timer with its name.
	withTimer = "timer"
)

const (
	// entityCount is the number of entities. Most calls go to each of them in turn.
	entityCount = 10_000
	// One in busyEvery calls goes to one of busyEntities entities, so that calls compete. The next
	// entities become the busy ones after callsWhileBusy such calls, which keeps the states small.
	busyEvery      = 4
	busyEntities   = 8
	callsWhileBusy = 400
	// One in timerEvery additions sets a timer, which is due within timerAfterMax. That outlasts most faults.
	timerEvery    = 40
	timerAfterMax = 15 * time.Second
	// timersWithin is how long the final reads wait for timers.
	timersWithin = timerAfterMax + 45*time.Second
	// One in resendEvery acknowledged additions is sent again after resendAfter. The entity has often moved by then.
	resendEvery = 20
	resendAfter = 10 * time.Second
	// One in readEvery calls only reads.
	readEvery = 8
	// A client makes its next call if the last one has taken slowAfter, unless openCallsMax of its
	// calls wait for answers.
	slowAfter    = 500 * time.Millisecond
	openCallsMax = 8
	// callWithin is how long a call is repeated. An entity remembers calls for longer.
	callWithin = 2 * time.Minute
)

// entitiesWorkload has clients make exactly-once calls of a service that counts them.
type entitiesWorkload struct {
	// inMemory selects the service whose states are not stored. It has no timers, and is expected to lose calls.
	inMemory bool
	client   *client.Client
	// names counts the additions.
	names atomic.Int64
	// turns counts the calls that go to all entities round-robin, and busyTurns counts the calls of
	// busy entities.
	turns, busyTurns atomic.Int64
}

func (w *entitiesWorkload) Name() string {
	if w.inMemory {
		return "entities-in-memory"
	}
	return "entities"
}

func (w *entitiesWorkload) Property() string {
	if w.inMemory {
		return "entities count no call that was never made; they keep no state on disk, so the verdict only reports the lost calls"
	}
	return "entities count every acknowledged call once and in real-time order, and every acknowledged timer fires once"
}

func (*entitiesWorkload) needsServices() {}

// writesInFinal marks that timers fire during the final reads.
func (*entitiesWorkload) writesInFinal() {}

func (w *entitiesWorkload) service() *client.Service {
	if w.inMemory {
		return w.client.Service("counters-in-memory")
	}
	return w.client.Service("counters")
}

// Setup waits until the service answers.
func (w *entitiesWorkload) Setup(ctx context.Context, s *Session) (err error) {
	w.client, err = client.Dial(ctx, s.addresses()...)
	if err != nil {
		return err
	}
	for {
		if _, err = w.service().Call(ctx, entityKey(0), "count", nil); err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("the members have to run jepsen/servicemember: %w", err)
		}
		wait(ctx, untilPause)
	}
}

// Close closes the Go client.
func (w *entitiesWorkload) Close() error {
	if w.client == nil {
		return nil
	}
	return w.client.Close()
}

func entityKey(i int64) string { return fmt.Sprintf("entity-%d", i%entityCount) }

func (w *entitiesWorkload) nextKey(s *Session) string {
	if s.Rand.IntN(busyEvery) == 0 {
		return entityKey(w.busyTurns.Add(1)/callsWhileBusy*busyEntities + s.Rand.Int64N(busyEntities))
	}
	return entityKey(w.turns.Add(1))
}

// addCall is an exactly-once call of the method "add". Its exported fields are the argument.
type addCall struct {
	Name       string
	TimerAfter time.Duration
	key        string
	id         client.RequestID
	resendAt   time.Time
}

// Run makes one call after the other, but waits for each only for slowAfter. Otherwise all clients
// would soon wait for the entities that a fault has hit, and nobody would call the others.
func (w *entitiesWorkload) Run(ctx context.Context, s *Session) {
	var calls sync.WaitGroup
	defer calls.Wait()
	var resends resendQueue[addCall]
	for open := make(chan struct{}, openCallsMax); ; {
		open <- struct{}{}
		if ctx.Err() != nil {
			return
		}
		patience, done := context.WithTimeout(ctx, slowAfter)
		s := s.fork()
		calls.Go(func() {
			w.turn(ctx, s, &resends)
			<-open
			done()
		})
		<-patience.Done()
	}
}

// turn makes one random call. resends has the client's acknowledged additions that are to be sent again.
func (w *entitiesWorkload) turn(ctx context.Context, s *Session, resends *resendQueue[addCall]) {
	if a, ok := resends.take(); ok {
		if time.Now().After(a.resendAt) {
			w.add(ctx, s, kindResend, a)
			return
		}
		resends.add(a)
	}
	if s.Rand.IntN(readEvery) == 0 {
		w.call(ctx, s, history.Op{Kind: kindRead, Key: w.nextKey(s)}, "count", nil, takeCount)
		return
	}
	a := addCall{Name: fmt.Sprint(w.names.Add(1)), key: w.nextKey(s), id: client.NewRequestID()}
	if !w.inMemory && s.Rand.IntN(timerEvery) == 0 {
		a.TimerAfter = 1 + time.Duration(s.Rand.Int64N(int64(timerAfterMax)))
	}
	// An entity in memory would count a lost call anew, which would hide the loss.
	if w.add(ctx, s, kindAdd, a).Outcome == history.OK && !w.inMemory && s.Rand.IntN(resendEvery) == 0 {
		a.resendAt = time.Now().Add(resendAfter)
		resends.add(a)
	}
}

func (w *entitiesWorkload) add(ctx context.Context, s *Session, kind string, a addCall) history.Op {
	op := history.Op{Kind: kind, Write: true, Key: a.key, Value: a.Name, Request: a.id.String()}
	if a.TimerAfter != 0 {
		op.Level = withTimer
	}
	body, _ := json.Marshal(a) // a text and a number can always be encoded
	return w.call(ctx, s, op, "add", body, takeCount, client.WithRequestID(a.id))
}

func takeCount(op *history.Op, result []byte) error { return json.Unmarshal(result, &op.Version) }

func takeState(op *history.Op, result []byte) error {
	var state struct{ Calls, Fired []string }
	err := json.Unmarshal(result, &state)
	op.Version = uint64(len(state.Calls))
	op.Values = state.Calls
	for _, name := range state.Fired {
		op.Values = append(op.Values, firedPrefix+name)
	}
	return err
}

// call repeats a call until it is answered, and records all attempts as one operation. It goes on
// after the deadline of ctx, so that the end of the run leaves no outcome unknown. take puts the
// result into the operation.
func (w *entitiesWorkload) call(
	ctx context.Context,
	s *Session,
	op history.Op,
	method string,
	body []byte,
	take func(*history.Op, []byte) error,
	options ...client.WriteOption,
) history.Op {
	op.Client = s.Client
	op.Member = goClient.Name
	op = s.Record.Begin(op)
	var unsettled error
	for began := time.Now(); ; time.Sleep(untilPause) {
		op.Attempts++
		one, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.Timeout)
		result, err := w.service().Call(one, op.Key, method, body, options...)
		cancel()
		s.recordFailure(&op, err)
		if err == nil {
			return s.end(op, take(&op, result))
		}
		// If a later attempt succeeds, this says why the call was slow.
		unsettled, op.Error = worst(unsettled, err), err.Error()
		if time.Since(began) > callWithin || errors.Is(ctx.Err(), context.Canceled) {
			return s.end(op, unsettled)
		}
	}
}

// Final reads the state of each entity that was called. It reads an entity again while an
// acknowledged timer has not fired.
func (w *entitiesWorkload) Final(ctx context.Context, s *Session) error {
	var keys []string
	timers := make(map[string][]string) // by key
	for _, op := range s.History().Ops {
		keys = append(keys, op.Key)
		if op.Kind == kindAdd && op.Level == withTimer && op.Outcome == history.OK {
			timers[op.Key] = append(timers[op.Key], op.Value)
		}
	}
	slices.Sort(keys)
	timersDue := time.Now().Add(timersWithin)
	return s.forEach(slices.Compact(keys), func(s *Session, key string) error {
		for ctx.Err() == nil {
			op := w.call(ctx, s, history.Op{Kind: kindState, Key: key, Final: true}, "state", nil, takeState)
			if op.Outcome != history.OK {
				return fmt.Errorf("reading %s in the end: %s", key, op.Error)
			}
			isPending := func(timer string) bool { return !slices.Contains(op.Values, firedPrefix+timer) }
			if !slices.ContainsFunc(timers[key], isPending) || time.Now().After(timersDue) {
				return nil
			}
			wait(ctx, time.Second)
		}
		return fmt.Errorf("reading %s in the end: %w", key, ctx.Err())
	})
}

func (w *entitiesWorkload) Check(h history.History) []history.Anomaly {
	found := judgeEntities(h.Ops)
	if w.inMemory {
		return slices.DeleteFunc(found, func(a history.Anomaly) bool { return a.Property != isCallMade })
	}
	return found
}

func (*entitiesWorkload) Summarize(h history.History) []string { return summarizeEntities(h) }
