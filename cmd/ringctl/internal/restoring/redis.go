package restoring

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

// recordReader reads the records of a backup chain, and rewrites deletions so that they remove
// exactly the Redis keys that were deleted. Redis keys that share a hash tag may be saved as one
// record in one backup, and as several in the next (see package redisrecord). A deleted record
// therefore does not imply that its keys were deleted.
type recordReader struct {
	chain *backupfile.MergeIterator
	ready []*ringdv1.Record
	// whole is the record, if any, that holds all Redis keys of the current hash tag, with its values
	// from earlier backups. If it is a deletion, it is held back until the tag's other records are
	// read, because the keys may still exist in those.
	whole *ringdv1.Record
	// names is the set of Redis keys in rr.whole. If rr.whole is a deletion, these are the keys to
	// delete: its former keys, minus those since found in records of their own. The set is nil until
	// the first single-key record of the hash tag is read.
	names map[string]bool
}

// next returns the next record, or nil after the last.
func (rr *recordReader) next() (*ringdv1.Record, error) {
	for len(rr.ready) == 0 {
		r, err := rr.chain.Next()
		if err != nil {
			return nil, err
		}
		if rr.whole != nil && !proto.Equal(r.GetKey(), rr.whole.Key) {
			rr.endGroup()
		}
		switch {
		case redisrecord.IsPart(r):
			rr.addPart(r)
		case r.GetKey().GetBucketType() == redisrecord.Type && r.Entry == nil:
			rr.whole = proto.CloneOf(r)
			rr.whole.Earlier = rr.chain.EarlierValues()
			if !r.Deleted {
				rr.ready = append(rr.ready, rr.whole)
			}
		default:
			rr.ready = append(rr.ready, r)
		}
	}
	r := rr.ready[0]
	rr.ready = rr.ready[1:]
	return r, nil
}

func (rr *recordReader) addPart(r *ringdv1.Record) {
	if rr.whole != nil && rr.names == nil {
		values := rr.whole.Earlier
		if len(rr.whole.Siblings) > 0 {
			values = [][]byte{rr.whole.Siblings[0].Value}
		}
		rr.names = make(map[string]bool)
		for _, value := range values {
			for _, name := range redisrecord.Names(value) {
				rr.names[name] = true
			}
		}
	}
	if rr.whole.GetDeleted() {
		delete(rr.names, redisrecord.Name(r))
	}
	deletesKey := r.Deleted && !redisrecord.IsRun(r) && !rr.names[redisrecord.Name(r)]
	if !r.Deleted || deletesKey {
		rr.ready = append(rr.ready, r)
	}
}

func (rr *recordReader) endGroup() {
	if rr.whole.Deleted && rr.names == nil {
		rr.ready = append(rr.ready, rr.whole)
	} else if rr.whole.Deleted {
		for _, name := range slices.Sorted(maps.Keys(rr.names)) {
			rr.ready = append(rr.ready, &ringdv1.Record{
				Key:       rr.whole.Key,
				Partition: rr.whole.Partition,
				Entry:     redisrecord.KeyEntry(0, name),
				Deleted:   true,
			})
		}
	}
	rr.whole = nil
	rr.names = nil
}
