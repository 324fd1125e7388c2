package backups

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/vault"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/format/redisrecord"
	requestrecords "github.com/ringd/ringd/internal/request/records"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// keysPerFetch is how many changed keys are read with one message.
const keysPerFetch = 128

// partitionReader reads the pieces of one backup task from this member's vnodes. A piece is the backup of
// one partition.
type partitionReader struct {
	*watchdog
	config Config
	pace   vault.ThrottleFunc
}

// partitionCheckpoint records where the backup of a partition ended, for the next incremental backup. It is
// stored as vault.PieceInfo.Position.
type partitionCheckpoint struct {
	// Begin and End are the vnode's states before and after it was read. Each key was backed up at some
	// moment between them.
	Begin keyLogCheckpoint `json:"begin"`
	End   keyLogCheckpoint `json:"end"`
	// LargeKeysets holds the digests of large Redis keysets, so that the next backup can skip the
	// unchanged groups. See requestrecords.RecorderConfig.
	LargeKeysets map[uint64]uint64 `json:"large_groups,omitempty"`
	// Unsettled lists the keys (bucket type, bucket and name) that a transaction had locked during the
	// backup. The value of such a key can change without a write to this replica, so the next backup
	// reads it again.
	Unsettled [][3][]byte `json:"unsettled,omitempty"`
}

func (p *partitionCheckpoint) addUnsettled(k replica.Key) {
	p.Unsettled = append(p.Unsettled, [3][]byte{[]byte(k.Type), []byte(k.Bucket), []byte(k.Key)})
}

// readPiece implements vault.RecordSource.
func (s *partitionReader) readPiece(
	ctx context.Context, t *vault.Task, wanted vault.PieceRequest, add func(*ringdv1.Record) error,
) (origin vault.PieceInfo, _ error) {
	if int64(wanted.Partition) >= int64(s.config.Node.State().Ring.Partitions()) {
		return origin, fmt.Errorf("invalid backup task: there is no partition %d", wanted.Partition)
	}
	own := ownReplica{vnodes: s.config.Vnodes(), partition: ring.PartitionID(wanted.Partition), pace: s.pace}
	origin.IsFull = len(wanted.Since) == 0
	resume := s.suspend()
	incarnation, err := own.catchUp(ctx, t.BucketTypes, origin.IsFull)
	resume()
	if err != nil {
		return origin, err
	}
	begin, err := own.status(ctx, incarnation)
	if err != nil {
		return origin, err
	}
	next := partitionCheckpoint{Begin: markOf(begin), LargeKeysets: make(map[uint64]uint64)}
	var changed []replica.Key
	if !origin.IsFull {
		changed, err = own.changesSince(ctx, t.BucketTypes, wanted.Since, &next)
		if err != nil {
			return origin, err
		}
	}
	if err := own.retainKeyLog(ctx, next.Begin, s.config.keyLogBytesMax()); err != nil {
		return origin, err
	}
	for _, name := range t.BucketTypes {
		n := 0
		for n < len(changed) && changed[n].Type == name {
			n++
		}
		isChanges := !origin.IsFull && !slices.Contains(t.NewTypes, name)
		recording := requestrecords.RecorderConfig{
			Partition:     own.partition,
			BucketType:    name,
			WithDeletions: isChanges,
			LargeKeysets:  next.LargeKeysets,
			Emit:          s.pacingPages(ctx, add),
		}
		recording.Unsettled = next.addUnsettled
		if err := s.readSection(ctx, own, recording, changed[:n]); err != nil {
			return origin, fmt.Errorf("bucket type %s: %w", name, err)
		}
		changed = changed[n:]
	}
	end, err := own.status(ctx, incarnation)
	if err != nil {
		return origin, err
	}
	next.End = markOf(end)
	for _, n := range end.Keys {
		origin.Keys += int64(n)
	}
	if begin.HasKeyLog && end.HasKeyLog {
		origin.Position, err = json.Marshal(next)
	}
	return origin, err
}

// changesSince returns the keys that have changed between the previous backup and next.Begin. The
// parameter encoded is that backup's partitionCheckpoint as JSON. Its LargeKeysets are copied to
// next.LargeKeysets.
func (r ownReplica) changesSince(
	ctx context.Context, bucketTypes []string, encoded []byte, next *partitionCheckpoint,
) ([]replica.Key, error) {
	var last partitionCheckpoint
	if json.Unmarshal(encoded, &last) != nil {
		return nil, errPositionForm
	}
	changed, err := r.changedKeys(ctx, bucketTypes, last.Begin, last.End, next.Begin)
	if err != nil {
		return nil, err
	}
	maps.Copy(next.LargeKeysets, last.LargeKeysets)
	for _, k := range last.Unsettled {
		changed = append(changed, replica.Key{Type: string(k[0]), Bucket: string(k[1]), Key: string(k[2])})
	}
	slices.SortFunc(changed, replica.Key.Compare)
	return slices.Compact(changed), nil
}

// pacingPages wraps add, so that reading the pages of large Redis keys counts toward the I/O
// budget.
func (s *partitionReader) pacingPages(
	ctx context.Context, add func(*ringdv1.Record) error,
) func(*ringdv1.Record) error {
	return func(r *ringdv1.Record) error {
		if err := add(r); err != nil || !redisrecord.IsPart(r) {
			return err
		}
		return s.pace(ctx, int(records.ValueBytes(r)))
	}
}

// readSection backs up one bucket type: only the changed keys if the recording is incremental
// (WithDeletions), and otherwise all keys.
func (s *partitionReader) readSection(
	ctx context.Context, own ownReplica, recording requestrecords.RecorderConfig, changed []replica.Key,
) error {
	if recording.WithDeletions && len(changed) == 0 {
		return nil
	}
	to, err := s.config.Core.NewRecorder(ctx, recording)
	if err != nil {
		return err
	}
	if !recording.WithDeletions {
		return own.recordType(ctx, to, recording.BucketType)
	}
	for len(changed) > 0 {
		page, n, err := own.readFirst(ctx, to, changed)
		if err != nil {
			return err
		}
		if _, err := own.record(ctx, to, page); err != nil {
			return err
		}
		changed = changed[n:]
	}
	return nil
}

func (r ownReplica) recordType(ctx context.Context, to *requestrecords.Recorder, bucketType string) error {
	rest := replica.ReadObjects{From: replica.Key{Type: bucketType}, Before: replica.Key{Type: bucketType + "\x00"}}
	for {
		page, err := ask[replica.ScanObjectsAnswer](ctx, r, rest)
		if err != nil {
			return err
		}
		rest.From, err = r.record(ctx, to, page)
		if err != nil || page.Done {
			return err
		}
	}
}

// readFirst reads the objects of keys[:n], where n is as many keys as one request to the vnode
// covers.
func (r ownReplica) readFirst(
	ctx context.Context, to *requestrecords.Recorder, keys []replica.Key,
) (page replica.ScanObjectsAnswer, n int, err error) {
	if parts, isCounter := to.CounterRange(keys[0]); isCounter {
		page, err = ask[replica.ScanObjectsAnswer](ctx, r, parts)
		if len(page.Items) == 0 {
			page.Items = []replica.Item{{Key: parts.From}}
		}
		n, _ = slices.BinarySearchFunc(keys, parts.Before, replica.Key.Compare)
		return page, max(n, 1), err
	}
	fetched, err := ask[replica.FetchAnswer](ctx, r, replica.Fetch{Keys: keys[:min(len(keys), keysPerFetch)]})
	for i, object := range fetched.Objects {
		page.Items = append(page.Items, replica.Item{Key: keys[i], Object: object})
	}
	return page, len(page.Items), err
}

// record is like Recorder.Add, but first waits for the I/O budget.
func (r ownReplica) record(
	ctx context.Context, to *requestrecords.Recorder, page replica.ScanObjectsAnswer,
) (next replica.Key, _ error) {
	bytes := 0
	for _, item := range page.Items {
		bytes += len(item.Key.Key) + len(item.Object)
	}
	if err := r.pace(ctx, bytes); err != nil {
		return next, err
	}
	return to.Add(ctx, page)
}
