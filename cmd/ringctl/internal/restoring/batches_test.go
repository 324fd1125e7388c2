package restoring

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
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

// recordOf returns the record that is written as TYPE/BUCKET/KEY or TYPE/BUCKET/KEY/ELEMENT. A deletion has "-" in front.
func recordOf(text string) *ringdv1.Record {
	text, isDeletion := strings.CutPrefix(text, "-")
	names := strings.Split(text, "/")
	r := &ringdv1.Record{Key: &ringdv1.Key{BucketType: names[0], Bucket: []byte(names[1]), Key: []byte(names[2])}, Deleted: isDeletion}
	if len(names) > 3 {
		r.Entry = &ringdv1.Entry{Value: &ringdv1.Entry_Element{Element: []byte(names[3])}}
	}
	return r
}

func textOf(r *ringdv1.Record) string {
	text := fmt.Sprintf("%s/%s/%s/%s", r.Key.BucketType, r.Key.Bucket, r.Key.Key, r.Entry.GetElement())
	return map[bool]string{true: "-"}[r.Deleted] + strings.TrimSuffix(text, "/")
}

func recordsOf(text string) (all []*ringdv1.Record) {
	for one := range strings.FieldsSeq(text) {
		all = append(all, recordOf(one))
	}
	return all
}

// numbered returns n records, whose names end in 0000, 0001 and so on.
func numbered(prefix string, n int) (all []*ringdv1.Record) {
	for i := range n {
		all = append(all, recordOf(fmt.Sprintf("%s%04d", prefix, i)))
	}
	return all
}

// backup is the content of one backup. Unless its header says otherwise, it has the bucket types t and u.
type backup struct {
	backupfile.Header
	records  []*ringdv1.Record
	isStream bool
	// base, if not nil, comes before this backup in its chain. All of its records have to be replaced.
	base *backup
}

func (b backup) chain(t *testing.T) backupfile.Chain {
	if b.Number = 1; b.BucketTypes == nil {
		b.BucketTypes = backupfile.BucketTypes{{Name: "t", N: 3}, {Name: "u", N: 3}}
	}
	var file bytes.Buffer
	w, err := backupfile.NewWriter(&file, b.Header)
	check(t, err)
	for _, r := range b.records {
		check(t, w.Add(r))
	}
	check(t, w.End(time.Time{}))
	sources := &backupfile.Sources{Stdin: &file, Stream: b.isStream}
	t.Cleanup(sources.Close)
	check(t, sources.Open(t.Context(), "-"))
	if b.base != nil {
		return append(b.base.chain(t), sources.Backups...)
	}
	return sources.Backups
}

// target is a cluster that notes the requests of a restore.
type target struct {
	t *testing.T
	Config
	notes []string

	mu       sync.Mutex
	requests []*ringdv1.RestoreRequest // those with records
	imports  []*ringdv1.ImportAccountsRequest
	// script, if not nil, answers before the target does. It runs under mu.
	script func(request any) (any, error)
}

func newTarget(t *testing.T) *target {
	c := &target{t: t}
	c.Cluster = records.BulkClient{Client: fakecluster.DialScripted(t, c.serve), Workers: 1}
	c.Note, c.Progress = func(note string) { c.notes = append(c.notes, note) }, func([]*ringdv1.Record, int64) {}
	return c
}

func (c *target) serve(_ context.Context, request any) (any, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r, ok := request.(*ringdv1.RestoreRequest); ok && len(r.Records) == 0 {
		return new(ringdv1.RestoreResponse), nil
	} else if ok {
		c.requests = append(c.requests, r)
	}
	if c.script != nil {
		if response, err := c.script(request); response != nil || err != nil {
			return response, err
		}
	}
	switch r := request.(type) {
	case *ringdv1.RestoreRequest:
		return allWritten(r), nil
	case *ringdv1.GetRequest:
		return &ringdv1.GetResponse{Found: true}, nil
	case *ringdv1.ImportAccountsRequest:
		c.imports = append(c.imports, r)
		return new(ringdv1.ImportAccountsResponse), nil
	}
	return nil, nil
}

func allWritten(r *ringdv1.RestoreRequest) *ringdv1.RestoreResponse {
	return &ringdv1.RestoreResponse{Results: slices.Repeat([]*ringdv1.RestoreResponse_Result{{Outcome: ringdv1.RestoreResponse_WRITTEN}}, len(r.Records))}
}

// restore forgets the earlier requests and notes, and restores b.
func (c *target) restore(b backup, script func(any) (any, error)) (Report, error) {
	c.mu.Lock()
	c.requests, c.imports, c.notes, c.script = nil, nil, nil, script
	c.mu.Unlock()
	report, err := Run(c.t.Context(), b.chain(c.t), c.Config)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.script = nil
	return report, err
}

// sent describes each request: its first and last record, their number, and how it prunes.
func (c *target) sent() (all []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.requests {
		text := fmt.Sprintf("%s..%s %d", textOf(r.Records[0]), textOf(r.Records[len(r.Records)-1]), len(r.Records))
		if r.Prune.GetAfter() != nil {
			text += fmt.Sprintf(" after %s", r.Prune.After.GetElement())
		}
		if r.Prune.GetMore() {
			text += " more"
		}
		if all = append(all, text); r.Overwrite != c.Overwrite || (r.Prune != nil) != c.Overwrite {
			c.t.Errorf("with overwrite %t, the request %s has overwrite %t and prune %v", c.Overwrite, text, r.Overwrite, r.Prune)
		}
	}
	return all
}

// sentRecords describes the records of all requests.
func (c *target) sentRecords() string {
	var all []string
	for _, r := range c.requests {
		for _, record := range r.Records {
			all = append(all, textOf(record))
		}
	}
	return strings.Join(all, " ")
}

func (c *target) noted(words string) bool {
	return strings.Contains(strings.Join(c.notes, "\n"), words)
}

// failAt returns a script that fails the request which has a record.
func failAt(record string) func(any) (any, error) {
	return func(request any) (any, error) {
		if r, ok := request.(*ringdv1.RestoreRequest); ok && slices.ContainsFunc(r.Records, func(r *ringdv1.Record) bool { return textOf(r) == record }) {
			return nil, fakecluster.Failure(codes.Unavailable, "injected")
		}
		return nil, nil
	}
}

func TestChoice(t *testing.T) {
	b := backup{records: recordsOf("t/a/1 -t/a/2 t/b/1 -t/gone/1 u/a/1 u/only/1")}
	c := newTarget(t)
	for _, row := range []struct {
		Selection
		want string
	}{
		{Selection{}, "t/a/1 t/b/1 u/a/1 u/only/1"},
		{Selection{Overwrite: true}, "t/a/1 -t/a/2 t/b/1 -t/gone/1 u/a/1 u/only/1"},
		{Selection{BucketType: "u"}, "u/a/1 u/only/1"},
		{Selection{BucketType: "u", Buckets: []string{"a"}, Overwrite: true}, "u/a/1"},
		{Selection{BucketType: "t", Buckets: []string{"b", "a"}}, "t/a/1 t/b/1"},
		{Selection{BucketType: "t", Buckets: []string{"a"}, Into: "b", Overwrite: true}, "t/b/1 -t/b/2"},
		{Selection{BucketType: "t", Buckets: []string{"a"}, Key: "2", Overwrite: true}, ""},
		{Selection{BucketType: "t", Buckets: []string{"a"}, Prefix: "3"}, ""},
		{Selection{BucketType: "v"}, ""},
		{Selection{BucketType: "t", Buckets: []string{"a", "only"}}, ""},
		{Selection{BucketType: "t", Buckets: []string{"gone"}, Overwrite: true}, ""},
	} {
		c.Selection = row.Selection
		report, err := c.restore(b, nil)
		var got []string
		for _, r := range c.requests {
			for _, record := range r.Records {
				if got = append(got, textOf(record)); record.Key.BucketType != r.BucketType {
					t.Errorf("%+v: a request for the type %s has %s", row.Selection, r.BucketType, textOf(record))
				}
			}
		}
		if strings.Join(got, " ") != row.want || int(report.Written) != len(got) || errors.Is(err, ErrNotInBackup) != (row.want == "") {
			t.Errorf("%+v: got %s, %+v, %v", row, got, report, err)
		}
		if isLeftOut := strings.HasPrefix(row.want, "t/a/1 t/b/1"); c.noted("were deleted before this backup") != isLeftOut {
			t.Errorf("%+v: the notes are %q", row.Selection, c.notes)
		}
	}

	b.isStream, c.Selection = true, Selection{BucketType: "t", Buckets: []string{"a", "only"}}
	if report, err := c.restore(b, nil); report.Written != 1 || !errors.Is(err, ErrNotInBackup) {
		t.Errorf("a stream without one of the buckets: %+v, %v", report, err)
	}
}

func TestARestoreThatFindsNothingPointsToEarlierBackups(t *testing.T) {
	c := newTarget(t)
	for text, want := range map[string]bool{"": true, "t/b/equal": true, "t/b/missing": false} {
		_, err := c.restore(backup{records: recordsOf(text)}, func(request any) (any, error) {
			if _, ok := request.(*ringdv1.RestoreRequest); ok && text == "t/b/equal" {
				return &ringdv1.RestoreResponse{Results: []*ringdv1.RestoreResponse_Result{{Outcome: ringdv1.RestoreResponse_EQUAL}}}, nil
			}
			return nil, nil
		})
		if err != nil || c.noted("earlier backup with --before") != want {
			t.Errorf("%q: %v, and the notes %q", text, err, c.notes)
		}
	}
}

func TestOneKeyOrAPrefix(t *testing.T) {
	b := backup{records: recordsOf("t/a/k -t/b/j t/b/k/x -t/b/k/y t/b/k1 -t/b/k2 t/b/l u/b/k")}
	c := newTarget(t)
	for want, choice := range map[string]Selection{
		"t/b/k/x -t/b/k/y":                {Key: "k", Overwrite: true},
		"t/b/k/x -t/b/k/y t/b/k1 -t/b/k2": {Prefix: "k", Overwrite: true},
		"t/c/k/x t/c/k1":                  {Prefix: "k", Into: "c"},
	} {
		c.Selection = choice
		c.BucketType = "t"
		c.Buckets = []string{"b"}
		_, err := c.restore(b, nil)
		if got := c.sentRecords(); got != want || err != nil {
			t.Errorf("%+v: got %s, %v", choice, got, err)
		}
	}
}

func TestBatchesAndTheirPrunedRanges(t *testing.T) {
	large := numbered("t/b/", 4)
	for i, size := range []int{batchBytes / 3, batchBytes / 3, 2 * batchBytes, 1} {
		large[i].Siblings = []*ringdv1.Sibling{{Value: make([]byte, size)}}
	}
	c := newTarget(t)
	c.Overwrite = true
	for name, row := range map[string]struct {
		records []*ringdv1.Record
		want    []string
	}{
		"a set fills a batch":     {numbered("t/b/k/", 256), []string{"t/b/k/0000..t/b/k/0255 256"}},
		"one element more":        {numbered("t/b/k/", 257), []string{"t/b/k/0000..t/b/k/0255 256 more", "t/b/k/0256..t/b/k/0256 1 after 0255"}},
		"three batches":           {numbered("t/b/k/", 513), []string{"t/b/k/0000..t/b/k/0255 256 more", "t/b/k/0256..t/b/k/0511 256 after 0255 more", "t/b/k/0512..t/b/k/0512 1 after 0511"}},
		"another key follows":     {append(numbered("t/b/k/", 256), recordOf("t/b/l/x")), []string{"t/b/k/0000..t/b/k/0255 256", "t/b/l/x..t/b/l/x 1"}},
		"the key in a new bucket": {append(numbered("t/b/k/", 256), recordOf("t/c/k/x")), []string{"t/b/k/0000..t/b/k/0255 256", "t/c/k/x..t/c/k/x 1"}},
		"the key in a new type":   {recordsOf("t/b/k/x u/b/k/y"), []string{"t/b/k/x..t/b/k/x 1", "u/b/k/y..u/b/k/y 1"}},
		"a deletion follows":      {append(numbered("t/b/k/", 256), recordOf("-t/b/k/x")), []string{"t/b/k/0000..t/b/k/0255 256 more", "-t/b/k/x..-t/b/k/x 1 after 0255"}},
		"large values":            {large, []string{"t/b/0000..t/b/0001 2", "t/b/0002..t/b/0002 1", "t/b/0003..t/b/0003 1"}},
	} {
		_, err := c.restore(backup{records: row.records}, nil)
		if got := c.sent(); !slices.Equal(got, row.want) || err != nil {
			t.Errorf("%s: got %q, %v\nwant %q", name, got, err, row.want)
		}
	}

	c.Selection = Selection{BucketType: "t", Buckets: []string{"b"}, Into: "c", Overwrite: true}
	_, err := c.restore(backup{records: numbered("t/b/k/", 257)}, nil)
	if got := c.sent(); !slices.Equal(got, []string{"t/c/k/0000..t/c/k/0255 256 more", "t/c/k/0256..t/c/k/0256 1 after 0255"}) || err != nil {
		t.Errorf("into another bucket: %q, %v", got, err)
	}
}

func TestReport(t *testing.T) {
	c := newTarget(t)
	report, err := c.restore(backup{records: numbered("t/b/", 21)}, func(request any) (any, error) {
		if _, ok := request.(*ringdv1.RestoreRequest); !ok {
			return nil, nil
		}
		out := &ringdv1.RestoreResponse{Pruned: 100}
		for outcome := range ringdv1.RestoreResponse_DELETED + 1 {
			result := &ringdv1.RestoreResponse_Result{Outcome: outcome}
			if outcome == ringdv1.RestoreResponse_OUTCOME_UNSPECIFIED {
				result.Error = fakecluster.Refuse(codes.InvalidArgument, "too large")
			}
			out.Results = append(out.Results, slices.Repeat([]*ringdv1.RestoreResponse_Result{result}, int(outcome)+1)...)
		}
		return out, nil
	})
	if want := (Report{Failed: 1, Written: 2, Equal: 3, Kept: 4, Expired: 5, Deleted: 106}); report != want || err != nil {
		t.Errorf("got %+v, %v; want %+v", report, err, want)
	}
	if !c.noted("key 0000 in bucket b of type t failed") || !c.noted("key 0006 in bucket b of type t keeps") {
		t.Errorf("the notes are %q", c.notes)
	}
}

// interrupted returns a target whose restore of a large set has failed in the third batch.
func interrupted(t *testing.T, choice Selection) (*target, backup) {
	c := newTarget(t)
	b := backup{Header: backupfile.Header{ID: "A", Accounts: []byte("users")}, records: slices.Concat(recordsOf("-t/a/k"), numbered("t/b/k/", 1000), recordsOf("t/c/k"))}
	c.Selection, c.Journal, c.Cluster.Workers = choice, filepath.Join(t.TempDir(), "journal"), 4
	if report, err := c.restore(b, failAt("t/b/k/0600")); !errors.Is(err, client.ErrUnavailable) || report.Written != 512 || len(c.imports) > 0 {
		t.Fatalf("the first run: %+v, %v, and %d imports of users", report, err, len(c.imports))
	}
	// The first cluster may still get a request that was cancelled.
	next := newTarget(t)
	next.Selection, next.Journal, next.Resume = choice, c.Journal, true
	return next, b
}

// The batch after the failed one has succeeded, but only those before it count as done.
func TestResumeGoesOnWithTheBatchThatFailed(t *testing.T) {
	for overwrite, want := range map[bool]string{false: "t/b/k/0512..t/b/k/0767 256", true: "t/b/k/0511..t/b/k/0766 256 after 0510 more"} {
		c, b := interrupted(t, Selection{Overwrite: overwrite})
		if report, _ := c.restore(b, failAt("t/c/k")); report != (Report{Resumed: 512, Written: 256}) || c.sent()[0] != want {
			t.Errorf("the second run: %+v, %q", report, c.sent())
		}
		if report, err := c.restore(b, nil); report.Resumed != 768 || len(c.requests) != 1 || len(c.imports) != 1 || err != nil {
			t.Errorf("the third run: %+v, %v, %q", report, err, c.sent())
		}
		if _, err := os.Stat(c.Journal); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the journal of a complete restore: %v", err)
		}
	}
}

func TestOnlyTheSameRestoreIsResumed(t *testing.T) {
	for name, change := range map[string]func(*target, *backup){
		"nothing":      func(*target, *backup) {},
		"no --resume":  func(c *target, _ *backup) { c.Resume = false },
		"the backup":   func(_ *target, b *backup) { b.ID = "B" },
		"the type":     func(c *target, b *backup) { c.BucketType, b.records = "u", numbered("u/b/", 600) },
		"the buckets":  func(c *target, _ *backup) { c.Buckets = []string{"b", "c"} },
		"the prefix":   func(c *target, b *backup) { c.Prefix, b.records = "0", numbered("t/b/", 600) },
		"the key":      func(c *target, b *backup) { c.Key, b.records = "0001", numbered("t/b/", 600) },
		"into":         func(c *target, _ *backup) { c.Into = "other" },
		"overwrite":    func(c *target, _ *backup) { c.Overwrite = true },
		"the cluster":  func(c *target, _ *backup) { rewrite(t, c.Journal, fakecluster.ClusterID, "other") },
		"a new format": func(c *target, _ *backup) { rewrite(t, c.Journal, `"version":3`, `"version":99`) },
	} {
		c, b := interrupted(t, Selection{BucketType: "t", Buckets: []string{"b"}})
		change(c, &b)
		if report, err := c.restore(b, nil); (report.Resumed > 0) != (name == "nothing") || err != nil {
			t.Errorf("after a change of %s: %+v, %v", name, report, err)
		}
	}
}

func rewrite(t *testing.T, path, old, now string) {
	text, err := os.ReadFile(path)
	if check(t, err); !bytes.Contains(text, []byte(old)) {
		t.Fatalf("%s is not in %s", old, text)
	}
	check(t, os.WriteFile(path, bytes.Replace(text, []byte(old), []byte(now), 1), 0o600))
}

func TestResumeTriesRefusedRecordsAgain(t *testing.T) {
	c, b := newTarget(t), backup{records: numbered("t/b/", 800)}
	c.Journal, c.Resume = filepath.Join(t.TempDir(), "journal"), true
	report, err := c.restore(b, func(request any) (any, error) {
		r, ok := request.(*ringdv1.RestoreRequest)
		if !ok || textOf(r.Records[0]) != "t/b/0256" {
			return nil, nil
		}
		out := allWritten(r)
		out.Results[255] = &ringdv1.RestoreResponse_Result{Error: fakecluster.Refuse(codes.InvalidArgument, "too large")}
		return out, nil
	})
	if report != (Report{Written: 799, Failed: 1}) || err != nil {
		t.Errorf("the first run: %+v, %v", report, err)
	}
	if report, err := c.restore(b, nil); report != (Report{Resumed: 256, Written: 544}) || err != nil {
		t.Errorf("the second run: %+v, %v", report, err)
	}
}

func TestAJournalThatCannotBeUsedStopsNothing(t *testing.T) {
	c, b, other := newTarget(t), backup{records: numbered("t/b/", 3)}, filepath.Join(t.TempDir(), "notes.json")
	for _, text := range []string{"my notes", `{"mine":1}`} {
		check(t, os.WriteFile(other, []byte(text), 0o600))
		for path, note := range map[string]string{other: "is left alone", filepath.Join(other, "journal"): "can't be recorded"} {
			c.Journal = path
			report, err := c.restore(b, nil)
			if left, _ := os.ReadFile(other); report.Written != 3 || err != nil || !c.noted(note) || string(left) != text {
				t.Errorf("%s: %+v, %v, the notes %q; the file has %q", path, report, err, c.notes, left)
			}
		}
	}
}

func TestAStreamThatBreaksOffIsNoCompleteRestore(t *testing.T) {
	var file bytes.Buffer
	w, err := backupfile.NewWriter(&file, backupfile.Header{Number: 1, Partitions: 1, BucketTypes: backupfile.BucketTypes{{Name: "t", N: 3}}, Accounts: []byte("users")})
	check(t, err)
	for _, r := range numbered("t/b/", 300) {
		check(t, w.Add(r))
	}
	check(t, w.End(time.Time{}))
	file.Truncate(file.Len() - 1)
	sources, c := &backupfile.Sources{Stdin: &file, Stream: true}, newTarget(t)
	check(t, sources.Open(t.Context(), "-"))
	if _, err := Run(t.Context(), sources.Backups, c.Config); !errors.Is(err, backupfile.ErrTruncated) || len(c.imports) > 0 {
		t.Errorf("got %v, and %d imports of users", err, len(c.imports))
	}
}
