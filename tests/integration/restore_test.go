package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

func TestRestore(t *testing.T) {
	t.Parallel()
	s := startStore(t)
	t.Run("outcomes", s.testOutcomes)
	t.Run("each step fails", s.testFailingSteps)
	t.Run("after each deletion", s.testRestoreAfterEachDeletion)
	t.Run("a client writes meanwhile", s.testConcurrentWrites)
	t.Run("a client changes a restored key", s.testChangedAfterRestore)
	t.Run("pieces", s.testPieces)
	t.Run("holds of timers", s.testHolds)
	t.Run("sketches", s.testSketches)
	t.Run("default lifetimes", s.testDefaultLifetimes)
	t.Run("a request of many records", s.testManyRecords)
	t.Run("too many records to restore one by one", s.testPostponedRecords)
	t.Run("invalid records", s.testInvalidRecords)
	t.Run("invalid requests", s.testInvalidRequests)
	t.Run("prune", s.testPrune)
	t.Run("prune of several objects", s.testPruneSeveral)
	t.Run("prune fails at each step", s.testPruneFails)
	t.Run("prune needs order", s.testPruneNeedsOrder)
}

// A restoreCase restores a record into a key that clients have written. Without and with overwrite, it has the outcome
// and then the records of the key.
type restoreCase struct{ bucketType, written, record, plain, overwrite string }

var restoreCases = []restoreCase{
	{"default", "", "a/t#m@soon", "WRITTEN a/t#m@soon", "WRITTEN a/t#m@soon"},
	{"default", "", "c/t,a#m,b@soon", "WRITTEN c/t,a#m,b@soon", "WRITTEN c/t,a#m,b@soon"},
	{"default", "a -", "a,b", "WRITTEN a,b", "WRITTEN a,b"},
	{"default", "b@past", "a", "WRITTEN a", "WRITTEN a"},
	{"default", "a,b", "a,b", "EQUAL a,b", "EQUAL a,b"},
	{"default", "b", "a", "KEPT b", "WRITTEN a"},
	{"default", "a@soon", "a@late", "KEPT a@soon", "WRITTEN a@late"},
	{"default", "a/t", "a/u", "KEPT a/t", "WRITTEN a/u"},
	{"default", "a#m", "a#n", "KEPT a#m", "WRITTEN a#n"},
	{"default", "a", "a,b", "KEPT a", "WRITTEN a,b"},
	{"default", "a,b", "a", "KEPT a,b", "WRITTEN a"},
	{"default", "c,d", "a,b", "KEPT c,d", "WRITTEN a,b"},
	{"default", "b", "a@past", "EXPIRED b", "EXPIRED b"},
	{"default", "", "a@past,b", "WRITTEN b", "WRITTEN b"},
	{"default", "a,b", "-", "KEPT a,b", "DELETED"},
	{"default", "", "-", "EQUAL", "EQUAL"},

	{"lww", "", "b,a", "WRITTEN a", "WRITTEN a"},
	{"lww", "", "a,b@past", "WRITTEN a", "WRITTEN a"},
	{"lww", "a -", "b", "WRITTEN b", "WRITTEN b"},
	{"lww", "a,b", "b", "EQUAL b", "EQUAL b"},
	{"lww", "a,c", "a", "KEPT c", "WRITTEN a"},
	{"lww", "a", "-", "KEPT a", "DELETED"},

	{"strict", "", "b,a/t#m@soon", "WRITTEN a/t#m@soon", "WRITTEN a/t#m@soon"},
	{"strict", "a -", "a", "WRITTEN a", "WRITTEN a"},
	{"strict", "a", "a", "EQUAL a", "EQUAL a"},
	{"strict", "b", "a", "KEPT b", "WRITTEN a"},
	{"strict", "b", "a@past", "EXPIRED b", "EXPIRED b"},
	{"strict", "a", "-", "KEPT a", "DELETED"},
	{"strict", "", "-", "EQUAL", "EQUAL"},

	{"counter", "", "7", "WRITTEN 7", "WRITTEN 7"},
	{"counter", "", "0", "WRITTEN 0", "WRITTEN 0"},
	{"counter", "", "18446744073709551616", "WRITTEN 18446744073709551616", "WRITTEN 18446744073709551616"},
	{"counter", "100 -", "7@soon", "WRITTEN 7@soon", "WRITTEN 7@soon"},
	{"counter", "100 - 5", "100", "KEPT 5", "WRITTEN 100"},
	{"counter", "3 once:4", "7", "EQUAL 7", "EQUAL 7"},
	{"counter", "3 once:4 once:5", "2", "KEPT 12", "WRITTEN 2"},
	{"counter", "once:4", "7", "KEPT 4", "WRITTEN 7"},
	{"counter", "once:4 -", "7", "WRITTEN 7", "WRITTEN 7"},
	{"counter", "3 once:4", "-", "KEPT 7", "DELETED"},
	{"counter", "3", "7@past", "EXPIRED 3", "EXPIRED 3"},
	{"counter", "", "-", "EQUAL", "EQUAL"},

	{"set", "y", "x", "WRITTEN x y", "WRITTEN x y"},
	{"set", "x -x", "x@soon", "WRITTEN x@soon", "WRITTEN x@soon"},
	{"set", "x", "x", "EQUAL x", "EQUAL x"},
	{"set", "x@soon", "x@late", "KEPT x@soon", "WRITTEN x@late"},
	{"set", "x@soon", "x", "KEPT x@soon", "WRITTEN x"},
	{"set", "x@late", "x@soon", "EQUAL x@late", "WRITTEN x@soon"},
	{"set", "", "x@past", "EXPIRED", "EXPIRED"},
	{"set", "x y", "-x", "KEPT x y", "DELETED y"},
	{"set", "y", "-x", "EQUAL y", "EQUAL y"},
	{"growset", "y", "x", "WRITTEN x y", "WRITTEN x y"},

	{"register", "", "a", "WRITTEN a", "WRITTEN a"},
	{"register", "a -", "b", "WRITTEN b", "WRITTEN b"},
	{"register", "a", "a", "EQUAL a", "EQUAL a"},
	{"register", "b", "a", "KEPT b", "WRITTEN a"},
	{"register", "b", "-", "KEPT b", "DELETED"},
	{"flag", "", "on", "WRITTEN on", "WRITTEN on"},
	{"flag", "on", "off", "KEPT on", "WRITTEN off"},
	{"flag", "on", "on", "EQUAL on", "EQUAL on"},

	{"map", "register:f=a", "counter:f=3", "WRITTEN counter:f=3 register:f=a", "WRITTEN counter:f=3 register:f=a"},
	{"map", "counter:f=5 counter:g=1", "counter:f=3", "KEPT counter:f=5 counter:g=1", "WRITTEN counter:f=3 counter:g=1"},
	{"map", "counter:f=5 counter:g=1", "-counter:f=", "KEPT counter:f=5 counter:g=1", "DELETED counter:g=1"},
	{"map", "map:m=register:f=b", "map:m=register:f=a", "KEPT map:m=register:f=b", "WRITTEN map:m=register:f=a"},
	{"map", "set:f=x set:g=x", "-set:f=x", "KEPT set:f=x set:g=x", "DELETED set:g=x"},
	{"map", "set:g=x", "set:f=x", "WRITTEN set:f=x set:g=x", "WRITTEN set:f=x set:g=x"},
}

// eachCase calls test for each case, without and with overwrite.
func eachCase(test func(c restoreCase, name string, overwrite bool, outcome, after string)) {
	for _, c := range restoreCases {
		for overwrite, want := range map[bool]string{false: c.plain, true: c.overwrite} {
			outcome, after, _ := strings.Cut(want, " ")
			test(c, fmt.Sprintf("%s: %q into %q, overwrite %t", c.bucketType, c.record, c.written, overwrite), overwrite, outcome, after)
		}
	}
}

func isWrite(call any) bool {
	_, ok := call.(replica.Write)
	return ok
}

// again is the outcome of a second restore, by that of the first.
var again = map[string]string{"WRITTEN": "EQUAL", "DELETED": "EQUAL", "EQUAL": "EQUAL", "KEPT": "KEPT", "EXPIRED": "EXPIRED"}

func (s *store) testOutcomes(t *testing.T) {
	eachCase(func(c restoreCase, name string, overwrite bool, outcome, after string) {
		o := s.object(t, c.bucketType).write(c.written)
		for _, want := range []string{outcome, again[outcome]} {
			b := s.backend()
			b.pageMax = 1
			if got := b.restore(t, o.record(c.record), overwrite); got != want {
				t.Errorf("%s: got %s, want %s", name, got, want)
			}
			o.has(name, after)
			b.wantMajorities(t)
			if slices.ContainsFunc(b.calls, isWrite) != (want == "WRITTEN" || want == "DELETED") {
				t.Errorf("%s: the outcome %s comes with the calls %+v", name, want, b.calls)
			}
			// Otherwise a value that only one owner has would count as restored.
			if want != "EXPIRED" && b.calls[0].(replica.Get).Options.RepairBlocking != replica.On {
				t.Errorf("%s: the read does not wait for its repair", name)
			}
		}
	})
}

// A record whose restore fails at any read or write is not reported as restored, and the next attempt completes it.
func (s *store) testFailingSteps(t *testing.T) {
	eachCase(func(c restoreCase, name string, overwrite bool, outcome, after string) {
		if !overwrite && c.plain == c.overwrite && c.bucketType != "default" || outcome == "EXPIRED" {
			return
		}
		for b, failAt, failsLate := s.backend(), 1, false; ; b = s.backend() {
			o, when := s.object(t, c.bucketType).write(c.written), fmt.Sprintf("%s, call %d fails, late: %t", name, failAt, failsLate)
			b.failAt, b.failsLate = failAt, failsLate
			got := b.restore(t, o.record(c.record), overwrite)
			if !b.hasFailed() {
				return
			}
			if got != "Unavailable" {
				t.Errorf("%s: got %s", when, got)
			}
			if got := s.backend().restore(t, o.record(c.record), overwrite); got != outcome && got != again[outcome] {
				t.Errorf("%s: the next attempt has the outcome %s", when, got)
			}
			o.has(when, after)
			if failsLate = !failsLate && isWrite(b.calls[failAt-1]); !failsLate {
				failAt++
			}
		}
	})
}

// The cluster must not take a restore for a retry of the one before the deletion.
func (s *store) testRestoreAfterEachDeletion(t *testing.T) {
	for bucketType, record := range map[string]string{"default": "a,b", "lww": "a", "strict": "a", "counter": "7", "set": "x", "register": "a"} {
		o, b := s.object(t, bucketType), s.backend()
		for round := range 3 {
			if got := b.restore(t, o.record(record), false); got != "WRITTEN" {
				t.Errorf("%s, round %d: %s", bucketType, round, got)
			}
			o.has(fmt.Sprint(bucketType, ", round ", round), record)
			o.write("-")
		}
		// An owner that has missed a deletion still knows the ids from before it.
		isUsed := make(map[causal.RequestID]bool)
		for _, call := range slices.DeleteFunc(b.calls, func(call any) bool { return !isWrite(call) }) {
			id := call.(replica.Write).Request
			if isUsed[id] {
				t.Errorf("%s: two writes have the request id %x", bucketType, id)
			}
			isUsed[id] = true
		}
	}
}

// A client writes between the read and the write of a restore. Its write was acknowledged, so it must not get lost.
func (s *store) testConcurrentWrites(t *testing.T) {
	for _, c := range []struct {
		bucketType, written, record string
		overwrite                   bool
		meanwhile, outcome, after   string
	}{
		{"default", "", "a", false, "c", "WRITTEN", "c,a"},
		{"default", "b", "a", true, "c", "WRITTEN", "c,a"},
		{"default", "b", "-", true, "c", "DELETED", "c"},
		{"lww", "", "a", false, "c", "Unavailable", "c"},
		{"strict", "", "a", false, "c", "Unavailable", "c"},
		{"strict", "b", "a", true, "c", "Unavailable", "c"},
		{"strict", "b", "-", true, "c", "Unavailable", "c"},
		{"register", "", "a", false, "c", "Unavailable", "c"},
		{"flag", "", "on", false, "off", "Unavailable", "off"},
		{"counter", "", "7", false, "2", "WRITTEN", "9"},
		{"counter", "3", "7", true, "2", "WRITTEN", "9"},
		{"set", "x", "-x", true, "x", "DELETED", "x"},
		{"set", "", "x@soon", false, "x@late", "Unavailable", "x@late"},
		{"set", "", "x@late", false, "x@soon", "Unavailable", "x@soon"},
		{"set", "", "x@soon", false, "x", "Unavailable", "x"},
		{"set", "", "x", false, "x@soon", "WRITTEN", "x"},
	} {
		o, b := s.object(t, c.bucketType).write(c.written), s.backend()
		b.beforeWrite = func() { o.write(c.meanwhile) }
		if got := b.restore(t, o.record(c.record), c.overwrite); got != c.outcome {
			t.Errorf("%+v: got %s", c, got)
		}
		o.has(fmt.Sprintf("%+v", c), c.after)
	}

	for bucketType, record := range map[string]string{"default": "a,b", "counter": "7"} {
		o, b := s.object(t, bucketType), s.backend()
		b.beforeWrite = func() { s.backend().restore(t, o.record(record), false) }
		b.restore(t, o.record(record), false)
		o.has("after two restores at once", record)
	}
}

// Only the values of an interrupted restore of the same record are completed.
func (s *store) testChangedAfterRestore(t *testing.T) {
	for _, c := range []struct{ written, next, want string }{
		{"c", "a,b", "a,c"},
		{"", "a,c", "a"},
		{"", "a,b/t", "a"},
		{"", "a,b#m", "a"},
		{"", "a,b@soon", "a"},
	} {
		o, b := s.object(t, "default"), s.backend()
		b.failAt = 3 // the write of the second sibling
		b.restore(t, o.record("a,b"), false)
		if got := s.backend().restore(t, o.write(c.written).record(c.next), false); got != "KEPT" {
			t.Errorf("%+v: got %s", c, got)
		}
		o.has(fmt.Sprint(c), c.want)
	}

	// The restore goes on although its first sibling has expired meanwhile.
	o, b := s.object(t, "default"), s.backend()
	b.failAt = 4
	b.restore(t, o.record("a@soon,b,c"), false)
	b.now = "soon"
	if got := b.restore(t, o.record("a@soon,b,c"), false); got != "WRITTEN" {
		t.Errorf("after the first sibling has expired: %s", got)
	}
	wantRecords(t, "after the first sibling has expired", b.scanAll(t, "default", o.bucket), o.records("b,c"))
}

func (s *store) testPieces(t *testing.T) {
	for _, c := range []struct {
		bucketType, written string
		overwrite           bool
		outcomes, after     string
	}{
		{"default", "", false, "WRITTEN WRITTEN EQUAL EQUAL", "a,b"},
		{"default", "a", false, "KEPT KEPT KEPT KEPT", "a"},
		{"default", "a", true, "WRITTEN WRITTEN EQUAL EQUAL", "a,b"},
		{"default", "c,d", true, "WRITTEN WRITTEN EQUAL EQUAL", "a,b"},
		{"strict", "", false, "WRITTEN WRITTEN WRITTEN WRITTEN", "b"},
	} {
		o := s.object(t, c.bucketType).write(c.written)
		var got []string
		for _, piece := range o.records("a b a b") {
			piece.PieceOf = []byte("hash")
			got = append(got, s.backend().restore(t, piece, c.overwrite))
		}
		if strings.Join(got, " ") != c.outcomes {
			t.Errorf("%+v: got %s", c, got)
		}
		o.has(fmt.Sprint(c), c.after)
		other := o.record("e")
		if other.PieceOf = []byte("another hash"); s.backend().restore(t, other, false) != "KEPT" {
			t.Errorf("%+v: the piece of another record was added", c)
		}
	}
}

func (s *store) testSketches(t *testing.T) {
	// sketchOf returns the record of a HyperLogLog with some elements, for the key o.
	sketchOf := func(o object, elements, expiry string) *ringdv1.Record {
		r := s.object(t, "hll").write(elements).scanned()[0]
		r.Key, r.ExpiryUnixMs = o.message(), new(expiries[expiry])
		return r
	}
	for _, c := range []struct {
		present         string
		overwrite       bool
		outcome         string
		after, expiring string
	}{
		{"", false, "WRITTEN", "a b", "late"},
		{"a b", false, "EQUAL", "a b", "soon"},
		{"a b c", false, "EQUAL", "a b c", "soon"},
		{"b c", false, "WRITTEN", "a b c", "soon"},
		{"a b c", true, "WRITTEN", "a b", "late"},
		{"c d", true, "WRITTEN", "a b", "late"},
	} {
		o := s.object(t, "hll")
		if c.present != "" {
			s.backend().restore(t, sketchOf(o, c.present, "soon"), false)
		}
		for _, want := range []string{c.outcome, "EQUAL"} {
			if got := s.backend().restore(t, sketchOf(o, "a b", "late"), c.overwrite); got != want {
				t.Errorf("%+v: got %s, want %s", c, got, want)
			}
		}
		if got := o.scanned()[0]; int(got.Entry.GetCardinality()) != len(strings.Fields(c.after)) || got.GetExpiryUnixMs() != expiries[c.expiring] {
			t.Errorf("%+v: got %v, expiring at %d", c, got.Entry, got.GetExpiryUnixMs())
		}
	}
	o := s.object(t, "hll").write("a")
	deletion := &ringdv1.Record{Key: o.message(), Entry: new(ringdv1.Entry), Deleted: true}
	if kept, deleted := s.backend().restore(t, deletion, false), s.backend().restore(t, deletion, true); kept != "KEPT" || deleted != "DELETED" {
		t.Errorf("a deletion has the outcomes %s and %s", kept, deleted)
	}
	o.has("after the deletion", "")
}

// A value that never expired does not get the lifetime of its bucket type. An entry that says nothing about it does.
func (s *store) testDefaultLifetimes(t *testing.T) {
	for _, bucketType := range []string{"ttl", "ttlset"} {
		o := s.object(t, bucketType)
		s.backend().restore(t, o.record("a"), false)
		o.has(bucketType, "a")
	}
	o := s.object(t, "ttlset")
	r := o.record("a")
	r.ExpiryUnixMs = nil
	s.backend().restore(t, r, false)
	if left := time.Until(time.UnixMilli(o.scanned()[0].GetExpiryUnixMs())); left < 30*time.Minute || left > 90*time.Minute {
		t.Errorf("the element expires in %v", left)
	}
}

// Each record has the result at its own index, and the same key in other buckets and bucket types stays apart.
func (s *store) testManyRecords(t *testing.T) {
	a, b, c, d := s.object(t, "set"), s.object(t, "set").write("x"), s.object(t, "set"), s.object(t, "set")
	twin := a
	twin.bucketType = "set2"
	twin.write("z")
	invalid := c.record("x")
	invalid.Entry.Value = &ringdv1.Entry_Counter{}
	out, err := s.backend().records.Restore(t.Context(), &ringdv1.RestoreRequest{
		BucketType: "set", Records: []*ringdv1.Record{a.record("x"), b.record("x"), invalid, d.record("x@past"), d.record("y")},
	})
	must(t, err)
	var got []string
	for _, r := range out.Results {
		got = append(got, resultOf(r))
	}
	if want := "WRITTEN EQUAL InvalidArgument EXPIRED WRITTEN"; strings.Join(got, " ") != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for o, want := range map[object]string{a: "x", b: "x", c: "", d: "y", twin: "z"} {
		o.has(o.bucket, want)
	}
}

func (s *store) testPostponedRecords(t *testing.T) {
	o := s.object(t, "default")
	records := append(slices.Repeat(o.records("a@past"), 1000), o.record("a,b"))
	out, err := s.backend().records.Restore(t.Context(), &ringdv1.RestoreRequest{BucketType: "default", Records: records})
	must(t, err)
	if got := resultOf(out.Results[999]) + " " + resultOf(out.Results[1000]); got != "EXPIRED Unavailable" {
		t.Errorf("got %s", got)
	}
	o.has("the postponed key", "")
}

func (s *store) testInvalidRecords(t *testing.T) {
	limits := s.State().Settings
	siblings := func(n int) string {
		values := make([]string, n)
		for i := range values {
			values[i] = fmt.Sprint(i)
		}
		return strings.Join(values, ",")
	}
	for i, c := range []struct{ bucketType, notation, record string }{
		{"default", "default", ","},
		{"default", "default", "-a"},
		{"default", "default", siblings(limits.SiblingsMax + 1)},
		{"default", "default", "a," + strings.Repeat("v", limits.ValueBytesMax+1)},
		{"default", "default", "a,b#" + strings.Repeat("m", limits.MetadataBytesMax+1)},
		{"default", "set", "x"},
		{"set", "default", "a"},
		{"set", "counter", "1"},
		{"set", "set", strings.Repeat("x", limits.KeyBytesMax+1)},
		{"counter", "set", "x"},
		{"counter", "counter", "1x"},
		{"counter", "counter", strings.Repeat("9", 30)},
		{"counter", "counter", strings.Repeat("0", 12) + "18446744073709551616" + "0"},
		{"register", "flag", "on"},
		{"register", "register", strings.Repeat("v", limits.ValueBytesMax+1)},
		{"flag", "register", "a"},
		{"flag", "counter", "18446744073709551616"},
		{"hll", "register", "a"},
	} {
		o := s.object(t, c.notation)
		r := o.record(c.record)
		o.bucketType, r.Key.BucketType = c.bucketType, c.bucketType
		if got := s.backend().restore(t, r, true); got != "InvalidArgument" {
			t.Errorf("case %d: got %s", i, got)
		}
		o.has(fmt.Sprint("case ", i), "")
	}
	damaged := s.object(t, "hll").write("a").scanned()[0]
	if damaged.Sketch = []byte("damaged"); s.backend().restore(t, damaged, true) != "InvalidArgument" {
		t.Error("a damaged sketch was accepted")
	}
	for bucketType, atLimit := range map[string]string{"default": siblings(limits.SiblingsMax), "set": strings.Repeat("x", limits.KeyBytesMax)} {
		if got := s.backend().restore(t, s.object(t, bucketType).record(atLimit), false); got != "WRITTEN" {
			t.Errorf("%s, at the limit: %s", bucketType, got)
		}
	}
}

// The caller's grant was checked for the range that the request names, so no record may lie outside of it.
func (s *store) testInvalidRequests(t *testing.T) {
	o, otherBucket := s.object(t, "default"), s.object(t, "default")
	otherType := o
	otherType.bucketType = "lww"
	expired := slices.Repeat(o.records("a@past"), 8000)
	valid := &ringdv1.RestoreRequest{BucketType: "default", Bucket: []byte(o.bucket), Records: expired}
	_, err := s.backend().records.Restore(t.Context(), valid)
	must(t, err)
	for name, records := range map[string][]*ringdv1.Record{
		"another bucket": {o.record("a"), otherBucket.record("a")},
		"another type":   {o.record("a"), otherType.record("a")},
		"too many":       append(o.records("a"), expired...),
	} {
		r, b := proto.CloneOf(valid), s.backend()
		r.Records = records
		_, err := b.records.Restore(t.Context(), r)
		if wantCode(t, name, err, codes.InvalidArgument); len(b.calls) > 0 {
			t.Errorf("%s: the calls %v were made", name, b.calls)
		}
	}
}
