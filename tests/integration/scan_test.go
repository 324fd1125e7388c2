package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

func TestScan(t *testing.T) {
	t.Parallel()
	s := startStore(t)
	// For each bucket type, what clients write to some keys, and the records of these keys.
	for bucketType, keys := range map[string][][2]string{
		"default": {{"b/t,a#m@soon", "b/t,a#m@soon"}, {"a -", ""}, {"a@past", ""}, {"a@past,b", "b"}, {"a - b", "b"}},
		"lww":     {{"b,a", "a"}, {"a -", ""}, {"a,b@past", ""}, {"a@soon", "a@soon"}},
		"counter": {{"3 4", "7"}, {"3 -", ""}, {"1 once:2 once:3 once:4", "10"}, {"once:2 -", ""}, {"once:2", "2"}, {"5@soon", "5@soon"}, {"5@soon once:1", "6"}},
		"set":     {{"c a b", "a b c"}, {"a b c -a -b -c", ""}, {"a b c d -a -b -c", "d"}, {"a@soon b", "a@soon b"}},
		"map":     {{"flag:f=on register:f=a set:f=x counter:g=1 counter:f=2", "counter:f=2 counter:g=1 set:f=x register:f=a flag:f=on"}, {"set:f=x -set:f=x", ""}},
	} {
		t.Run(bucketType, func(t *testing.T) { s.testPages(t, bucketType, keys) })
	}
	t.Run("expiry", s.testScanLeavesOutExpired)
	t.Run("large values", s.testScanBoundsPages)
	t.Run("invalid requests", s.testInvalidScans)
}

// crowded returns the names of n keys of a bucket that are in partition 0, sorted. Some are prefixes of others.
func (s *store) crowded(bucketType, bucket string, n int) (keys []string) {
	for key := "k"; len(keys) < n; key += string(rune('a' + len(key)%3)) {
		if s.State().Ring.Partition(bucketType, bucket, key) == 0 {
			keys = append(keys, key)
		}
	}
	return keys
}

// testPages fills one partition, and reads it in pages of each small size. So pages end at each place: inside an object,
// at the end of a bucket, and after nothing but deleted keys.
func (s *store) testPages(t *testing.T, bucketType string, keys [][2]string) {
	var all []*ringdv1.Record
	byBucket := make(map[string][]*ringdv1.Record)
	for _, bucket := range []string{"a", "a\x00", "ab", "emptied 1", "emptied 2", "emptied 3", "z"} {
		for i, key := range s.crowded(bucketType, bucket, len(keys)) {
			o, isEmptied := object{t, s, bucketType, bucket, key}, strings.HasPrefix(bucket, "emptied")
			if !isEmptied {
				byBucket[bucket] = append(byBucket[bucket], o.write(keys[i][0]).records(keys[i][1])...)
			} else if keys[i][1] == "" {
				byBucket[bucket] = o.write(keys[i][0]).records("")
			}
		}
		all = append(all, byBucket[bucket]...)
	}
	byBucket[""], byBucket["absent"] = all, nil

	for _, pageMax := range []int{1, 2, 3, 4, 5, 0} {
		for bucket, want := range byBucket {
			b := s.backend()
			b.pageMax = pageMax
			wantRecords(t, fmt.Sprintf("bucket %q in pages of %d", bucket, pageMax), b.scanAll(t, bucketType, bucket), want)
			b.wantMajorities(t)
		}
	}

	for _, bucket := range []string{"", "ab"} {
		for failAt := 1; ; failAt++ {
			b := s.backend()
			b.pageMax, b.failAt = 3, failAt
			_, err := b.scan(t, bucketType, bucket, 0)
			if !b.hasFailed() {
				break
			}
			wantCode(t, fmt.Sprintf("bucket %q, call %d fails", bucket, failAt), err, codes.Unavailable)
		}
	}
}

func (s *store) testScanLeavesOutExpired(t *testing.T) {
	for bucketType, c := range map[string][2]string{
		"strict": {"a@soon", ""}, "ttl": {"a@soon,b@late", "b@late"}, "set2": {"a@soon b@late", "b@late"}, "register": {"a@soon", ""}, "flag": {"on@late", "on@late"},
	} {
		o, b := s.object(t, bucketType).write(c[0]), s.backend()
		o.has(bucketType, c[0])
		b.now = "soon"
		wantRecords(t, bucketType, b.scanAll(t, bucketType, o.bucket), o.records(c[1]))
	}
}

func (s *store) testScanBoundsPages(t *testing.T) {
	const buckets = 5
	for i := range buckets {
		o := object{t: t, s: s, bucketType: "register", bucket: fmt.Sprint("large ", i)}
		o.named(s.crowded(o.bucketType, o.bucket, 1)[0]).write(strings.Repeat("v", 600<<10))
	}
	pages, err := s.backend().scan(t, "register", "", 0)
	must(t, err)
	found := 0
	for _, page := range pages {
		large := slices.DeleteFunc(page, func(r *ringdv1.Record) bool { return !strings.HasPrefix(string(r.Key.Bucket), "large") })
		if found += len(large); len(large) > 2 {
			t.Errorf("a page has %d large values", len(large))
		}
	}
	if found != buckets {
		t.Errorf("found %d of %d values", found, buckets)
	}
}

func (s *store) testInvalidScans(t *testing.T) {
	_, err := s.backend().scan(t, "default", "", partitions)
	wantCode(t, "the partition after the last", err, codes.InvalidArgument)
	if _, err = s.backend().scan(t, "absent", "", 0); err == nil {
		t.Error("a bucket type that does not exist was scanned")
	}
}
