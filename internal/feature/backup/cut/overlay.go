package cut

import (
	"bytes"
	"context"
	"encoding/binary"
	"maps"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/sortkey"
	"github.com/ringd/ringd/internal/feature/bulk/extsort"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

const (
	// chunkBytes is the size of the chunks in which records are sorted. A merge has one entry of each run in
	// memory, so entries must be small.
	chunkBytes = 32 << 10
	// passBytes is the size of the number of a pass, which ends the key of each entry.
	passBytes = 8
)

// overlay holds the records that were read again, and may be larger than memory. They are read in passes,
// each of which reads a key at most once. The latest pass counts.
type overlay struct {
	Config
	// pass is the number of the current pass. It changes only while nothing is being read.
	pass uint64
	// firstValid has for a section the first pass that counts, unless all do.
	firstValid map[records.Section]uint64

	mu struct {
		sync.Mutex
		// sorter orders the chunks of records by key, and the latest pass of a key first.
		sorter extsort.Sorter
		// unfinished has the large Redis keys whose latest snapshot has unread pages.
		unfinished map[keyName]largeKey
	}
}

func newOverlay(config Config) *overlay {
	o := &overlay{Config: config, firstValid: make(map[records.Section]uint64)}
	o.mu.sorter.Space = config.Scratch
	o.mu.unfinished = make(map[keyName]largeKey)
	return o
}

func (o *overlay) close() { o.mu.sorter.Reset() }

// discard drops the records of the given sections, which are sorted. It returns the function that adds their
// new ones.
func (o *overlay) discard(sections []records.Section) AddFunc {
	o.pass++
	for _, s := range sections {
		o.firstValid[s] = o.pass
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.mu.unfinished, func(_ keyName, k largeKey) bool { return k.pass < o.firstValid[k.section] })
	return func(r *ringdv1.Record) error { return o.add(o.pass, r) }
}

// add stores records that the given pass has read. Those of one key must come in order.
func (o *overlay) add(pass uint64, all ...*ringdv1.Record) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, r := range all {
		encoded, err := proto.Marshal(r)
		if err != nil {
			return err
		}
		key := sortkey.Append(nil, []byte(r.Key.BucketType))
		key = binary.BigEndian.AppendUint32(key, r.Partition)
		key = appendName(key, r.Key)
		key = binary.BigEndian.AppendUint64(key, ^pass)
		// A record ends with a chunk that is not full, and so may be empty.
		chunks := slices.Collect(slices.Chunk(encoded, chunkBytes))
		if len(encoded)%chunkBytes == 0 {
			chunks = append(chunks, nil)
		}
		for _, chunk := range chunks {
			if err := o.mu.sorter.Add(key, chunk); err != nil {
				return err
			}
		}
	}
	return nil
}

// drain reads the remaining pages of large keys, and then passes the records that count to add.
func (o *overlay) drain(ctx context.Context, add AddFunc) error {
	if err := o.finishLargeKeys(ctx, func(largeKey) bool { return true }); err != nil {
		return err
	}
	var latest, encoded []byte
	return o.mu.sorter.Drain(func(key, chunk []byte) error {
		name := key[:len(key)-passBytes]
		if len(latest) != len(key) || !bytes.HasPrefix(latest, name) {
			latest = append(latest[:0], key...)
		}
		if !bytes.Equal(key, latest) {
			return nil
		}
		encoded = append(encoded, chunk...)
		if len(chunk) == chunkBytes {
			return nil
		}
		r := new(ringdv1.Record)
		err := proto.Unmarshal(encoded, r)
		encoded = encoded[:0]
		if pass := ^binary.BigEndian.Uint64(key[len(name):]); err != nil || pass < o.firstValid[records.SectionOf(r)] {
			return err
		}
		if err := add(r); err != nil {
			return err
		}
		return ctx.Err()
	})
}
