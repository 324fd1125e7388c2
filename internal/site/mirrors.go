package site

import (
	"context"
	"time"

	"google.golang.org/grpc"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/site/pass"
	"github.com/ringd/ringd/replica"
)

// Mirrors copies strict types. It runs at the site that dials, whichever way the keys travel. The line of a strict type carries
// only the hellos and the status.
type Mirrors interface {
	// Copy keeps the mirror up to date until ctx ends. After an error, the line is opened anew at the next address. Copy has
	// to report its status at least once a second.
	Copy(ctx context.Context, job MirrorJob, report func(pass.Status)) error
	// Verify compares the sites once. Its last report is the result.
	Verify(ctx context.Context, job MirrorJob, report func(pass.Verdict)) error
}

// MirrorJob is one member's part of a linked strict type. Jobs of several members may overlap for a while.
type MirrorJob struct {
	Link state.Link
	// Type is the bucket type as this site has it.
	Type replica.BucketType
	// Sends says that the mirror is at the other site.
	Sends bool
	// Conn leads to one member of the other site, and is logged in.
	Conn grpc.ClientConnInterface
	// Cells, CellCount and Throttle are as in pass.Config. Throttle is not nil, and is safe for concurrent use.
	Cells     []int
	CellCount int
	Throttle  func(now time.Time, bytes int) time.Duration
}
