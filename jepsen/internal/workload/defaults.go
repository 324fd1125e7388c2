package workload

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/jepsen/internal/history"
)

// defaultsWorkload writes values, sets and counters as a new user does. Its bucket types have sloppy
// quorums, and its requests name no quorum, timeout or request id.
type defaultsWorkload struct{ stepRunner }

const (
	defaultValues   = "default"
	defaultSets     = "default-sets"
	defaultCounters = "default-counters"
	stepsBucket     = "steps"
	// A counter counts each step in stepBits bits of its own.
	stepBits = 4
)

var defaultTargets = []stepTarget{
	{name: defaultValues, steps: 1, deliveries: []string{byDefault}},
	{name: defaultSets, steps: 4, deliveries: []string{byDefault, byExactlyOnce}},
	{name: defaultCounters, steps: 4, deliveries: []string{byDefault, byExactlyOnce}},
}

func (*defaultsWorkload) Name() string { return "defaults" }

func (*defaultsWorkload) Property() string {
	return "with the defaults of the Go client, HTTP and ringctl, an acknowledged write takes effect once, and a refused one never"
}

func (w *defaultsWorkload) Setup(ctx context.Context, s *Session) error {
	return errors.Join(
		createType(ctx, s, &ringdv1.BucketType{Name: defaultSets, Data: ringdv1.DataKind_DATA_KIND_SET}),
		createType(ctx, s, &ringdv1.BucketType{Name: defaultCounters, Data: ringdv1.DataKind_DATA_KIND_COUNTER}),
		w.connect(ctx, s))
}

func (w *defaultsWorkload) Run(ctx context.Context, s *Session) {
	w.run(ctx, s, defaultTargets, []string{byClient, byHTTP}, func(ctx context.Context, s *Session, q stepRequest) error {
		if q.target == defaultValues {
			return w.put(ctx, s, q)
		}
		return w.update(ctx, s, q)
	})
}

func (w *defaultsWorkload) put(ctx context.Context, s *Session, q stepRequest) error {
	value := fmt.Sprint(q.n)
	switch q.route {
	case byHTTP:
		return w.sendHTTP(ctx, q, http.MethodPut, "buckets/"+stepsBucket+"/keys/"+q.key, value)
	case byRingctl:
		return sendRingctl(ctx, s, q, "put", stepsBucket, q.key, value)
	}
	_, err := w.client.Bucket(stepsBucket).Put(ctx, q.key, []byte(value))
	return err
}

func (w *defaultsWorkload) update(ctx context.Context, s *Session, q stepRequest) error {
	element := fmt.Sprint(q.n)
	change := client.Add(element)
	body := fmt.Sprintf(`{"changes":[{"add":%q}]}`, element)
	command := []string{"set", "add", stepsBucket, q.key, element}
	if q.target == defaultCounters {
		by := int64(1) << (stepBits * q.n)
		change = client.Increment(by)
		body = fmt.Sprintf(`{"changes":[{"increment":%d}]}`, by)
		command = []string{"counter", "increment", stepsBucket, q.key, fmt.Sprint(by)}
	}
	switch q.route {
	case byHTTP:
		return w.sendHTTP(ctx, q, http.MethodPost, "types/"+q.target+"/buckets/"+stepsBucket+"/datatypes/"+q.key, body)
	case byRingctl:
		return sendRingctl(ctx, s, q, append(command, "--bucket-type", q.target)...)
	}
	return w.bucketOf(q.key).Update(ctx, q.key, []client.Change{change}, client.Deliver(clientDeliveries[q.delivery]))
}

func (w *defaultsWorkload) bucketOf(key string) *client.Bucket {
	return w.client.BucketType(targetOfKey(key)).Bucket(stepsBucket)
}

func (w *defaultsWorkload) read(ctx context.Context, key string) (steps []string, err error) {
	b := w.bucketOf(key)
	switch targetOfKey(key) {
	case defaultSets:
		steps, _, err = b.Set(key).Page(ctx, nil, 0)
		return steps, err
	case defaultCounters:
		count, err := b.Counter(key).Value(ctx)
		for n := 0; count > 0; n++ {
			steps = append(steps, slices.Repeat([]string{fmt.Sprint(n)}, int(count%(1<<stepBits)))...)
			count >>= stepBits
		}
		return steps, err
	}
	found, err := b.Get(ctx, key)
	if errors.Is(err, client.ErrNotFound) {
		return nil, nil
	}
	for _, sibling := range found.Siblings {
		steps = append(steps, string(sibling.Value))
	}
	return steps, err
}

func (w *defaultsWorkload) Final(ctx context.Context, s *Session) error {
	return readSteps(ctx, s, w.read)
}

func (*defaultsWorkload) Check(h history.History) []history.Anomaly {
	return judgeSteps(h, defaultTargets)
}
