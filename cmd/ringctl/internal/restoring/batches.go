package restoring

import (
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// Limits on the number of records and of bytes in a batch. A single record may exceed batchBytes.
const (
	batchRecords = 256
	batchBytes   = 1 << 20
)

type batch struct {
	records.Batch
	read int64 // number of values read from the backup so far, for progress reports
	// bytes is an upper bound on the encoded size of the records.
	bytes int
	// isTable is true if the records were taken by batcher.takeTables.
	isTable bool
}

// batcher splits the records of a segment into batches. b.advance must be called once before any
// other method.
type batcher struct {
	*pipeline
	pull func() (*ringdv1.Record, error, bool)
	// services learns of the entities among the records, even of those that are skipped.
	services *timerPauser
	// The most recently consumed record, and the record that follows it. Each is nil if there is none.
	last, next *ringdv1.Record
}

func (b *batcher) more() bool { return b.next != nil }

// advance moves on to the next record.
func (b *batcher) advance() (err error) {
	b.last = b.next
	b.next, err, _ = b.pull()
	if b.more() && b.types[b.next.Key.BucketType].Strict {
		b.services.record(b.next)
	}
	return err
}

// skip discards up to n records, and returns the number discarded.
func (b *batcher) skip(n int64) (skipped int64, err error) {
	for ; skipped < n && b.more() && err == nil; skipped++ {
		err = b.advance()
	}
	return skipped, err
}

// take returns the next batch. It requires that b.more() is true.
func (b *batcher) take() (batch, error) {
	out, prune := records.Batch{Overwrite: b.overwrites(b.next)}, new(ringdv1.Prune)
	if b.isInsideObject() {
		prune.After = records.EntryName(b.last.Entry)
	}
	size := 0
	for b.more() && len(out.Records) < batchRecords {
		size += proto.Size(b.next)
		if len(out.Records) > 0 && (size > batchBytes || !b.canShareBatch()) {
			break
		}
		out.Records = append(out.Records, b.next)
		if err := b.advance(); err != nil {
			return batch{}, err
		}
	}
	prune.More = b.isInsideObject()
	if out.Overwrite {
		out.Prune = prune
	}
	return batch{Batch: out, read: b.position(), bytes: size}, nil
}

// canShareBatch reports whether b.last and b.next may be sent in one request. Neither may be nil.
func (b *batcher) canShareBatch() bool {
	return b.next.Key.BucketType == b.last.Key.BucketType && b.overwrites(b.next) == b.overwrites(b.last)
}

// isInsideObject reports whether b.last and b.next belong to the same key, such as two elements of
// one set.
func (b *batcher) isInsideObject() bool {
	return b.last != nil && b.next != nil && proto.Equal(b.last.Key, b.next.Key)
}
