package workload

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/jepsen/internal/history"
	"github.com/ringd/ringd/jepsen/internal/liveness"
)

// The workloads "calls" and "defaults" write each key in numbered *steps*, one after the other. They
// send each step once, with no option but its delivery. So all retries are ringd's own.

const (
	// kindStep has the step's number as its value, and its delivery and route as its level. In the
	// end, a kindState lists the steps that have taken effect.
	kindStep = "step"
	// latestPrefix begins a value of a kindState that the next step should have removed.
	latestPrefix = "latest "
	// keysAtOnce is how many keys a client works on at a time, so that a fault hits many steps.
	keysAtOnce = 4
	// stepPause is the time between two steps of a key. It bounds the number of keys.
	stepPause = 100 * time.Millisecond

	isOrderKept = "an earlier call never undoes a later one"
)

// stepTarget is a kind of key or entity, and what the manual promises for it.
type stepTarget struct {
	// name begins the keys. It is also the name of the service or the bucket type.
	name       string
	steps      int
	deliveries []string
	// After a fault, a step may count twice if it has a delivery in mayRepeat.
	mayRepeat []string
	// mayReorder lets a step outlast a later one if a majority of the owners may have been lost.
	mayReorder bool
	// isInMemory says that each copy of an entity has a state of its own. So a step may be missing, and
	// after any failover a late attempt may reach a copy that knows nothing of the others.
	isInMemory bool
}

// stepRequest is one step on its way.
type stepRequest struct {
	target, key, delivery, route string
	n                            int
	at                           Member
}

// stepRunner is the part that both workloads share.
type stepRunner struct {
	client *client.Client
	http   *http.Client
	keys   atomic.Int64
}

func (*stepRunner) needsRingctl() {}

func (*stepRunner) needsHTTP() {}

// connect gives the Go client one address, from which it has to find the other members.
func (r *stepRunner) connect(ctx context.Context, s *Session) (err error) {
	r.http = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: idleMax}, Timeout: patientAnswerWithin}
	r.client, err = client.Dial(ctx, s.any().Addr)
	return err
}

// Close closes the clients.
func (r *stepRunner) Close() error {
	if r.client == nil {
		return nil
	}
	r.http.CloseIdleConnections()
	return r.client.Close()
}

// stepSender sends a step. Its context has no deadline.
type stepSender func(context.Context, *Session, stepRequest) error

func (r *stepRunner) run(ctx context.Context, s *Session, targets []stepTarget, routes []string, send stepSender) {
	var all sync.WaitGroup
	for range keysAtOnce {
		s := s.fork()
		all.Go(func() {
			for ctx.Err() == nil {
				r.writeKey(ctx, s, targets[s.Rand.IntN(len(targets))], routes, send)
			}
		})
	}
	all.Wait()
}

func (r *stepRunner) writeKey(ctx context.Context, s *Session, t stepTarget, routes []string, send stepSender) {
	q := stepRequest{target: t.name, key: fmt.Sprint(t.name, ".", r.keys.Add(1))}
	for q.n = 1; q.n <= t.steps && ctx.Err() == nil; q.n++ {
		q.delivery = byDefault
		if s.Rand.IntN(2) == 0 {
			q.delivery = t.deliveries[s.Rand.IntN(len(t.deliveries))]
		}
		q.route = routes[s.Rand.IntN(len(routes))]
		if s.Rand.IntN(ringctlEvery) == 0 {
			q.route = byRingctl
		}
		q.at = goClient
		if q.route == byHTTP || q.route == byRingctl {
			q.at = s.any()
		}
		op := history.Op{Kind: kindStep, Write: true, Key: q.key, Value: fmt.Sprint(q.n), Level: q.delivery + " " + q.route}
		s.Do(ctx, q.at, op, func(ctx context.Context, _ *history.Op) error { return send(context.WithoutCancel(ctx), s, q) })
		wait(ctx, stepPause)
	}
}

func targetOfKey(key string) string {
	name, _, _ := strings.Cut(key, ".")
	return name
}

// readSteps records the final state of each key.
func readSteps(ctx context.Context, s *Session, read func(ctx context.Context, key string) ([]string, error)) error {
	var keys []string
	for _, ops := range byKey(s.History().Ops) {
		if ops[0].Kind == kindStep {
			keys = append(keys, ops[0].Key)
		}
	}
	return s.forEach(keys, func(s *Session, key string) error {
		return until(ctx, func() history.Op {
			op := history.Op{Kind: kindState, Key: key, Final: true}
			return s.Do(ctx, goClient, op, func(ctx context.Context, op *history.Op) (err error) {
				op.Values, err = read(ctx, key)
				return err
			})
		})
	})
}

func judgeSteps(h history.History, targets []stepTarget) (found []history.Anomaly) {
	for _, ops := range byKey(h.Ops) {
		state, ok := lastState(ops)
		i := slices.IndexFunc(targets, func(t stepTarget) bool { return t.name == targetOfKey(state.Key) })
		if ok && i >= 0 {
			owners := ownerLists(ops)
			steps := slices.DeleteFunc(ops, func(op history.Op) bool { return op.Kind != kindStep })
			found = append(found, targets[i].judge(steps, state.Values, owners, h)...)
		}
	}
	return append(found, judgeRefusals(h)...)
}

// judge compares the steps of one key with its final state. owners has each list of the key's owners.
func (t stepTarget) judge(
	steps []history.Op, state []string, owners [][]string, h history.History,
) (found []history.Anomaly) {
	for i, op := range steps {
		times := 0
		isAfterLater := false
		for at, value := range state {
			if value == op.Value {
				times++
				isAfterLater = slices.ContainsFunc(steps[i+1:], func(later history.Op) bool {
					return slices.Contains(state[:at], later.Value)
				})
			}
		}
		next := steps[min(i+1, len(steps)-1)]
		isBack := next.ID != op.ID && next.Outcome == history.OK && slices.Contains(state, latestPrefix+op.Value)
		both := liveness.Request{NeedsAll: true, Begin: op.Begin, End: next.End}
		hadFault := h.Outages.Excuse(both)
		delivery, _, _ := strings.Cut(op.Level, " ")
		mayRepeat := hadFault && slices.Contains(t.mayRepeat, delivery)
		lostMajority := slices.ContainsFunc(owners, func(list []string) bool { return mayLackMajority(h.Faults, both, list) })
		mayReorder := hadFault && (t.isInMemory || (t.mayReorder && lostMajority))
		var property string
		switch isAcknowledged := op.Outcome == history.OK; {
		case op.Outcome == history.Failed && times > 0:
			property = isCallMade
		case isAcknowledged && times == 0 && !t.isInMemory:
			property = isCallKept
		case isAcknowledged && (isAfterLater || isBack) && !mayReorder:
			property = isOrderKept
		case times > 1 && !mayRepeat:
			property = isCallOnce
		default:
			continue
		}
		found = append(found,
			breach(property, op, "step %s (%s) ended as %s, and the final state is %q", op.Value, op.Level, op.Outcome, state))
	}
	return found
}
