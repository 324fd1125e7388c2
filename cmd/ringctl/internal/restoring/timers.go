package restoring

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/format/mailbox"
)

// holdEvery is the interval of the heartbeats that keep the timers of restored services from firing
// during a restore. Members consider a restore finished after five seconds without a request.
const holdEvery = time.Second

// holdWithin is the timeout of each heartbeat that timerPauser.hold sends.
const holdWithin = 5 * holdEvery

// timerPauser keeps the timers of restored entities (per-key instances of a service) from firing
// until the restore ends. The zero value is ready to use, and is safe for concurrent use.
type timerPauser struct {
	buckets sync.Map // set of serviceBucket
}

type serviceBucket struct{ bucketType, name string }

// savedService is a serviceBucket in a journal.
type savedService struct {
	BucketType string `json:"bucket_type"`
	Bucket     []byte `json:"bucket"`
}

// list returns the paused services.
func (p *timerPauser) list() (all []savedService) {
	for key := range p.buckets.Range {
		b := key.(serviceBucket)
		all = append(all, savedService{b.bucketType, []byte(b.name)})
	}
	return all
}

// add pauses the services that an earlier run has found.
func (p *timerPauser) add(all []savedService) {
	for _, s := range all {
		p.buckets.Store(serviceBucket{s.BucketType, string(s.Bucket)}, nil)
	}
}

// record adds r's service to the paused set if r holds the state of an entity (a per-key service
// instance) that has timers or messages.
func (p *timerPauser) record(r *ringdv1.Record) {
	b := serviceBucket{r.Key.BucketType, string(r.Key.Bucket)}
	if _, isKnown := p.buckets.Load(b); isKnown || len(r.Siblings) != 1 {
		return
	}
	var entity struct {
		Version int              `json:"ringd_entity"`
		Timers  map[string]int64 `json:"timers"`
		mailbox.Mailbox
	}
	isEntity := json.Unmarshal(r.Siblings[0].Value, &entity) == nil && entity.Version != 0
	if isEntity && (len(entity.Timers) > 0 || entity.HasMessages()) {
		p.buckets.Store(b, nil)
	}
}

// hold sends an empty restore request for each service's bucket every holdEvery, until ctx ends.
// These heartbeats keep the timers paused even if the backup is slow to read, or the restore fails
// over to a member that has seen none of the service's restored keys.
func (p *timerPauser) hold(ctx context.Context, c *client.Client) {
	tick := time.NewTicker(holdEvery)
	defer tick.Stop()
	var sending sync.WaitGroup // a request to a frozen member must not delay the next ones
	defer sending.Wait()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		for key := range p.buckets.Range {
			b := key.(serviceBucket)
			sending.Go(func() {
				ctx, cancel := context.WithTimeout(ctx, holdWithin)
				defer cancel()
				// Ignore errors: the requests that carry records report them.
				_, _, _ = c.Restore(ctx, &ringdv1.RestoreRequest{BucketType: b.bucketType, Bucket: []byte(b.name)})
			})
		}
	}
}
