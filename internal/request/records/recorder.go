package records

import (
	"context"
	"strings"

	"github.com/cespare/xxhash/v2"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/redis/store"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/ring"
)

// These constants limit the entries in RecorderConfig.LargeKeysets. A large Redis keyset
// without an entry can't be recognized as unchanged, so later backups save it again.
const (
	// largeKeysetsMax is divided among all partitions.
	largeKeysetsMax = 1 << 18
	// largestKeysetsMax is the number of further entries in each partition, for the keysets that take
	// more than one page of a scan.
	largestKeysetsMax = 1024
)

// RecorderConfig configures a Recorder.
type RecorderConfig struct {
	Partition  ring.PartitionID
	BucketType string
	// WithDeletions makes the Recorder emit a deletion record for each object without a value.
	WithDeletions bool
	// LargeKeysets maps the key hashes of large Redis keysets to their digests in earlier backups.
	// The Recorder skips unchanged keysets and updates the map. Backups and the hourly garbage collection
	// rewrite the strict key of such a keyset, so without the map it would look changed to every backup.
	LargeKeysets map[uint64]uint64
	// Unsettled is called for each key that had to be read linearizably because a transaction uses it.
	Unsettled func(replica.Key)
	// Emit is called for each record.
	Emit func(*ringdv1.Record) error
}

// Recorder turns the objects that an owner stores into the records that a scan returns. It checks no grants.
type Recorder struct {
	config RecorderConfig
	page   *scanPage
}

// NewRecorder returns a recorder for one bucket type in one partition.
func (s *Service) NewRecorder(ctx context.Context, config RecorderConfig) (*Recorder, error) {
	page, err := s.newScanPage(ctx, &ringdv1.ScanRequest{
		BucketType: config.BucketType,
		Partition:  uint32(config.Partition),
		RedisParts: true,
	})
	return &Recorder{config: config, page: page}, err
}

// CounterRange returns the range of all stored keys that belong to the same counter as k. It
// returns false unless the bucket type holds counters.
func (r *Recorder) CounterRange(k replica.Key) (_ replica.ReadObjects, isCounter bool) {
	if r.page.bucketType.Data.Kind != crdt.Counter {
		return replica.ReadObjects{}, false
	}
	parts := replica.ReadObjects{From: k, Before: k}
	parts.From.Key = crdt.Part{}.Name(r.page.bucketType.Object(k))
	parts.Before.Key = parts.From.Key + afterAllParts
	return parts, true
}

// Add emits the records of a page, and returns the key from which the next page has to be read. An
// item without an object stands for a key that is not stored.
func (r *Recorder) Add(ctx context.Context, page replica.ScanObjectsAnswer) (next replica.Key, err error) {
	for items := page.Items; len(items) > 0 && err == nil; {
		n := 1
		if parts, isCounter := r.CounterRange(items[0].Key); isCounter {
			for n < len(items) && items[n].Key.Compare(parts.Before) < 0 {
				n++
			}
			err = r.addCounter(ctx, items[:n], page.Done || n < len(items))
			next = parts.Before
		} else {
			err = r.addObject(ctx, items[0])
			next = items[0].Key
			next.Key += "\x00"
		}
		items = items[n:]
	}
	return next, err
}

func storedPart(item replica.Item) (part quorum.Part, err error) {
	part.Name = item.Key.Key
	if item.Object != nil {
		part.Object, err = causal.DecodeObject(item.Object)
	}
	return part, err
}

// addCounter emits the backup record of the counter whose stored parts are in items. Unless
// isComplete is set, some parts may be missing, so it reads the counter from its owners.
func (r *Recorder) addCounter(ctx context.Context, items []replica.Item, isComplete bool) error {
	k := items[0].Key
	found := quorum.Parts{Through: k.Key, Done: isComplete}
	for _, item := range items {
		switch part, err := storedPart(item); {
		case err != nil:
			return err
		case r.page.isShown(part):
			found.Parts = append(found.Parts, part)
		case !part.Object.Live() && crdt.HasRemoval(part.Object):
			found.Removals = append(found.Removals, part)
		}
	}
	if _, err := r.page.addCounters(ctx, k.Bucket, found); err != nil {
		return err
	}
	return r.emitOrDelete(k)
}

func (r *Recorder) addObject(ctx context.Context, item replica.Item) error {
	part, err := storedPart(item)
	if err != nil {
		return err
	}
	if register.SpansKeys(item.Key, part.Object) { // part of a transaction; see confirmUnsettled
		found, err := r.page.service.member.Get(ctx, replica.Get{Key: item.Key})
		if err != nil {
			return err
		}
		part.Object = found.Object
		r.config.Unsettled(item.Key)
	}
	if r.page.bucketType.Data.Kind == crdt.None {
		return r.addValues(item.Key, part)
	}
	if r.page.isShown(part) {
		if err := r.page.addEntries(item.Key.Bucket, []quorum.Part{part}); err != nil {
			return err
		}
	}
	return r.emitOrDelete(item.Key)
}

func (r *Recorder) addValues(k replica.Key, part quorum.Part) error {
	p, large := r.page, r.config.LargeKeysets
	hash := xxhash.Sum64String(k.Type + "/" + k.Bucket + "/" + k.Key)
	if digest, isLarge := large[hash]; isLarge {
		values := shownValues(p.bucketType, part.Object, p.now)
		if len(values) > 0 && store.HasDigest(values[0].Value, digest) {
			return nil
		}
		delete(large, hash)
	}
	p.keysetDigest = 0
	after, err := p.addValues(k.Bucket, []quorum.Part{part})
	if err != nil {
		return err
	}
	limit := largeKeysetsMax / p.service.member.State().Ring.Partitions()
	if strings.HasPrefix(after, checks.BookmarkPrefix) {
		limit += largestKeysetsMax
	}
	if p.keysetDigest != 0 && len(large) < limit {
		large[hash] = p.keysetDigest
	}
	if err := r.emitOrDelete(k); err != nil {
		return err
	}
	for after != "" && after != k.Key {
		if after, _, err = p.continueKeyset(k.Bucket, after); err != nil {
			return err
		}
		if err := r.emit(); err != nil {
			return err
		}
	}
	return nil
}

// emitOrDelete emits the records collected for k. If there are none and WithDeletions is set, it
// emits a deletion.
func (r *Recorder) emitOrDelete(k replica.Key) error {
	if len(r.page.records) > 0 || !r.config.WithDeletions {
		return r.emit()
	}
	deletion := &ringdv1.Record{Deleted: true}
	if r.page.bucketType.Data.Kind != crdt.None {
		_, name, err := crdt.CutObject(k.Key)
		if err != nil {
			return err
		}
		named, err := crdt.ParsePart(name)
		if err != nil {
			return err
		}
		deletion.Entry = &ringdv1.Entry{Fields: checks.FieldsTo(named.Fields)}
		if m := named.Member; m != nil && !m.Record {
			deletion.Entry.Value = &ringdv1.Entry_Element{Element: []byte(m.Name)}
		}
	}
	r.page.add(k.Bucket, r.page.bucketType.Object(k), deletion)
	return r.emit()
}

func (r *Recorder) emit() error {
	for _, record := range r.page.records {
		if err := r.config.Emit(record); err != nil {
			return err
		}
	}
	r.page.records = r.page.records[:0]
	r.page.bytes = 0
	return nil
}
