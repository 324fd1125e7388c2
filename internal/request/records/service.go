package records

import (
	"context"
	"iter"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/redis/store"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/keyio"
	"github.com/ringd/ringd/internal/request/workpool"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Member is what a Service needs of the member that it runs in.
type Member interface {
	keyio.Member
	// List reads one page of the key or bucket names in partition p.
	List(ctx context.Context, p ring.PartitionID, ask replica.List, o replica.Options) (quorum.List, error)
	// Scan reads a page of a bucket's objects in one partition. The field ask.Key.Key is empty.
	Scan(ctx context.Context, p ring.PartitionID, ask replica.Parts, o replica.Options) (quorum.Parts, error)
	// Alive returns the members that gossip reports as up, including this member.
	Alive() map[ring.MemberID]bool
}

// Executor gives a restore access to the admission control and the write operations of package
// request.
type Executor interface {
	// Admit waits for admission as a write of r, and then calls write(). It returns the admission
	// error or the callback's error.
	Admit(ctx context.Context, r *ringdv1.Record, write func(context.Context) error) error
	// CanBundle reports whether it is worth calling PutNewKeys for the records.
	CanBundle(records []*ringdv1.Record) bool
	// PutNewKeys writes new keys, bundled by partition. It calls ended(), from any goroutine, with the
	// index of each put that was written or has failed. The other puts have had no effect.
	PutNewKeys(ctx context.Context, puts iter.Seq2[int, replica.Write], ended func(index int, err error))
	// Update changes an object of a data type, without admission.
	Update(ctx context.Context, r *ringdv1.UpdateRequest) (*ringdv1.UpdateResponse, error)
}

// Service carries out the scans and restores of one member. It is safe for concurrent use.
type Service struct {
	member   Member
	check    *checks.Checker
	keys     *keyio.KeyAccessor
	workers  *workpool.Pool
	executor Executor
	redis    func() (*store.Store, error)
	rules    RestoreRules // nil if there are none
}

// New returns the Service of the member m. While redis() returns an error, scans and restores of
// Redis keys fail with it.
func New(m Member, workers *workpool.Pool, e Executor, redis func() (*store.Store, error)) *Service {
	return &Service{member: m, check: checks.New(m), keys: keyio.New(m), workers: workers, executor: e, redis: redis}
}

// WithRedis returns a copy of s that gets the Redis store by calling open().
func (s Service) WithRedis(open func() (*store.Store, error)) *Service {
	s.redis = open
	return &s
}

// WithRules returns a copy of s that applies the given rules to restores.
func (s Service) WithRules(rules RestoreRules) *Service {
	s.rules = rules
	return &s
}
