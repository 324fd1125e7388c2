package restoring

import (
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/backup/backupfile"
	"github.com/ringd/ringd/internal/bulk/records"
)

// A batch has up to batchRecords records. It has up to batchBytes, unless it has only one record.
const (
	batchRecords = 256
	batchBytes   = 1 << 20
)

// ErrNotInBackup says that a chosen key, prefix, bucket or bucket type has no values in the backup.
var ErrNotInBackup = errors.New("not in the backup")

type batch struct {
	records.Batch
	read int64 // how many values of the backup had been read when the batch was complete
	// bytes is at least the size of the records.
	bytes int
}

// batcher cuts the chosen records of a backup into batches.
type batcher struct {
	from   source
	choice Choice
	types  map[string]*ringdv1.BucketType
	// found says for each chosen bucket whether it had a value so far.
	found map[string]bool
	read  int64
	// taken counts the records of all rounds so far.
	taken int
	// deletions counts the chosen records that were left out because they are deletions.
	deletions int64
	// last is the record that was taken last, and next the one after it. Each is nil if there is none.
	last, next *ringdv1.Record
	// services has the services of the chosen records so far, including those that were skipped.
	services services
}

func newBatcher(chain backupfile.Chain, choice Choice, types map[string]*ringdv1.BucketType) (b *batcher, err error) {
	b = &batcher{choice: choice, types: types, found: make(map[string]bool)}
	for _, name := range choice.Buckets {
		b.found[name] = false
	}
	b.from.moved = movedKeys{chain: chain, choice: choice, unchecked: uncheckedTypes(chain)}
	if b.from.chain, err = chain.Merge(); err != nil {
		return nil, err
	}
	return b, b.advance()
}

func (b *batcher) more() bool { return b.next != nil }

// advance moves on to the next chosen record.
func (b *batcher) advance() (err error) {
	b.last = b.next
	for {
		if b.next, err = b.from.next(); b.next == nil {
			return err
		}
		b.next = b.choose(b.next)
		if b.next != nil {
			break
		}
	}
	if b.choice.Into != "" {
		b.next = proto.CloneOf(b.next)
		b.next.Key.Bucket = []byte(b.choice.Into)
	}
	if !b.choice.Overwrite {
		b.next.Earlier = nil
	}
	if b.types[b.next.Key.BucketType].Strict {
		b.services.note(b.next)
	}
	return nil
}

// choose counts a record of the backup, and returns what is restored of it, or nil.
func (b *batcher) choose(r *ringdv1.Record) *ringdv1.Record {
	if !r.Deleted {
		b.read++
	}
	t := b.types[r.Key.BucketType]
	if t == nil || !b.choice.hasBucketOf(r.Key) {
		return nil
	}
	r = b.choice.narrow(r, t)
	if r == nil {
		return nil
	}
	if len(b.found) > 0 && !r.Deleted {
		b.found[string(r.Key.Bucket)] = true
	}
	if r.Deleted && !b.choice.Overwrite {
		b.deletions++
		return nil
	}
	return r
}

// skip leaves out up to n records, and returns how many these were.
func (b *batcher) skip(n int64) (skipped int64, err error) {
	for ; skipped < n && b.more() && err == nil; skipped++ {
		err = b.advance()
	}
	return skipped, err
}

// take returns the next batch. There must be more records.
func (b *batcher) take() (batch, error) {
	out, prune := records.Batch{Overwrite: b.choice.Overwrite}, new(ringdv1.Prune)
	if b.isInsideObject() {
		prune.After = records.EntryName(b.last.Entry)
	}
	size := 0
	for b.more() && len(out.Records) < batchRecords {
		size += proto.Size(b.next)
		if len(out.Records) > 0 && (size > batchBytes || b.next.Key.BucketType != b.last.Key.BucketType) {
			break
		}
		out.Records = append(out.Records, b.next)
		if err := b.advance(); err != nil {
			return batch{}, err
		}
	}
	if prune.More = b.isInsideObject(); out.Overwrite {
		out.Prune = prune
	}
	return batch{out, b.read, size}, nil
}

// isInsideObject reports whether the last and the next record are entries of one object.
func (b *batcher) isInsideObject() bool {
	return b.last != nil && b.next != nil && proto.Equal(b.last.Key, b.next.Key)
}

// findBuckets reads on until each chosen bucket has had a value. It returns an error if one has none.
func (b *batcher) findBuckets() error {
	for _, name := range b.choice.Buckets {
		for b.more() && !b.found[name] {
			if err := b.advance(); err != nil {
				return err
			}
		}
		if !b.found[name] {
			return fmt.Errorf("%s is %w", b.choice.describe(name), ErrNotInBackup)
		}
	}
	return nil
}
