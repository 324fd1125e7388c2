package listing

import (
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/workpool"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Member is what a Service needs of the member that it runs in.
type Member interface {
	checks.Member
	// Get reads a key.
	Get(ctx context.Context, g replica.Get) (quorum.Result, error)
	// List reads one page of the key or bucket names in partition p.
	List(ctx context.Context, p ring.PartitionID, ask replica.List, o replica.Options) (quorum.List, error)
}

// RangeReader is a Member that reads ranges of keys.
type RangeReader interface {
	// ScanRange returns one sorted page for all the partitions of ask.
	ScanRange(ctx context.Context, ask replica.MemberScan, o replica.Options) (quorum.Parts, error)
	// ReadRanges returns a page for each of the partitions.
	ReadRanges(
		ctx context.Context, partitions []ring.PartitionID, ask replica.Range, o replica.Options,
	) ([]quorum.Parts, error)
}

// RevealCheck returns an error unless the sender of r may read the stored values that the answer
// would reveal. The last argument names the part of r that reveals them, for the error message.
type RevealCheck func(ctx context.Context, r proto.Message, revealed string) error

// Service carries out the listings, queries and counts of one member. It is safe for concurrent use.
type Service struct {
	member       Member
	check        *checks.Checker
	workers      *workpool.Pool
	checkReveals RevealCheck
	diagnoses    diagnosisLimiter
}

// New returns the Service of the member m. Ranges, queries and counts fail unless m is a RangeReader.
func New(m Member, workers *workpool.Pool, checkReveals RevealCheck) *Service {
	return &Service{
		member:       m,
		check:        checks.New(m),
		workers:      workers,
		checkReveals: checkReveals,
		diagnoses:    newDiagnosisLimiter(),
	}
}
