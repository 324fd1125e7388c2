package backups

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ringd/ringd/internal/feature/backup/vault"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// changedBytesMax limits the memory for the changed keys of one partition. Above it, the partition
	// is read whole.
	changedBytesMax = 32 << 20
	// keyOverheadBytes is the approximate memory that a changed key uses in addition to its bucket and
	// key names.
	keyOverheadBytes = 150
)

// These are the reasons why a vnode's log of changed keys can't list the changes since a backup.
const (
	errLogTooShort  vault.UnknownChangesError = "the key log does not reach back to the last backup"
	errLogMismatch  vault.UnknownChangesError = "the key log does not match the data, as after a move or a loss of data"
	errTooManyKeys  vault.UnknownChangesError = "too many keys have changed to list them in memory"
	errPositionForm vault.UnknownChangesError = "the last backup's position in the key log can't be decoded"
)

// ownReplica reads this member's vnode of a partition.
type ownReplica struct {
	vnodes    Vnodes
	partition ring.PartitionID
	pace      vault.ThrottleFunc
}

// keyLogCheckpoint identifies a durable state of a vnode, by a position in its log of changed keys and a
// checksum of its data.
type keyLogCheckpoint struct {
	// Next is the number of the next entry in the key log.
	Next uint64 `json:"next"`
	// Sum is the XOR of the roots of all Merkle trees.
	Sum uint64 `json:"sum"`
}

func markOf(s replica.StatusAnswer) keyLogCheckpoint {
	mark := keyLogCheckpoint{Next: s.Changes}
	for _, root := range s.Roots {
		mark.Sum ^= root.Hash
	}
	return mark
}

func ask[A replica.Message](ctx context.Context, r ownReplica, m replica.Message) (answer A, _ error) {
	got, err := r.vnodes.AskOwn(ctx, r.partition, m)
	if err != nil {
		return answer, err
	}
	answer, ok := got.(A)
	if !ok {
		return answer, fmt.Errorf("reading the local replica: unexpected answer %T to %T", got, m)
	}
	return answer, nil
}

// catchUp gets the writes that the vnode lacks from the other owners, and returns its incarnation.
// Before a read of the whole partition, that includes records which the disk has lost unnoticed.
func (r ownReplica) catchUp(ctx context.Context, bucketTypes []string, readsAll bool) (incarnation uint64, _ error) {
	if readsAll {
		if err := r.vnodes.VerifyRecords(ctx, r.partition); err != nil {
			return 0, err
		}
	}
	return r.vnodes.CatchUp(ctx, r.partition, bucketTypes)
}

// status returns the vnode's status. It fails if the vnode is missing data, or if its incarnation
// (an ID that changes on every restart or data loss) differs from the given one.
func (r ownReplica) status(ctx context.Context, incarnation uint64) (replica.StatusAnswer, error) {
	s, err := ask[replica.StatusAnswer](ctx, r, replica.Status{})
	if err == nil && (s.Incomplete || s.Incarnation != incarnation) {
		err = errors.New("backing up the local replica: it lost data or restarted during the read")
	}
	return s, err
}

// changedKeys returns the sorted keys of bucketTypes that changed between the first and the last of
// the given checkpoints, according to the vnode's log of changed keys. It fails
// if log entries are missing, if replaying them does not yield each checkpoint's checksum, or if
// the keys exceed changedBytesMax.
func (r ownReplica) changedKeys(
	ctx context.Context, bucketTypes []string, marks ...keyLogCheckpoint,
) ([]replica.Key, error) {
	changed := make(map[replica.Key]bool)
	bytes := 0
	at := marks[0]
	for _, goal := range marks[1:] {
		for at.Next < goal.Next {
			page, err := ask[replica.ReadKeyLogAnswer](ctx, r, replica.ReadKeyLog{
				Range: replica.LogRange{From: at.Next, To: goal.Next},
			})
			if err != nil {
				return nil, err
			}
			for _, k := range page.Keys {
				if !changed[k] && slices.Contains(bucketTypes, k.Type) {
					changed[k] = true
					bytes += keyOverheadBytes + len(k.Bucket) + len(k.Key)
				}
			}
			if len(page.Keys) == 0 {
				return nil, errLogTooShort
			}
			if bytes > changedBytesMax {
				return nil, errTooManyKeys
			}
			at.Next += uint64(len(page.Keys))
			at.Sum ^= page.Sum
			if err := r.pace(ctx, len(page.Keys)*keyOverheadBytes); err != nil {
				return nil, err
			}
		}
		if at != goal {
			return nil, errLogMismatch
		}
	}
	return slices.SortedFunc(maps.Keys(changed), replica.Key.Compare), nil
}
