package backups

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/backup/vault"
	"github.com/ringd/ringd/ring"
)

// keyWithin is the timeout for asking a member for the ID of its backup key.
const keyWithin = 2 * time.Second

// backupWorkers implements vault.PieceWriters for one backup run: it finds and calls the members that
// back up each partition. It identifies members by name.
type backupWorkers struct {
	run         *backupRun
	bucketTypes []string
	// unable is true for the members that have no backup location, or a different encryption key.
	unable map[ring.MemberID]bool
}

// findMembers returns the members that will each back up their own partitions. It returns nil if
// all data has to be read through this member instead, because some partition has no owner that
// can write backups. An owner that does not answer is assumed to be able to write them, so that a
// short outage does not cause this fallback.
func (r *backupRun) findMembers(ctx context.Context, h backupfile.Header, keyID string) vault.PieceWriters {
	clusterState := r.config.Node.State()
	m := &backupWorkers{run: r, bucketTypes: h.BucketTypes.Names(), unable: r.config.findUnable(ctx, keyID)}
	for p := range h.Partitions {
		if len(m.ableOwners(clusterState, p)) == 0 {
			r.logAdjustment(fmt.Sprintf("reading all data through this member, because no owner with all of partition %d has --backup-to and this key", p))
			return nil
		}
	}
	return m
}

func (c Config) findUnable(ctx context.Context, keyID string) map[ring.MemberID]bool {
	ctx, cancel := context.WithTimeout(ctx, keyWithin)
	defer cancel()
	unable := make(map[ring.MemberID]bool)
	var mu sync.Mutex
	var calls sync.WaitGroup
	for id, isAlive := range c.Node.Alive() {
		if !isAlive {
			continue
		}
		calls.Go(func() {
			var theirs string
			err := c.call(ctx, id, callKey, nil, &theirs)
			mu.Lock()
			defer mu.Unlock()
			unable[id] = err == nil && theirs != keyID
		})
	}
	calls.Wait()
	return unable
}

// awaitHintsAt implements backingup.HintWaiter.
func (c Config) awaitHintsAt(ctx context.Context, m *ringdv1.Member) (left uint64, _ error) {
	member, exists := c.Node.State().MemberNamed(m.Name)
	if !exists {
		return 0, fmt.Errorf("member %s has left the cluster", m.Name)
	}
	err := c.call(ctx, member.ID, callHints, nil, &left)
	return left, err
}

// ableOwners returns the owners of the partition that can write backups and that store every bucket
// type in the backup.
func (m *backupWorkers) ableOwners(clusterState *state.State, partition uint32) []ring.MemberID {
	n := clusterState.Ring.Replicas()
	for _, name := range m.bucketTypes {
		if t, exists := clusterState.BucketTypes[name]; exists {
			n = min(n, t.N)
		}
	}
	owners := slices.Clone(clusterState.Ring.FirstOwners(ring.PartitionID(partition), n))
	return slices.DeleteFunc(owners, func(id ring.MemberID) bool { return m.unable[id] })
}

// Owners implements vault.PieceWriters.
func (m *backupWorkers) Owners(partition uint32) (names []string) {
	clusterState := m.run.config.Node.State()
	alive := m.run.config.Node.Alive()
	for _, id := range m.ableOwners(clusterState, partition) {
		if alive[id] {
			names = append(names, clusterState.NameOf(id))
		}
	}
	return names
}

// Do implements vault.PieceWriters.
func (m *backupWorkers) Do(ctx context.Context, name string, t *vault.Task) (result vault.TaskResult, _ error) {
	resume := m.run.suspend()
	defer resume()
	member, exists := m.run.config.Node.State().MemberNamed(name)
	if !exists {
		return result, fmt.Errorf("can't send the backup task: member %s has left the cluster", name)
	}
	err := m.run.config.call(ctx, member.ID, callTask, t, &result)
	if err == nil && result.IsElsewhere {
		err = fmt.Errorf("a file that was just stored is missing from the backup location of member %s: the members don't share the same backup storage", name)
		m.run.recordProblem(err)
	}
	return result, err
}

// TrimPosition implements vault.PieceWriters. An owner expects all unsettled keys of a position to be of
// its task's bucket types, and all large groups to be in the earlier backups.
func (*backupWorkers) TrimPosition(position json.RawMessage, bucketTypes []string) json.RawMessage {
	var at partitionCheckpoint
	isLeftOut := func(k [3][]byte) bool { return !slices.Contains(bucketTypes, string(k[0])) }
	if json.Unmarshal(position, &at) != nil {
		return position
	}
	if !slices.Contains(bucketTypes, state.RedisType) {
		at.LargeKeysets = nil
	}
	at.Unsettled = slices.DeleteFunc(at.Unsettled, isLeftOut)
	trimmed, _ := json.Marshal(at) // without a position, the owner reads the whole partition
	return trimmed
}
