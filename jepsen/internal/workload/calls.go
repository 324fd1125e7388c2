package workload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/jepsen/internal/history"
)

// callsWorkload calls each kind of service with each delivery, on each route.
type callsWorkload struct {
	stepRunner
	rings ringWatch
}

var (
	allDeliveries     = []string{byDefault, byAtLeastOnce, byAtMostOnce, byExactlyOnce}
	mergingDeliveries = []string{byDefault, byAtLeastOnce, byAtMostOnce}

	calledServices = []stepTarget{
		{name: "strict", steps: 4, deliveries: allDeliveries, mayRepeat: []string{byAtLeastOnce}},
		{name: "merging-quorum", steps: 4, deliveries: mergingDeliveries},
		// Without a majority, sloppy quorums let a removal miss an acknowledged addition.
		{name: "merging", steps: 4, deliveries: mergingDeliveries, mayReorder: true},
		{name: "in-memory", steps: 4, deliveries: allDeliveries, mayRepeat: []string{byAtLeastOnce}, isInMemory: true},
	}
)

const (
	// One in slowStepEvery handlers takes about slowTakes, which is when a client would hedge a strict write.
	slowStepEvery = 4
	slowTakes     = time.Second
	// The Go client has its default timeout for one in hastyStepEvery calls. The others have
	// stepWithin, so that they outlast a failover, and the checker can judge them.
	hastyStepEvery = 4
	stepWithin     = 20 * time.Second
	// kindCoverage calls all partitions. Its values are what is wrong with the results.
	kindCoverage = "coverage"
)

func (*callsWorkload) Name() string { return "calls" }

func (*callsWorkload) Property() string {
	return "a call takes effect once unless it asks for at least once, an earlier call never undoes a later one, and no call runs twice because it is slow"
}

func (*callsWorkload) needsServices() {}

// Setup switches sloppy quorums off for one service, and waits until all services answer.
func (w *callsWorkload) Setup(ctx context.Context, s *Session) error {
	if err := w.connect(ctx, s); err != nil {
		return err
	}
	update := &ringdv1.UpdateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "quorum-maps", Sloppy: off()}}
	for {
		var errs []error
		for _, t := range calledServices {
			_, err := w.read(ctx, t.name)
			errs = append(errs, err)
		}
		for _, m := range s.Members() { // so that each knows of the change
			_, err := m.Admin.UpdateBucketType(ctx, update)
			errs = append(errs, err)
		}
		if err := errors.Join(errs...); err == nil {
			return nil
		} else if ctx.Err() != nil {
			return fmt.Errorf("the members have to run jepsen/servicemember: %w", err)
		}
		wait(ctx, untilPause)
	}
}

func (w *callsWorkload) Run(ctx context.Context, s *Session) {
	var beside sync.WaitGroup
	if s.Client == 0 {
		watcher := s.fork()
		beside.Go(func() { w.rings.run(ctx, watcher) })
		beside.Go(func() { w.callPartitions(ctx, s) })
	}
	w.run(ctx, s, calledServices, []string{byClient, byClient, byHTTP, byHandler}, w.send)
	beside.Wait()
}

func (w *callsWorkload) send(ctx context.Context, s *Session, q stepRequest) error {
	var takes time.Duration
	if s.Rand.IntN(slowStepEvery) == 0 {
		takes = slowTakes - time.Duration(s.Rand.Int64N(int64(slowTakes/50)))
	}
	if s.Rand.IntN(hastyStepEvery) > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, stepWithin)
		defer cancel()
	}
	delivery := clientDeliveries[q.delivery]
	body := fmt.Sprintf(`{"N":%d,"Takes":%d,"Service":%q,"Delivery":%d}`, q.n, takes, q.target, delivery)
	var result []byte
	var err error
	switch q.route {
	case byHTTP:
		return w.sendHTTP(ctx, q, http.MethodPost, "services/"+q.target+"/step/keys/"+q.key, body)
	case byRingctl:
		return sendRingctl(ctx, s, q, "call", q.target, q.key, "step", body)
	case byHandler:
		result, err = w.client.Service("relays").Call(ctx, q.key, "relay", []byte(body), client.Deliver(client.AtMostOnce))
	default:
		result, err = w.client.Service(q.target).Call(ctx, q.key, "step", []byte(body), client.Deliver(delivery))
	}
	if errors.Is(err, client.ErrAborted) || string(result) == "false" {
		return errLostRace
	}
	return err
}

// callPartitions makes a coverage call every few seconds, in which each partition answers with its number.
func (w *callsWorkload) callPartitions(ctx context.Context, s *Session) {
	for ; ctx.Err() == nil; wait(ctx, 2*time.Second) {
		s.Do(ctx, goClient, history.Op{Kind: kindCoverage}, func(ctx context.Context, op *history.Op) error {
			var answered []int
			return w.client.Service("strict").CallAll(context.WithoutCancel(ctx), "partition", nil, func(p int, result []byte) error {
				if string(result) != fmt.Sprint(p) || slices.Contains(answered, p) {
					op.Values = append(op.Values, fmt.Sprintf("partition %d answers %s after %v", p, result, answered))
				}
				answered = append(answered, p)
				return nil
			})
		})
	}
}

func (w *callsWorkload) read(ctx context.Context, key string) (steps []string, err error) {
	result, err := w.client.Service(targetOfKey(key)).Call(ctx, key, "steps", nil)
	if err == nil {
		err = json.Unmarshal(result, &steps)
	}
	return steps, err
}

func (w *callsWorkload) Final(ctx context.Context, s *Session) error {
	for _, ops := range byKey(s.History().Ops) {
		key := ops[0].Key
		if targetOfKey(key) != "merging" {
			continue
		}
		stored := &ringdv1.Key{BucketType: "service-maps", Bucket: []byte("merging"), Key: []byte(key)}
		if err := w.rings.recordOwners(ctx, s, stored); err != nil {
			return err
		}
	}
	return readSteps(ctx, s, w.read)
}

func (*callsWorkload) Check(h history.History) []history.Anomaly {
	found := judgeSteps(h, calledServices)
	for _, op := range h.Ops {
		if op.Kind == kindCoverage && len(op.Values) > 0 {
			found = append(found, breach("each partition answers once", op, "%s", op.Values[0]))
		}
	}
	return found
}
