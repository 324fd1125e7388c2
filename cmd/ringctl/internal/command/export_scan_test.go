package command

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/exporting"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// countedExports is a session that counts the gets and the scanned pages of exports.
type countedExports struct {
	*session
	gets, scans atomic.Int64
	// scansMax, unless it is 0, is the number of pages after which the member can't scan.
	scansMax atomic.Int64
}

func startCountedExports(t *testing.T, bucket string) *countedExports {
	s := new(countedExports)
	s.session = startReal(t, grpc.StreamInterceptor(func(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
		if info.FullMethod == ringdv1.Records_Scan_FullMethodName {
			if n, most := s.scans.Add(1), s.scansMax.Load(); most != 0 && n > most {
				return status.Error(codes.Unimplemented, "unknown service")
			}
		}
		return handle(server, stream)
	}))
	s.ok("import", write(t, filepath.Join(t.TempDir(), "b.jsonl"), bucket))
	s.member.setHook(func(r *ringdv1.PipelineRequest) *ringdv1.ErrorDetail {
		if r.GetGet() != nil {
			s.gets.Add(1)
		}
		return nil
	})
	return s
}

// export resets the counts, and returns an export of a bucket.
func (s *countedExports) export(bucket string, flags ...string) string {
	s.gets.Store(0)
	s.scans.Store(0)
	return s.ok(append([]string{"export", "--bucket", bucket}, flags...)...)
}

func TestExportScansLargeBuckets(t *testing.T) {
	const keys, special = 2000, 20
	s := startCountedExports(t, numbered(keys))
	for i := range special {
		key := func(kind int) string { return fmt.Sprintf("k%04d", kind*special+i) }
		s.ok("put", "b", key(0), "a sibling", "--overwrite=false")
		s.ok("put", "b", key(1), "\xff", "--overwrite", "--ttl", "1h", "--content-type", "a/b", "--meta", "c=d")
		s.ok("delete", "b", key(2))
		s.ok("put", "small", key(0), "v")
	}
	want := s.export("b", "--r", "quorum")
	if lines := strings.Count(want, "\n"); lines != keys-special || s.scans.Load() != 0 {
		t.Fatalf("with --r: %d lines and %d scans", lines, s.scans.Load())
	}
	for _, workers := range []string{"1", "64"} {
		got := s.export("b", "--workers", workers)
		if got != want || s.gets.Load() > keys/3 {
			t.Errorf("%s workers: %d gets; the same output: %t", workers, s.gets.Load(), got == want)
		}
	}
	s.export("small")
	if s.scans.Load() != 0 {
		t.Errorf("a small bucket took %d scans", s.scans.Load())
	}
	for _, pages := range []int64{-1, 3} {
		s.scansMax.Store(pages)
		if got := s.export("b"); got != want || s.scans.Load() >= 2*sharedPartitions {
			t.Errorf("scans fail after %d pages: %d scans; the same output: %t", pages, s.scans.Load(), got == want)
		}
	}
}

func TestExportGetsLargeValues(t *testing.T) {
	const keys = 400
	var bucket strings.Builder
	for i := range keys {
		fmt.Fprintf(&bucket, "{\"key\":\"k%d\",\"value\":%q}\n", i, strings.Repeat("v", 20_000))
	}
	s := startCountedExports(t, bucket.String())
	got := s.export("b", "--workers", "1")
	if lines := strings.Count(got, "\n"); lines != keys || s.scans.Load() != 1 {
		t.Errorf("%d lines and %d scans", lines, s.scans.Load())
	}
}

// A listing and a scan resume each other's checkpoints, also in the middle of a partition.
func TestExportResumesInEitherWay(t *testing.T) {
	const keys = sharedPartitions * 1200 // two pages in each partition
	s := startCountedExports(t, numbered(keys))
	want := s.export("b", "--r", "quorum")
	s.scansMax.Store(1) // the scan ends with the first partition
	if s.export("b", "--workers", "1") != want {
		t.Error("the listing did not continue at the start of the next partition")
	}
	c, err := client.Dial(t.Context(), s.member.address)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	scan := &exporting.BucketScan{Cluster: records.BulkClient{Client: c, Workers: 1}, Partitions: sharedPartitions}
	for name, scans := range map[string][2]*exporting.BucketScan{"scan, then list": {scan, nil}, "list, then scan": {nil, scan}} {
		path := filepath.Join(t.TempDir(), "out.jsonl")
		ctx, interrupt := context.WithCancel(t.Context())
		s.scans.Store(0)
		s.scansMax.Store(12)
		var gets atomic.Int64
		s.member.setHook(func(*ringdv1.PipelineRequest) *ringdv1.ErrorDetail {
			if gets.Add(1) > 1100 {
				interrupt()
			}
			return nil
		})
		config := exporting.Config{Bucket: c.Bucket("b"), Workers: 16, BucketScan: scans[0]}
		r := exporting.Run(ctx, openExport(t, path, exporting.Target{}, false), config)
		interrupt()
		if r.Stopped == nil {
			t.Fatalf("%s: it did not stop: %+v", name, r)
		}
		s.scansMax.Store(0)
		config.BucketScan = scans[1]
		r = exporting.Run(t.Context(), openExport(t, path, exporting.Target{}, true), config)
		if r.Stopped != nil || r.Keys != keys || r.Resumed == 0 || readFile(t, path) != want {
			t.Errorf("%s: %+v, or the file differs", name, r)
		}
	}
}

func TestExportScansOnlyWhatGetsWouldFind(t *testing.T) {
	all := &ringdv1.Count{Count: &ringdv1.Count_Symbol_{Symbol: ringdv1.Count_ALL}}
	two := &ringdv1.Count{Count: &ringdv1.Count_Number{Number: 2}}
	for bucketType, want := range map[*ringdv1.BucketType]bool{
		{N: 3, R: two}:                   true,
		{N: 3, R: all}:                   false,
		{N: 3, R: two, Pr: all}:          false,
		{N: 3, R: two, Strict: true}:     false,
		{N: 3, R: two, Everywhere: true}: false,
	} {
		if exporting.CanScan(bucketType) != want {
			t.Errorf("%v: want %t", bucketType, want)
		}
	}
}

func TestExportLeavesALateScanUnlessARateDelaysIt(t *testing.T) {
	const keys, pageDelay = 1000, 2100 * time.Millisecond
	for _, rate := range []string{"none", "work_rate", "request_rate"} {
		t.Run(rate, func(t *testing.T) {
			t.Parallel()
			var scans, gets atomic.Int64
			s := startReal(t, grpc.StreamInterceptor(func(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
				if info.FullMethod == ringdv1.Accounts_WhoAmI_FullMethodName && rate == "work_rate" {
					return stream.SendMsg(&ringdv1.WhoAmIResponse{Enabled: true, User: &ringdv1.User{WorkRate: 100}})
				}
				if info.FullMethod == ringdv1.Records_Scan_FullMethodName && scans.Add(1) == 1 {
					time.Sleep(pageDelay)
				}
				return handle(server, stream)
			}))
			s.ok("import", write(t, filepath.Join(t.TempDir(), "b.jsonl"), numbered(keys)))
			if rate == "request_rate" {
				s.ok(words("bucket-type update default --request-rate 100000")...)
			}
			s.member.setHook(func(*ringdv1.PipelineRequest) *ringdv1.ErrorDetail {
				gets.Add(1)
				return nil
			})
			exported := strings.Count(s.ok(words("export --bucket b --workers 1")...), "\n")
			hasScanned := gets.Load() < keys/2
			if exported != keys || hasScanned != (rate != "none") {
				t.Errorf("%d lines, with %d gets", exported, gets.Load())
			}
		})
	}
}

// Otherwise an import would give such values the default TTL.
func TestExportScanMarksValuesThatNeverExpire(t *testing.T) {
	s := startCountedExports(t, numbered(500))
	s.ok(words("bucket-type update default --ttl 1h")...)
	read := s.export("b", "--r", "quorum")
	if scanned := s.export("b"); scanned != read || s.scans.Load() == 0 {
		t.Errorf("after %d scanned pages, the last line is %s, and with gets %s", s.scans.Load(), lastLine(scanned), lastLine(read))
	}
}
