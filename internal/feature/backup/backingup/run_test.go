package backingup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/backup/cut"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/testing/fakecluster"
	"github.com/ringd/ringd/internal/testing/leaktest"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const partitions = 2

var bucketTypes = []string{"maps", "plain", "sets"}

// model is a cluster that serves scans from a list of records.
type model struct {
	sync.Mutex
	records []*ringdv1.Record // sorted
	pageMax int
	failing *records.Section // the section whose last page fails
}

func (m *model) serve(_ context.Context, request any) (any, error) {
	r, ok := request.(*ringdv1.ScanRequest)
	if !ok {
		return nil, nil
	}
	m.Lock()
	defer m.Unlock()
	section, begin := records.Section{BucketType: r.BucketType, Partition: r.Partition}, len(r.Cursor.GetAfter())
	rest := slices.DeleteFunc(slices.Clone(m.records), func(r *ringdv1.Record) bool { return records.SectionOf(r) != section })
	rest = rest[min(begin, len(rest)):] // a request of a backup that has failed may come after the records have changed
	switch {
	case len(rest) >= m.pageMax: // After a page that is exactly full comes an empty one.
		return &ringdv1.ScanResponse{Records: rest[:m.pageMax], Cursor: &ringdv1.ScanCursor{After: make([]byte, begin+m.pageMax)}}, nil
	case m.failing != nil && *m.failing == section:
		return nil, fakecluster.Failure(codes.Unavailable, "injected")
	}
	return &ringdv1.ScanResponse{Records: rest}, nil
}

func (m *model) set(change func()) {
	m.Lock()
	defer m.Unlock()
	change()
}

// randomRecords returns a sorted choice of few names and values, so that two calls have many of them in common.
func randomRecords(rng *rand.Rand) (all []*ringdv1.Record) {
	letter := func() []byte { return []byte{'a' + byte(rng.IntN(2))} }
	for range rng.IntN(4) * 25 {
		r := &ringdv1.Record{Key: &ringdv1.Key{BucketType: bucketTypes[rng.IntN(3)], Bucket: letter(), Key: letter()}, Partition: rng.Uint32N(partitions)}
		expiry := int64(rng.IntN(4) / 3)
		switch r.Key.BucketType {
		case "plain":
			r.Siblings = []*ringdv1.Sibling{{Value: letter(), ExpiryUnixMs: expiry}}
		case "sets":
			r.Entry, r.ExpiryUnixMs = &ringdv1.Entry{Value: &ringdv1.Entry_Element{Element: letter()}}, &expiry
		default:
			r.Entry = &ringdv1.Entry{Fields: []*ringdv1.Field{{Kind: ringdv1.DataKind_DATA_KIND_REGISTER, Name: letter()}}, Value: &ringdv1.Entry_Register{Register: letter()}}
		}
		all = append(all, r)
	}
	slices.SortFunc(all, records.Compare)
	return slices.CompactFunc(all, isSameName)
}

func isSameName(a, b *ringdv1.Record) bool { return records.Compare(a, b) == 0 }
func isEqual(a, b *ringdv1.Record) bool    { return proto.Equal(a, b) }

// without returns the records of a that have no match in b.
func without(a, b []*ringdv1.Record, matches func(a, b *ringdv1.Record) bool) []*ringdv1.Record {
	return slices.DeleteFunc(slices.Clone(a), func(r *ringdv1.Record) bool {
		return slices.ContainsFunc(b, func(other *ringdv1.Record) bool { return matches(r, other) })
	})
}

// newestChain opens the newest backup in dir, and those that it needs.
func newestChain(t *testing.T, dir string) backupfile.Chain {
	sources := new(backupfile.Sources)
	t.Cleanup(sources.Close)
	check(t, sources.Open(t.Context(), dir))
	chain, err := sources.Chain(0)
	check(t, err)
	return chain
}

func valuesOf(t *testing.T, chain backupfile.Chain) (values []*ringdv1.Record) {
	merged, err := chain.Merge()
	check(t, err)
	for {
		r, err := merged.Next()
		if check(t, err); r == nil {
			return values
		} else if !r.Deleted {
			values = append(values, r)
		}
	}
}

// Each backup of a chain restores to the cluster's records, and holds nothing but the changes. Some backups leave out
// bucket types, and most are interrupted and resumed.
func TestChainsOfChanges(t *testing.T) {
	m := new(model)
	cluster := records.BulkClient{Client: fakecluster.DialScripted(t, m.serve), Workers: 2}
	resumedAt := make(map[int]bool)
	for seed := range uint64(8) {
		rng, path := rand.New(rand.NewPCG(seed, 0)), t.TempDir()
		var base backupfile.Chain
		var before []*ringdv1.Record
		for number := 1; number <= 6; number++ {
			h, now := backupfile.Header{ID: fmt.Sprint(number), Number: number, Partitions: partitions}, randomRecords(rng)
			if number > 1 {
				h.Base = base.Last().ID
			}
			m.set(func() { m.records, m.pageMax = slices.Clone(now), 1+rng.IntN(5) })
			for i, skipped := 0, rng.IntN(6); i < len(bucketTypes); i++ {
				if i != skipped {
					h.BucketTypes = append(h.BucketTypes, &ringdv1.BucketType{Name: bucketTypes[i]})
				} else {
					now = slices.DeleteFunc(now, func(r *ringdv1.Record) bool { return r.Key.BucketType == bucketTypes[i] })
				}
			}
			sections := records.Sections(h.BucketTypes, partitions)

			dir, err := backupfile.OpenDir(path)
			check(t, err)
			w, err := dir.Begin(h)
			check(t, err)
			for at := rng.IntN(len(sections) + 1); at < len(sections); at += rng.IntN(len(sections)) {
				m.set(func() { m.failing = &sections[at] })
				if err := Run(t.Context(), cut.Config{Cluster: cluster}, base, w, func(records.Page) error { return nil }); !errors.Is(err, client.ErrUnavailable) {
					t.Fatalf("seed %d, backup %d: section %d fails, and the backup ends with %v", seed, number, at, err)
				}
				dir.Close()
				dir, err = backupfile.OpenDir(path)
				check(t, err)
				w, err = dir.Resume()
				check(t, err)
				resumedAt[w.Totals().Sections] = true
			}
			m.set(func() { m.failing = nil })
			check(t, Run(t.Context(), cut.Config{Cluster: cluster}, base, w, func(records.Page) error { return nil }))
			_, err = dir.Commit(h)
			check(t, err)
			dir.Close()

			base = newestChain(t, path)
			if got := valuesOf(t, base); !slices.EqualFunc(got, now, isEqual) {
				t.Fatalf("seed %d, backup %d:\n got %v\nwant %v", seed, number, got, now)
			}
			want := backupfile.Totals{
				Sections: len(sections), Records: int64(len(now)),
				Changed: int64(len(without(now, before, isEqual))), Deleted: int64(len(without(before, now, isSameName))),
			}
			if before = now; base.Last().Totals != want {
				t.Fatalf("seed %d, backup %d: got %+v, want %+v", seed, number, base.Last().Totals, want)
			}
		}
	}
	if len(resumedAt) < 2 {
		t.Errorf("backups were resumed only after %v sections", resumedAt)
	}
}

// shortDisk takes some bytes, and then fails once.
type shortDisk struct {
	room    int
	written []byte
}

var errFull = errors.New("the disk is full")

func (d *shortDisk) Write(p []byte) (int, error) {
	if d.room >= 0 && len(d.written)+len(p) > d.room {
		d.room = -1
		return 0, errFull
	}
	d.written = append(d.written, p...)
	return len(p), nil
}

func TestAWriteThatFailsEndsTheBackup(t *testing.T) {
	m := &model{pageMax: 2}
	for i := range byte(4) { // Each record fills a frame.
		m.records = append(m.records, &ringdv1.Record{
			Key: &ringdv1.Key{BucketType: "plain", Key: []byte{i}}, Partition: uint32(i / 3), Siblings: []*ringdv1.Sibling{{Value: make([]byte, 256<<10)}},
		})
	}
	cluster := records.BulkClient{Client: fakecluster.DialScripted(t, m.serve), Workers: 2}
	h := backupfile.Header{Partitions: partitions, BucketTypes: backupfile.BucketTypes{{Name: "plain"}}}
	for room, failures := 0, 0; ; room += 90 {
		disk := &shortDisk{room: room}
		w, err := backupfile.NewWriter(disk, h)
		if err == nil {
			err = Run(t.Context(), cut.Config{Cluster: cluster}, nil, w, func(records.Page) error { return nil })
		}
		if disk.room >= 0 && failures > 5 {
			return
		} else if failures++; !errors.Is(err, errFull) {
			t.Fatalf("with room for %d bytes: %v", room, err)
		}
	}
}

// A base that is read from a pipe may break off at any record. Its missing records must not count as unchanged or new.
func TestABaseThatBreaksOffEndsTheBackup(t *testing.T) {
	h := backupfile.Header{Partitions: partitions, BucketTypes: backupfile.BucketTypes{{Name: "plain"}}}
	var base bytes.Buffer
	var all []*ringdv1.Record
	w, err := backupfile.NewWriter(&base, h)
	check(t, err)
	cuts := []int{base.Len()}
	for i := range byte(3) { // Each record fills a frame.
		all = append(all, &ringdv1.Record{Key: &ringdv1.Key{BucketType: "plain", Key: []byte{i}}, Sketch: make([]byte, 256<<10)})
		check(t, w.Add(all[i]))
		cuts = append(cuts, base.Len())
	}
	m := &model{pageMax: 2}
	cluster := records.BulkClient{Client: fakecluster.DialScripted(t, m.serve), Workers: 2}
	for _, present := range [][]*ringdv1.Record{all, all[2:], nil} {
		m.set(func() { m.records = present })
		for _, truncated := range cuts {
			sources := &backupfile.Sources{Stdin: bytes.NewReader(base.Bytes()[:truncated]), Stream: true}
			check(t, sources.Open(t.Context(), "-"))
			w, err := backupfile.NewWriter(io.Discard, h)
			check(t, err)
			if err := Run(t.Context(), cut.Config{Cluster: cluster}, sources.Backups, w, func(records.Page) error { return nil }); !errors.Is(err, backupfile.ErrTruncated) {
				t.Errorf("with %d records, and a base of %d bytes: %v", len(present), truncated, err)
			}
		}
	}
}
