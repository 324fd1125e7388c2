package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
	"github.com/ringd/ringd/internal/testing/fakecluster"
	"github.com/ringd/ringd/internal/testing/leaktest"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

func parse(text string) *ringdv1.Record {
	r := new(ringdv1.Record)
	if err := prototext.Unmarshal([]byte(text), r); err != nil {
		panic(err)
	}
	return r
}

func scripted(t *testing.T, script fakecluster.Script) BulkClient {
	return BulkClient{Client: fakecluster.DialScripted(t, script), RetryPolicy: retry.Policy{RetryFor: time.Minute}, Workers: 3}
}

var (
	errAway    = fakecluster.Failure(codes.Unavailable, "away")
	errInvalid = fakecluster.Failure(codes.InvalidArgument, "invalid")
)

func TestCompareGoesByNamesAndNotByValues(t *testing.T) {
	const object = `key{bucket_type:"b" bucket:"b" key:"b"} partition:10 `
	var sorted []*ringdv1.Record
	for _, text := range []string{
		`key{bucket_type:"a" bucket:"z" key:"z"} partition:11 siblings{}`,
		`key{bucket_type:"b" bucket:"z" key:"z"} partition:9`,
		`key{bucket_type:"b" bucket:"a" key:"z"} partition:10`,
		`key{bucket_type:"b" bucket:"b" key:"a"} partition:10 entry{fields{kind:DATA_KIND_FLAG name:"z"} flag:true}`,
		object + `entry{fields{kind:DATA_KIND_COUNTER name:"y"} counter:2} expiry_unix_ms:5`,
		object + `entry{fields{kind:DATA_KIND_COUNTER name:"z"} counter:1}`,
		object + `entry{fields{kind:DATA_KIND_SET name:"a"} element:""}`,
		object + `entry{fields{kind:DATA_KIND_SET name:"a"} element:"z"}`,
		object + `entry{fields{kind:DATA_KIND_SET name:"b"} element:"a"}`,
		object + `entry{fields{kind:DATA_KIND_MAP name:"a"} fields{kind:DATA_KIND_REGISTER name:"a"} register:"z"}`,
		object + `entry{fields{kind:DATA_KIND_MAP name:"a"} fields{kind:DATA_KIND_REGISTER name:"b"} register:"a"}`,
	} {
		sorted = append(sorted, parse(text))
	}
	for i, a := range sorted {
		deletion := Deletion(a)
		if !deletion.Deleted || len(deletion.Siblings) > 0 || deletion.Entry.GetCounter() != 0 || deletion.Entry.GetRegister() != nil || (deletion.Entry == nil) != (a.Entry == nil) {
			t.Errorf("the deletion of %v is %v", a, deletion)
		}
		for j, b := range sorted {
			if want := cmp.Compare(i, j); Compare(a, b) != want || Compare(deletion, b) != want {
				t.Errorf("records %d and %d are in the wrong order", i, j)
			}
		}
	}
	if got := fmt.Sprint(Sections([]*ringdv1.BucketType{{Name: "b"}, {Name: "a"}}, 2)); got != "[{a 0} {a 1} {b 0} {b 1}]" {
		t.Errorf("the sections are %s", got)
	}
}

// paged serves three pages for each section. The second is empty, and the others have a record that names its page.
func paged(r *ringdv1.ScanRequest) *ringdv1.ScanResponse {
	page, out := len(r.Cursor.GetAfter()), new(ringdv1.ScanResponse)
	if page != 1 {
		out.Records = []*ringdv1.Record{{Key: &ringdv1.Key{Key: fmt.Appendf(nil, "%s%d%s.%d", r.BucketType, r.Partition, r.Bucket, page)}}}
	}
	if page < 2 {
		out.Cursor = &ringdv1.ScanCursor{After: make([]byte, page+1)}
	}
	return out
}

// scanned returns the keys that a scan of two types with two partitions yields, with a bar after each section.
func scanned(ctx context.Context, c BulkClient, bucket string) (text string, last error) {
	for page, err := range c.Scan(ctx, Sections([]*ringdv1.BucketType{{Name: "a"}, {Name: "b"}}, 2), bucket) {
		if last = err; err != nil {
			text += "!"
			continue
		}
		for _, r := range page.Records {
			text += string(r.Key.Key) + " "
		}
		if page.Last {
			text += fmt.Sprint(page.Section, "|")
		}
	}
	return text, last
}

func TestScanYieldsAllPagesInOrder(t *testing.T) {
	var failed sync.Map
	thirdIsAsked := make(chan struct{})
	c := scripted(t, func(_ context.Context, request any) (any, error) {
		r, ok := request.(*ringdv1.ScanRequest)
		if !ok {
			return nil, nil
		}
		name := fmt.Sprint(r.BucketType, r.Partition, len(r.Cursor.GetAfter()))
		if _, hasFailed := failed.LoadOrStore(name, true); !hasFailed && r.Partition == 1 {
			return nil, errAway
		} else if !hasFailed && name == "b0 1" {
			close(thirdIsAsked)
		} else if name == "a0 0" { // A later section overtakes the first.
			<-thirdIsAsked
		}
		return paged(r), nil
	})
	got, err := scanned(t.Context(), c, "x")
	if want := "a0x.0 a0x.2 {a 0}|a1x.0 a1x.2 {a 1}|b0x.0 b0x.2 {b 0}|b1x.0 b1x.2 {b 1}|"; got != want || err != nil {
		t.Errorf("got %s, %v\nwant %s", got, err, want)
	}
}

func TestScanEndsAtTheFirstPageThatFails(t *testing.T) {
	for failure, want := range map[error]error{errInvalid: client.ErrInvalid, errAway: client.ErrUnavailable} {
		c := scripted(t, func(_ context.Context, request any) (any, error) {
			if r, ok := request.(*ringdv1.ScanRequest); !ok {
				return nil, nil
			} else if r.Partition == 1 && len(r.Cursor.GetAfter()) == 2 {
				return nil, failure
			} else {
				return paged(r), nil
			}
		})
		c.RetryPolicy.RetryFor = 0
		got, err := scanned(t.Context(), c, "")
		if got != "a0.0 a0.2 {a 0}|a1.0 !" || !errors.Is(err, want) || !strings.Contains(err.Error(), "partition 1 of bucket type a") {
			t.Errorf("got %s, %v", got, err)
		}
	}
}

func TestAnInterruptedScanSaysSo(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	c := scripted(t, func(call context.Context, request any) (any, error) {
		if _, ok := request.(*ringdv1.ScanRequest); ok {
			interrupt()
			<-call.Done()
			return nil, call.Err()
		}
		return nil, nil
	})
	if got, err := scanned(ctx, c, ""); got != "!" || err == nil {
		t.Errorf("got %s, %v", got, err)
	}
}

// storing returns a cluster that answers the requests of Store, one after the other. An answer has a letter for each
// record: Written, Equal, Kept, eXpired, Away or Invalid. The answer "!" fails the whole request.
func storing(t *testing.T, answers ...string) (BulkClient, func() []*ringdv1.RestoreRequest) {
	results := map[rune]*ringdv1.RestoreResponse_Result{
		'W': {Outcome: ringdv1.RestoreResponse_WRITTEN}, 'E': {Outcome: ringdv1.RestoreResponse_EQUAL},
		'K': {Outcome: ringdv1.RestoreResponse_KEPT}, 'X': {Outcome: ringdv1.RestoreResponse_EXPIRED},
		'D': {Outcome: ringdv1.RestoreResponse_DELETED},
		'A': {Error: &ringdv1.ErrorDetail{Code: int32(codes.Unavailable)}}, 'I': {Error: fakecluster.Refuse(codes.InvalidArgument, "invalid")},
	}
	asked := make(chan *ringdv1.RestoreRequest, len(answers))
	c := scripted(t, func(_ context.Context, request any) (any, error) {
		r, ok := request.(*ringdv1.RestoreRequest)
		if !ok {
			return nil, nil
		} else if len(asked) == len(answers) {
			return nil, fakecluster.Failure(codes.FailedPrecondition, "one request too many")
		}
		answer, out := answers[len(asked)], new(ringdv1.RestoreResponse)
		if asked <- r; answer == "!" {
			return nil, errAway
		}
		for _, letter := range answer {
			out.Results = append(out.Results, results[letter])
		}
		if r.Prune != nil {
			out.Pruned = 5
		}
		return out, nil
	})
	return c, func() (all []*ringdv1.RestoreRequest) {
		for len(asked) > 0 {
			all = append(all, <-asked)
		}
		return all
	}
}

func outcomes(s StoreResult) (text string) {
	for _, r := range s.Results {
		text += fmt.Sprint(map[bool]any{true: r.Outcome, false: "failed"}[r.Err == nil], " ")
	}
	return strings.TrimSpace(text)
}

func TestStoreRepeatsOnlyWhatMayStillSucceed(t *testing.T) {
	batch := Batch{Overwrite: true, Prune: &ringdv1.Prune{More: true}}
	for i, bucket := range []string{"a", "b", "a", "b"} {
		batch.Records = append(batch.Records, parse(fmt.Sprintf(`key{bucket_type:"t" bucket:%q key:"%d"}`, bucket, i)))
	}
	c, asked := storing(t, "!", "AAIA", "AAA", "WAA", "AK", "E")
	stored, err := c.Store(t.Context(), batch)
	if got := outcomes(stored); got != "WRITTEN EQUAL failed KEPT" || stored.Pruned != 5 || err != nil {
		t.Errorf("got %s, %d pruned, %v", got, stored.Pruned, err)
	}
	var got []string
	for _, r := range asked() {
		keys := ""
		for _, record := range r.Records {
			keys += string(record.Key.Key)
		}
		got = append(got, fmt.Sprint(keys, map[bool]string{true: " prune"}[r.Prune != nil]))
		isCovered := !slices.ContainsFunc(r.Records, func(record *ringdv1.Record) bool {
			return len(r.Bucket) > 0 && string(record.Key.Bucket) != string(r.Bucket)
		})
		if !r.Overwrite || r.BucketType != "t" || !isCovered {
			t.Errorf("the request is %v", r)
		}
	}
	// A request with only some of the records would prune the others.
	if want := []string{"0123 prune", "0123 prune", "013", "013", "13", "1"}; !slices.Equal(got, want) {
		t.Errorf("the requests are %q, want %q", got, want)
	}
}

func TestStoreGivesUpOnlyWhenNothingGetsThrough(t *testing.T) {
	batch := Batch{Records: slices.Repeat([]*ringdv1.Record{parse(`key{bucket:"mine"}`)}, 3)}
	c, asked := storing(t, "WAA", "WA", "W", "WAA", "AA")
	c.RetryPolicy.RetryFor = 0
	if stored, err := c.Store(t.Context(), batch); outcomes(stored) != "WRITTEN WRITTEN WRITTEN" || err != nil {
		t.Errorf("with one record in each attempt: %v, %v", stored, err)
	}
	if _, err := c.Store(t.Context(), batch); !errors.Is(err, client.ErrUnavailable) {
		t.Errorf("with two records that never get through: %v", err)
	}
	for _, r := range asked() {
		if string(r.Bucket) != "mine" || r.Overwrite { // A user with a grant for this bucket alone has to name it.
			t.Errorf("the request is %v", r)
		}
	}
}

func TestStoreSendsAHugeKeyInPieces(t *testing.T) {
	huge := parse(`key{bucket:"b"} siblings{value:"first"} siblings{value:"second"}`)
	huge.Siblings = append(huge.Siblings, &ringdv1.Sibling{Value: make([]byte, wholeBytesMax)})
	hashes := make(map[string]bool)
	for answers, want := range map[string]string{"E A W X": "WRITTEN", "X E X": "EQUAL", "K": "KEPT", "W I": "failed"} {
		huge.Siblings[1].ContentType = answers
		c, asked := storing(t, strings.Fields(answers)...)
		if stored, err := c.Store(t.Context(), Batch{Records: []*ringdv1.Record{huge}, Overwrite: true}); outcomes(stored) != want || err != nil {
			t.Errorf("%s: got %s, %v", answers, outcomes(stored), err)
		}
		pieces := slices.CompactFunc(asked(), func(a, b *ringdv1.RestoreRequest) bool { return proto.Equal(a, b) })
		for i, r := range pieces {
			want := &ringdv1.Record{Key: huge.Key, Siblings: huge.Siblings[i : i+1], PieceOf: pieces[0].Records[0].PieceOf}
			if hashes[string(want.PieceOf)] = true; !r.Overwrite || !proto.Equal(r.Records[0], want) {
				t.Errorf("%s: piece %d is wrong", answers, i)
			}
		}
	}
	if len(hashes) != 4 {
		t.Errorf("four records have %d hashes", len(hashes))
	}
}

func TestStoreSendsManyEarlierValuesInPieces(t *testing.T) {
	huge := parse(`key{bucket:"b"} deleted:true earlier:"first" earlier:"second"`)
	huge.Earlier = append(huge.Earlier, make([]byte, wholeBytesMax))
	c, asked := storing(t, "E", "D", "E")
	if stored, err := c.Store(t.Context(), Batch{Records: []*ringdv1.Record{huge}, Overwrite: true}); outcomes(stored) != "DELETED" || err != nil {
		t.Errorf("got %s, %v", outcomes(stored), err)
	}
	for i, r := range asked() {
		if !proto.Equal(r.Records[0], &ringdv1.Record{Key: huge.Key, Deleted: true, Earlier: huge.Earlier[i : i+1]}) {
			t.Errorf("piece %d is wrong", i)
		}
	}
}

// A member restores only 1,000 records of a request if their keys exist, and postpones the others.
func TestPostponedRecordsAreSentAgainOnlyOnce(t *testing.T) {
	const n = 8000
	var sent atomic.Int64
	c := scripted(t, func(_ context.Context, request any) (any, error) {
		r, ok := request.(*ringdv1.RestoreRequest)
		if !ok {
			return nil, nil
		}
		sent.Add(int64(len(r.Records)))
		out := new(ringdv1.RestoreResponse)
		for i := range r.Records {
			result := &ringdv1.RestoreResponse_Result{Outcome: ringdv1.RestoreResponse_EQUAL}
			if i >= 1000 {
				result = &ringdv1.RestoreResponse_Result{Error: &ringdv1.ErrorDetail{Code: int32(codes.Unavailable)}}
			}
			out.Results = append(out.Results, result)
		}
		return out, nil
	})
	record := parse(`key{bucket_type:"t" bucket:"b" key:"k"} siblings{}`)
	stored, err := c.Store(t.Context(), Batch{Records: slices.Repeat([]*ringdv1.Record{record}, n)})
	isUnfinished := func(r client.RestoreResult) bool { return r.Outcome != ringdv1.RestoreResponse_EQUAL || r.Err != nil }
	if err != nil || slices.ContainsFunc(stored.Results, isUnfinished) || sent.Load() > 2*n {
		t.Errorf("%d records were sent: %v", sent.Load(), err)
	}
}
