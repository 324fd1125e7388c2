package records

import (
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

const (
	// scanTime is the time after which a scan stops adding buckets to a page.
	scanTime = time.Second
	// everyOwnerWithin is how long a scan waits for all owners before it falls back to a majority.
	everyOwnerWithin = 2 * time.Second
	// ownScanMax is how many objects a member asks for at once when it scans for itself, as for a
	// backup. Each owner's vnode reads them in one step, during which clients' requests wait.
	ownScanMax = 64
	// afterAllParts is a key suffix that sorts after the names of all stored parts of a CRDT.
	afterAllParts = "\xff"
)

// Scan returns a page of the records of one partition, or the records of the keys that r names.
func (s *Service) Scan(ctx context.Context, r *ringdv1.ScanRequest) (*ringdv1.ScanResponse, error) {
	return pacing.ReadPage(ctx, func() (*ringdv1.ScanResponse, pacing.Size, error) {
		out, err := s.scan(ctx, r)
		return out, pacing.Size{Records: len(out.GetRecords()), Bytes: proto.Size(out)}, err
	})
}

func (s *Service) scan(ctx context.Context, r *ringdv1.ScanRequest) (*ringdv1.ScanResponse, error) {
	page, err := s.newScanPage(ctx, r)
	if err != nil {
		return nil, err
	}
	if len(r.Keys) > 0 {
		return page.readKeys(ctx, r)
	}
	var cursor *ringdv1.ScanCursor
	switch after := r.Cursor.GetAfter(); {
	case hasPagesInUse(s.member.State(), page.bucketType.Name): // skip Redis pages: they are backed up with their keys
	case len(r.Bucket) > 0:
		if cursor, err = page.readBucket(ctx, string(r.Bucket), string(after)); len(cursor.GetAfter()) == 0 {
			cursor = nil
		}
	case len(after) > 0:
		cursor, err = page.readBucket(ctx, string(r.Cursor.Bucket), string(after))
	default:
		cursor, err = page.readBucketsAfter(ctx, string(r.Cursor.GetBucket()))
	}
	if err != nil {
		return nil, err
	}
	return &ringdv1.ScanResponse{Records: page.records, Cursor: cursor}, nil
}

// scanPage collects the records of one response.
type scanPage struct {
	service    *Service
	bucketType replica.BucketType
	partition  ring.PartitionID
	owners     int // how many owners are asked
	majority   int
	now        int64 // expiry cutoff, in Unix milliseconds
	takesParts bool  // the client accepts large Redis keys in parts

	records []*ringdv1.Record
	bytes   int
	// keysetDigest is the hash (store.KeysetBackup.Digest) of the last Redis keyset added to the page.
	keysetDigest uint64
}

// newScanPage checks a request and returns an empty page for it.
func (s *Service) newScanPage(ctx context.Context, r *ringdv1.ScanRequest) (*scanPage, error) {
	clusterState, err := s.check.State()
	if err != nil {
		return nil, err
	}
	name, err := checks.TypeFrom(r.BucketType)
	if err != nil {
		return nil, err
	}
	if n := clusterState.Ring.Partitions(); r.Partition >= uint32(n) {
		return nil, replica.Invalid("partition", "is %d: use 0 to %d", r.Partition, n-1)
	}
	page := &scanPage{
		service:    s,
		partition:  ring.PartitionID(r.Partition),
		now:        s.check.ExpiredBy(),
		takesParts: r.RedisParts,
	}
	page.bucketType, err = s.member.BucketType(ctx, name)
	if err != nil {
		return nil, err
	}
	owners := clusterState.Ring.FirstOwners(page.partition, page.bucketType.N)
	alive := s.member.Alive()
	for _, owner := range owners {
		if alive[owner] {
			page.owners++
		}
	}
	page.majority = replica.Quorum.Resolve(len(owners))
	return page, nil
}

// askOwners reads from all owners that are up or, if that fails, from a majority. A majority alone
// could miss a write that was acknowledged with w=1, or by one owner and a fallback. For strict
// keys a majority always suffices.
func askOwners[T any](p *scanPage, read func(replica.Options) (T, error)) (T, error) {
	if p.owners > p.majority && !p.bucketType.Linearizable {
		found, err := read(replica.Options{R: replica.Count(p.owners), Sloppy: replica.Off, Timeout: everyOwnerWithin})
		if err == nil {
			return found, nil
		}
		p.owners = p.majority
	}
	return read(ownersMajority)
}

// readBucketsAfter reads the buckets that follow the given one, until the page is full. It returns
// nil at the end of the partition.
func (p *scanPage) readBucketsAfter(ctx context.Context, bucket string) (*ringdv1.ScanCursor, error) {
	began := clock.Now()
	ask := replica.List{
		Type:          p.bucketType.Name,
		Buckets:       true,
		After:         bucket,
		Started:       bucket != "",
		Limit:         checks.PageNames,
		WithUnsettled: true,
	}
	list, err := askOwners(p, func(o replica.Options) (quorum.List, error) {
		return p.service.member.List(ctx, p.partition, ask, o)
	})
	if err != nil {
		return nil, err
	}
	for _, name := range list.Names {
		cursor, err := p.readBucket(ctx, name, "")
		if err != nil || len(cursor.After) > 0 || p.bytes >= checks.PageBytes || time.Since(began) >= scanTime {
			return cursor, err
		}
	}
	if list.Done {
		return nil, nil
	}
	return &ringdv1.ScanCursor{Bucket: []byte(list.Through)}, nil
}

// readBucket adds one page of the bucket's objects to p, starting after the given key, and returns
// the cursor for the next page.
func (p *scanPage) readBucket(ctx context.Context, bucket, after string) (*ringdv1.ScanCursor, error) {
	if through, isKeyset, err := p.continueKeyset(bucket, after); isKeyset {
		return &ringdv1.ScanCursor{Bucket: []byte(bucket), After: []byte(through)}, err
	}
	ask := replica.Parts{
		Key:   replica.Key{Type: p.bucketType.Name, Bucket: bucket},
		After: after,
		Limit: checks.PageEntriesMax,
	}
	if checks.IsOwnWork(ctx) {
		ask.Limit = ownScanMax
	}
	found, err := askOwners(p, func(o replica.Options) (quorum.Parts, error) {
		return p.service.member.Scan(ctx, p.partition, ask, o)
	})
	if err != nil {
		return nil, err
	}
	found.Parts, err = p.confirmUnsettled(ctx, bucket, found)
	if err != nil {
		return nil, err
	}
	p.now = p.service.check.ExpiredByAfterRead(p.now)
	found.Parts = slices.DeleteFunc(found.Parts, func(part quorum.Part) bool { return !p.isShown(part) })
	switch p.bucketType.Data.Kind {
	case crdt.None:
		if through, err := p.addValues(bucket, found.Parts); through != "" || err != nil {
			return &ringdv1.ScanCursor{Bucket: []byte(bucket), After: []byte(through)}, err
		}
	case crdt.Counter:
		found.Through, err = p.addCounters(ctx, bucket, found)
	default:
		err = p.addEntries(bucket, found.Parts)
	}
	if found.Done {
		found.Through = ""
	}
	return &ringdv1.ScanCursor{Bucket: []byte(bucket), After: []byte(found.Through)}, err
}

func (p *scanPage) isShown(part quorum.Part) bool {
	return p.bucketType.Shown(part.Object, p.now).Live()
}

// addValues adds the records of plain objects. If it stops early, it returns the name after which the scan continues.
func (p *scanPage) addValues(bucket string, objects []quorum.Part) (through string, _ error) {
	for _, o := range objects {
		values := shownValues(p.bucketType, o.Object, p.now)
		if len(values) == 0 {
			continue
		}
		switch through, isKeyset, err := p.addKeyset(replica.Key{Type: p.bucketType.Name, Bucket: bucket, Key: o.Name},
			values[0].Value); {
		case !isKeyset:
			p.add(bucket, o.Name, valuesRecord(values))
		case through != "" || err != nil:
			return through, err
		}
	}
	return "", nil
}

func (p *scanPage) addEntries(bucket string, parts []quorum.Part) error {
	for _, part := range parts {
		key, _, err := crdt.CutObject(part.Name)
		if err != nil {
			return err
		}
		r, err := entryRecord(p.bucketType.Data, part, p.now)
		if err != nil {
			return err
		}
		p.add(bucket, key, r)
	}
	return nil
}

// addCounters adds one record for each counter, however many parts it has. The last counter may
// have further parts beyond those that were found, so it is read separately. The scan continues
// after the returned name.
func (p *scanPage) addCounters(ctx context.Context, bucket string, found quorum.Parts) (through string, err error) {
	keyOf := func(name string) string { return p.bucketType.Object(replica.Key{Key: name}) }
	last := keyOf(found.Through)
	for parts := found.Counted(); len(parts) > 0 && (found.Done || keyOf(parts[0].Name) != last); {
		key, n := keyOf(parts[0].Name), 1
		for n < len(parts) && keyOf(parts[n].Name) == key {
			n++
		}
		var read quorum.CounterRead
		if _, err := read.AddPage(quorum.Parts{Parts: parts[:n], Done: true}); err != nil {
			return "", err
		}
		if err := p.addCounter(bucket, key, &read); err != nil {
			return "", err
		}
		parts = parts[n:]
	}
	if found.Done {
		return "", nil
	}
	counter := checks.DataObject{
		Key:        replica.Key{Type: p.bucketType.Name, Bucket: bucket, Key: last},
		BucketType: p.bucketType,
	}
	read, err := askOwners(p, func(o replica.Options) (*quorum.CounterRead, error) {
		return p.service.keys.NewPager(counter, nil, o).ReadCounter(ctx)
	})
	if err != nil {
		return "", err
	}
	return counter.Part(crdt.Part{}).Key + afterAllParts, p.addCounter(bucket, last, read)
}

func (p *scanPage) addCounter(bucket, key string, read *quorum.CounterRead) error {
	r, err := counterRecord(read, p.service.check.ExpiredByAfterRead(p.now))
	if r != nil {
		p.add(bucket, key, r)
	}
	return err
}

func (p *scanPage) add(bucket, key string, r *ringdv1.Record) {
	r.Key = &ringdv1.Key{BucketType: p.bucketType.Name, Bucket: []byte(bucket), Key: []byte(key)}
	r.Partition = uint32(p.partition)
	p.records = append(p.records, r)
	p.bytes += proto.Size(r)
}
