package command

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

func TestImportTakesLinesOfAKeyInOrder(t *testing.T) {
	s := startReal(t)
	const keys, versions = 300, 5
	var text strings.Builder
	for key := range keys {
		for version := range versions {
			fmt.Fprintf(&text, "{\"key\":\"k%d\",\"value\":%d}\n", key, version)
		}
	}
	file := write(t, filepath.Join(t.TempDir(), "b.jsonl"), text.String())
	for range 2 {
		s.ok("import", file, "--overwrite")
		for key := range keys {
			all := s.member.siblings("b", fmt.Sprintf("k%d", key))
			if len(all) != 1 || string(all[0].Value) != fmt.Sprint(versions-1) {
				t.Fatalf("key %d has %v, and not what its last line says", key, all)
			}
		}
	}
}

func TestImportSaysThatItLeavesSiblings(t *testing.T) {
	s := startReal(t)
	file := write(t, filepath.Join(t.TempDir(), "b.jsonl"),
		"{\"key\":\"k\",\"value\":1}\n{\"key\":\"k\",\"value\":2}\n{\"key\":\"two\",\"siblings\":[{\"value\":1},{\"value\":2}]}\n")
	const note = "note: 1 lines stand beside other values"
	if _, _, errOut := s.run("import", file); !strings.Contains(errOut, note) {
		t.Errorf("an import that leaves siblings says\n%s", errOut)
	}
	if _, _, errOut := s.run("import", file, "--overwrite"); errOut != "note: 3 lines have only 2 different keys: "+file+":2 repeats the key k\n" {
		t.Errorf("with --overwrite it says\n%s", errOut)
	}
}

// TestImportOverwritesExactlyOnce: with --overwrite, lines are delivered exactly once if the members can
// promise that, and without that promise if not.
func TestImportOverwritesExactlyOnce(t *testing.T) {
	s := startReal(t)
	file := write(t, filepath.Join(t.TempDir(), "b.jsonl"), numbered(20))
	for _, refuses := range []bool{false, true} {
		var once, plain atomic.Int64
		s.member.setHook(func(r *ringdv1.PipelineRequest) *ringdv1.ErrorDetail {
			switch {
			case r.GetPut() == nil:
			case r.GetPut().GetOptions().GetDelivery() != ringdv1.Delivery_DELIVERY_EXACTLY_ONCE:
				plain.Add(1)
			case refuses:
				return fakecluster.Refuse(codes.InvalidArgument, "request_id: was drawn 3h from now")
			default:
				once.Add(1)
			}
			return nil
		})
		s.ok("import", file, "--overwrite")
		want := [2]int64{20, 0}
		if refuses {
			want = [2]int64{0, 20}
		}
		if got := [2]int64{once.Load(), plain.Load()}; got != want {
			t.Errorf("refuses=%v: %d puts exactly once, %d others", refuses, once.Load(), plain.Load())
		}
	}
}

// TestImportStopsBeforeLaterLinesOfAKey: if no member takes a line, the import stops before later lines of the
// same key. The next import goes on with both.
func TestImportStopsBeforeLaterLinesOfAKey(t *testing.T) {
	s := startReal(t)
	file := write(t, filepath.Join(t.TempDir(), "b.jsonl"), "{\"key\":\"k\",\"value\":\"old\"}\n{\"key\":\"k\",\"value\":\"new\"}\n")
	s.member.setHook(func(r *ringdv1.PipelineRequest) *ringdv1.ErrorDetail {
		if string(r.GetPut().GetValue()) == "old" {
			return fakecluster.Refuse(codes.Unavailable, "no owner answered")
		}
		return nil
	})
	s.fails(exit.Failed, "the same command continues", "import", file, "--overwrite", "--retry-for", "0s")
	if n := s.member.writes("default", "b"); n != 0 {
		t.Errorf("%d lines were stored behind the one that was not", n)
	}
	s.member.setHook(nil)
	s.ok("import", file, "--overwrite")
	if all := s.member.siblings("b", "k"); len(all) != 1 || string(all[0].Value) != "new" {
		t.Errorf("k has %v", all)
	}
}

// TestImportDoesNotGoBackToFailedLines: a line that failed is not tried again once a later line of its key was
// stored.
func TestImportDoesNotGoBackToFailedLines(t *testing.T) {
	for _, overwrite := range []bool{true, false} {
		t.Run(fmt.Sprintf("overwrite=%v", overwrite), func(t *testing.T) {
			s := startReal(t)
			args := []string{"import", write(t, filepath.Join(t.TempDir(), "b.jsonl"),
				"{\"key\":\"k\",\"value\":\"old\"}\n{\"key\":\"other\",\"value\":\"old\"}\n{\"key\":\"k\",\"value\":\"new\"}\n")}
			if overwrite {
				args = append(args, "--overwrite")
			} else {
				s.ok("bucket-type", "create", "newest", "--last-write-wins")
				args = append(args, "--bucket-type", "newest")
			}
			s.member.setHook(func(r *ringdv1.PipelineRequest) *ringdv1.ErrorDetail {
				if string(r.GetPut().GetValue()) == "old" {
					return fakecluster.Refuse(codes.InvalidArgument, "above the limit")
				}
				return nil
			})
			s.fails(exit.Failed, "2 of 3 lines", args...)
			var again, others atomic.Int64
			s.member.setHook(func(r *ringdv1.PipelineRequest) *ringdv1.ErrorDetail {
				switch string(r.GetPut().GetKey().GetKey()) {
				case "k":
					again.Add(1)
				case "other":
					others.Add(1)
				}
				return nil
			})
			s.ok(args...)
			if again.Load() != 0 || others.Load() != 1 {
				t.Errorf("the second import writes k %d times, which has the value of its last line, and the other key %d times", again.Load(), others.Load())
			}
			if _, err := os.Stat(args[1] + journalSuffix); err == nil {
				t.Error("the journal is still there")
			}
		})
	}
}

func TestImportReadsAQuorumBeforeItOverwrites(t *testing.T) {
	s := startReal(t)
	var weak atomic.Int64
	s.member.setHook(func(r *ringdv1.PipelineRequest) *ringdv1.ErrorDetail {
		if r.GetGet() != nil && r.GetGet().GetR().GetSymbol() != ringdv1.Count_QUORUM {
			weak.Add(1)
		}
		return nil
	})
	s.ok("import", write(t, filepath.Join(t.TempDir(), "b.jsonl"), `{"key":"k","value":1}`), "--overwrite")
	if weak.Load() > 0 {
		t.Errorf("%d reads leave it to the bucket type how many owners they hear", weak.Load())
	}
}

func TestImportKeepsNewerValuesUnderLastWriteWins(t *testing.T) {
	s := startReal(t)
	s.ok("bucket-type", "create", "newest", "--last-write-wins")
	// The line of the key "last" goes in a batch. Lines that have expired count as read, and cost the member nothing.
	expired := strings.ReplaceAll(numbered(4*records.GatherMin), `{"key":"`, `{"expiry":1000000000,"key":"expired `)
	text := `{"key":"first","value":"old"}` + "\n" + expired + numbered(20) + `{"key":"last","value":"old"}`
	args := importOf(t, "b.jsonl", text, "--bucket-type newest --workers 64")
	expect := func(want string) {
		t.Helper()
		for _, key := range []string{"first", "last"} {
			if got := s.ok("get", "b", key, "--bucket-type", "newest"); got != want {
				t.Errorf("%s has %q, want %q", key, got, want)
			}
		}
	}
	s.ok(args...)
	mentions(t, s.ok(args...), "22 stored, 0 failed")
	s.ok("put", "b", "first", "new", "--bucket-type", "newest")
	s.ok("put", "b", "last", "new", "--bucket-type", "newest")
	code, out, errOut := s.run(args...)
	if code != exit.Failed {
		t.Errorf("exit code %d", code)
	}
	mentions(t, out+errOut, "20 stored, 2 failed", "key last: the key has another value")
	expect("new")

	// A read that fails does not show that the key is absent.
	s.member.failsBatchGets.Store(true)
	s.member.setHook(func(r *ringdv1.PipelineRequest) *ringdv1.ErrorDetail {
		if string(r.GetGet().GetKey().GetKey()) == "last" {
			return fakecluster.Refuse(codes.InvalidArgument, "unreadable")
		}
		return nil
	})
	_, out, errOut = s.run(append(args, "--from-start")...)
	mentions(t, out+errOut, "20 stored, 2 failed", "unreadable")
	s.member.setHook(nil)
	s.member.failsBatchGets.Store(false)
	expect("new")
	s.ok(append(args, "--overwrite")...)
	expect("old")
}

func TestImportUnderLastWriteWinsWithoutTheGrantToRead(t *testing.T) {
	s := startReal(t)
	s.ok("bucket-type", "create", "newest", "--last-write-wins")
	s.member.setHook(func(r *ringdv1.PipelineRequest) *ringdv1.ErrorDetail {
		if r.GetGet() != nil {
			return fakecluster.Refuse(codes.PermissionDenied, "no grant")
		}
		return nil
	})
	args := importOf(t, "b.jsonl", numbered(1), "--bucket-type newest")
	s.fails(exit.Denied, "--overwrite", args...)
	mentions(t, s.ok(append(args, "--overwrite")...), "1 stored")
}
