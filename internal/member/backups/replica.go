package backups

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ringd/ringd/internal/backup/vault"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// changedBytesMax bounds the memory for the changed keys of one piece. With more, the piece is a full one.
	changedBytesMax = 32 << 20
	// keyOverheadBytes is about what a changed key takes besides its names.
	keyOverheadBytes = 150
)

// errLogInDoubt says that the key log may not have all changes.
var errLogInDoubt = errors.New("the key log does not explain all changes")

// ownReplica reads this member's vnode of a partition.
type ownReplica struct {
	vnodes    Vnodes
	partition ring.PartitionID
	pace      vault.Pace
}

// logMark is a durable state of a vnode.
type logMark struct {
	// Next is the number of the next entry in the key log.
	Next uint64 `json:"next"`
	// Sum is the XOR of the roots of all hash trees.
	Sum uint64 `json:"sum"`
}

func markOf(s replica.StatusAnswer) logMark {
	mark := logMark{Next: s.Changes}
	for _, root := range s.Roots {
		mark.Sum ^= root.Sum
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
		return answer, fmt.Errorf("%T is no answer to %T", got, m)
	}
	return answer, nil
}

// status fails unless the vnode is complete, and still in the given life.
func (r ownReplica) status(ctx context.Context, life uint64) (replica.StatusAnswer, error) {
	s, err := ask[replica.StatusAnswer](ctx, r, replica.Status{})
	if err == nil && (s.Incomplete || s.Life != life) {
		err = errors.New("the replica has lost data while it was read")
	}
	return s, err
}

// changedKeys returns the keys of the bucket types that have changed between the first mark and the last, sorted. It returns
// errLogInDoubt unless the log has all entries, and these lead from the sum of each mark to that of the next.
func (r ownReplica) changedKeys(ctx context.Context, bucketTypes []string, marks ...logMark) ([]replica.Key, error) {
	changed := make(map[replica.Key]bool)
	bytes := 0
	at := marks[0]
	for _, goal := range marks[1:] {
		for at.Next < goal.Next {
			page, err := ask[replica.ReadKeyLogAnswer](ctx, r, replica.ReadKeyLog{Range: replica.LogRange{From: at.Next, To: goal.Next}})
			if err != nil {
				return nil, err
			}
			for _, k := range page.Keys {
				if !changed[k] && slices.Contains(bucketTypes, k.Type) {
					changed[k] = true
					bytes += keyOverheadBytes + len(k.Bucket) + len(k.Key)
				}
			}
			if len(page.Keys) == 0 || bytes > changedBytesMax {
				return nil, errLogInDoubt
			}
			at.Next += uint64(len(page.Keys))
			at.Sum ^= page.Sum
			if err := r.pace(ctx, len(page.Keys)*keyOverheadBytes); err != nil {
				return nil, err
			}
		}
		if at != goal {
			return nil, errLogInDoubt
		}
	}
	return slices.SortedFunc(maps.Keys(changed), replica.Key.Compare), nil
}
