package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// pruning returns the request that restores records of o, and prunes the others after an entry, which may be empty.
func (o object) pruning(after, records string, more bool) *ringdv1.RestoreRequest {
	r := &ringdv1.RestoreRequest{BucketType: o.bucketType, Overwrite: true, Records: o.records(records), Prune: &ringdv1.Prune{More: more}}
	if after != "" {
		r.Prune.After = o.record("-" + after).Entry
	}
	return r
}

func (s *store) testPrune(t *testing.T) {
	for _, c := range []struct {
		bucketType, written, after, records string
		more                                bool
		want                                string
		pruned                              uint64
	}{
		{"set", "a b c d e f", "", "b d", false, "b d", 4},
		{"set", "a b c d e f", "", "b d", true, "b d e f", 2},
		{"set", "a b c d e f", "b", "d", false, "a b d", 3},
		{"set", "a b c d e f", "b", "d", true, "a b d e f", 1},
		{"set", "a c e", "b", "d", true, "a d e", 1},
		{"set", "a b c d e f -a -b -c -d", "", "e", false, "e", 1},
		{"set", "a b c d e f -a -b -c", "", "e", true, "e f", 1},
		{"set", "a b c", "", "-b", false, "", 2},
		{"growset", "a b c", "", "b", false, "b", 2},
		{"map", "counter:f=1 counter:g=2 set:f=x set:f=y register:f=a", "", "counter:g=2 set:f=y", false, "counter:g=2 set:f=y", 3},
		{"map", "counter:f=1 counter:g=2 set:f=x set:f=y register:f=a", "counter:f=", "set:f=y", true, "counter:f=1 set:f=y register:f=a", 2},
		{"counter", "3 once:4", "", "7", false, "7", 0},
		{"default", "a", "", "b", false, "b", 0},
	} {
		for _, pageMax := range []int{1, 2, 3, 0} {
			o, b, when := s.object(t, c.bucketType).write(c.written), s.backend(), fmt.Sprintf("%+v, pages of %d", c, pageMax)
			b.pageMax = pageMax
			out, err := b.records.Restore(t.Context(), o.pruning(c.after, c.records, c.more))
			if must(t, err); out.Pruned != c.pruned {
				t.Errorf("%s: %d were pruned", when, out.Pruned)
			}
			o.has(when, c.want)
			b.wantMajorities(t)
		}
	}

	for _, n := range []int{99, 100, 101, 200} { // around the number of entries that one write removes
		o, elements := s.object(t, "set"), make([]string, n)
		for i := range elements {
			elements[i] = fmt.Sprint(i)
		}
		must(t, s.Client().BucketType("set").Bucket(o.bucket).Set(o.key).Add(t.Context(), elements))
		out, err := s.backend().records.Restore(t.Context(), o.pruning("", "x", false))
		if must(t, err); int(out.Pruned) != n {
			t.Errorf("%d of %d were pruned", out.Pruned, n)
		}
		o.has(fmt.Sprint(n, " elements"), "x")
	}

	o, b := s.object(t, "set").write("a b"), s.backend()
	b.beforeWrite = func() { o.write("a") }
	_, err := b.records.Restore(t.Context(), o.pruning("", "b", false))
	must(t, err)
	o.has("after a client has added the element again", "a b")
}

// Prune.After concerns only the first object of a request, and Prune.More only the last. All have the same key.
func (s *store) testPruneSeveral(t *testing.T) {
	const all = "a b c d e"
	first, middle, last := s.object(t, "set").write(all), s.object(t, "set").write(all), s.object(t, "set").write(all)
	otherType := first
	otherType.bucketType = "set2"
	want := map[object]string{first: "a b c", middle: "c", last: "c d e", otherType.write(all): all, first.named("k2").write(all): all}
	r := first.pruning("b", "c", true)
	r.Records = slices.Concat(r.Records, middle.records("c"), last.records("c"))
	out, err := s.backend().records.Restore(t.Context(), r)
	if must(t, err); out.Pruned != 8 {
		t.Errorf("%d were pruned", out.Pruned)
	}
	for o, elements := range want {
		o.has(fmt.Sprint(o.bucketType, o.bucket, o.key), elements)
	}
}

// If a step of either object fails, the response says so. The client would not prune again otherwise.
func (s *store) testPruneFails(t *testing.T) {
	for failAt := 1; ; failAt++ {
		one, other, b := s.object(t, "set").write("a b c"), s.object(t, "set").write("a b c"), s.backend()
		b.pageMax, b.failAt = 2, failAt
		r := one.pruning("", "b", false)
		r.Records = append(r.Records, other.record("b"))
		out, err := b.records.Restore(t.Context(), r)
		if !b.hasFailed() {
			return
		}
		if err != nil {
			wantCode(t, fmt.Sprint("call ", failAt), err, codes.Unavailable)
			_, err = b.records.Restore(t.Context(), r)
			must(t, err)
		} else if !strings.Contains(out.String(), "injected") {
			t.Errorf("call %d fails, and the response is %v", failAt, out)
		}
		one.has(fmt.Sprint("call ", failAt), "b")
		other.has(fmt.Sprint("call ", failAt), "b")
	}
}

func (s *store) testPruneNeedsOrder(t *testing.T) {
	o := s.object(t, "set").write("a b c d")
	for _, r := range []*ringdv1.RestoreRequest{o.pruning("", "c b", false), o.pruning("", "b b", false), o.pruning("b", "b", false), o.pruning("c", "b", false)} {
		_, err := s.backend().records.Restore(t.Context(), r)
		wantCode(t, r.String(), err, codes.InvalidArgument)
	}
	o.has("after the refusals", "a b c d")
}
