package restoring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

// Most records count as restored once a majority of their owners has them. So a restore ends with
// anti-entropy, which costs little where the owners agree.

const (
	// touchedMax is the number of partitions up to which each is repaired by itself. A restore of a few
	// keys then doesn't compare a whole cluster.
	touchedMax = 8
	// repairPause is the pause before a failed repair is repeated.
	repairPause = time.Second
	// repairNoteAfter is how long the repair may take before the user is told what the restore waits for.
	repairNoteAfter = 15 * time.Second
)

// errDown stands for the answer of a member that is not asked.
var errDown = errors.New("the member is down")

// touch records what has to be repaired. It adds the partitions of the records to r.touched,
// until it has more than touchedMax.
func (r *restorer) touch(stored []*ringdv1.Record) {
	if r.touched == nil {
		r.touched = make(map[uint32]bool)
	}
	for _, record := range stored {
		if len(r.touched) > touchedMax {
			return
		}
		k := record.Key
		r.touched[r.targets[k.BucketType].Partition(string(k.Bucket), string(k.Key))] = true
	}
}

// repairScopes returns the requests that together repair all that the restore has stored.
func (r *restorer) repairScopes() (scopes []*ringdv1.RepairRequest) {
	var bucketType *string
	// The pages of large Redis keys have a bucket type and partitions of their own.
	hasPages := r.types[redisrecord.Type] != nil
	if !r.isWhole() && !hasPages {
		bucketType = &r.BucketType
	}
	if len(r.touched) > touchedMax || r.report.Resumed > 0 || hasPages {
		return []*ringdv1.RepairRequest{{BucketType: bucketType}}
	}
	for _, p := range slices.Sorted(maps.Keys(r.touched)) {
		scopes = append(scopes, &ringdv1.RepairRequest{BucketType: bucketType, Partition: &p})
	}
	return scopes
}

// repairOwners makes all owners that are up compare the restored partitions with each other.
func (r *restorer) repairOwners(ctx context.Context) error {
	silent, err := r.repairAll(ctx)
	if errors.Is(err, client.ErrDenied) {
		r.notef(`a majority of each key's owners has the records; the others get them by anti-entropy, or when an administrator runs "ringctl repair"`)
		return nil
	}
	if err != nil {
		return fmt.Errorf("the records are restored, but some owners may lack them: %w", err)
	}
	if len(silent) > 0 {
		slices.Sort(silent)
		r.notef(`these members can't be reached, and may lack records until anti-entropy or "ringctl repair" brings them: %s`,
			strings.Join(slices.Compact(silent), ", "))
	}
	return nil
}

// repairAll repairs all scopes, and tells the user if that takes long. A partition that is being rebuilt
// can only be compared after its rebuild, which may take hours.
func (r *restorer) repairAll(ctx context.Context) (silent []string, _ error) {
	var noting sync.WaitGroup
	defer noting.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	noting.Go(func() {
		if clock.Sleep(ctx, cmp.Or(r.repairNoteAfter, repairNoteAfter)) {
			r.notef(`a majority of each key's owners has the records; waiting for anti-entropy, and for rebuilds, to bring them to the others ("ringctl transfers" shows the progress)`)
		}
	})
	for _, scope := range r.repairScopes() {
		names, err := r.repairWithRetries(ctx, scope)
		if err != nil {
			return nil, err
		}
		silent = append(silent, names...)
	}
	return silent, nil
}

// repairWithRetries repeats a repair for up to RetryFor after its first failure. A repair itself may take
// longer than that.
func (r *restorer) repairWithRetries(ctx context.Context, scope *ringdv1.RepairRequest) (silent []string, err error) {
	silent, err = r.repair(ctx, scope)
	for failed := time.Now(); err != nil && !errors.Is(err, client.ErrDenied); {
		if time.Since(failed) >= r.Cluster.RetryPolicy.RetryFor || !clock.Sleep(ctx, repairPause) {
			break
		}
		silent, err = r.repair(ctx, scope)
	}
	return silent, err
}

// repair asks each member for its anti-entropy sessions, and returns the names of the members that can't be
// reached. It fails if a session between two other members has failed.
func (r *restorer) repair(ctx context.Context, scope *ringdv1.RepairRequest) (silent []string, _ error) {
	answers, err := cli.AskAll(ctx, r.Cluster.Client,
		func(m *ringdv1.Member, admin ringdv1.AdminClient) (*ringdv1.RepairProgress, error) {
			if m.Liveness != ringdv1.Member_ALIVE {
				return nil, errDown
			}
			return repairAt(ctx, admin, scope)
		})
	if err != nil {
		return nil, err
	}
	isUp := make(map[string]bool)
	var done uint64
	var failure error
	for _, a := range answers {
		switch {
		case errors.Is(a.Err, client.ErrNotFound):
			return nil, nil // the bucket type has been deleted
		case errors.Is(a.Err, errDown), retry.Transient(a.Err):
			silent = append(silent, a.Member.Name)
			continue
		case a.Err != nil:
			return nil, fmt.Errorf("asking member %s for anti-entropy: %w", a.Member.Name, a.Err)
		}
		isUp[a.Member.Id] = true
		done += a.Said.GetSessionsDone()
		if a.Said.GetSessionsFailed() > 0 {
			failure = fmt.Errorf("anti-entropy has failed at member %s: %s", a.Member.Name, a.Said.LastError)
		}
	}
	if failure == nil || len(silent) == 0 {
		return silent, failure
	}
	// The sessions with members that are down fail too, and the answers don't tell them apart.
	ring, err := r.Cluster.Client.Admin().Ring(ctx, &ringdv1.RingRequest{Partition: scope.Partition})
	if err != nil {
		return nil, err
	}
	if done < sessionsAmong(ring, isUp) {
		return nil, failure
	}
	return silent, nil
}

// repairAt runs the sessions of one member, and returns its last report.
func repairAt(
	ctx context.Context, admin ringdv1.AdminClient, scope *ringdv1.RepairRequest,
) (last *ringdv1.RepairProgress, _ error) {
	stream, err := admin.Repair(ctx, scope)
	if err != nil {
		return nil, err
	}
	for {
		progress, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return last, nil
		}
		if err != nil {
			return nil, err
		}
		last = progress
	}
}

// sessionsAmong returns the number of pairs of owners that are up, over all rows of the ring.
func sessionsAmong(ring *ringdv1.RingResponse, isUp map[string]bool) (sessions uint64) {
	for _, row := range ring.Rows {
		var up uint64
		for _, i := range row.Owners {
			if isUp[ring.Members[i].Id] {
				sessions += up
				up++
			}
		}
	}
	return sessions
}
