package grpc

import (
	"fmt"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// written returns the parts that the last request wrote, in order.
func (f *fixture) written() []replica.Write {
	var out []replica.Write
	for _, call := range f.calls {
		if w, ok := call.(replica.Write); ok {
			out = append(append(out, w), w.Also...)
		}
	}
	return out
}

// counterParts returns the parts of a counter at 1111: a plain sum, a folded sum and two records.
func counterParts() []quorum.Part {
	record := func(n int64) quorum.Part {
		return partOf(crdt.Record(causal.NewRequestID(time.UnixMilli(n), [10]byte{})), crdt.AppendDelta(nil, n))
	}
	return []quorum.Part{
		partOf(crdt.Part{}, crdt.Sum{}.Add(causal.Dot{Actor: 1, Counter: 1}, 1).Append(nil)),
		partOf(crdt.Folded(), crdt.FoldedUp{UpTo: time.UnixMilli(5), Sum: 10}.Append(nil)),
		record(100), record(1000),
	}
}

// Clearing a field removes each of its parts once, in the state that a quorum showed, and no other part.
func TestClearRemovesWhatItRead(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		var want []any
		ask := replica.Parts{Key: partKey("map", crdt.Part{Fields: setPath}), Limit: clearAtOnce}
		for _, name := range []string{"a", "b", "c"} {
			p := elementPart(name, setPath...)
			stored := partOf(p, nil)
			f.parts = append(f.parts, stored)
			want = append(want, partsCall{ask, replica.Options{R: replica.Quorum, Timeout: writeOptions.Timeout}}, replica.Write{
				Key: partKey("map", p), Delete: true, Context: causal.Context{Seen: stored.Object.Context}, Request: requestID, Options: writeOptions,
			})
			ask.After = stored.Name
		}
		f.parts = append(f.parts, partOf(elementPart("a", crdt.Field{Kind: crdt.Set, Name: "t"}), nil))
		f.pageMax, f.latency = 1, time.Second
		fields := writeFields + "changes{clear:true" + setField + "}"
		wantMessage(t, f.ask(requestFor("update", "map", fields)), "update{}")
		f.wantCalls(want...)

		got := f.ask(requestFor("update", "map", fields+fmt.Sprintf("cursor:%q", f.parts[0].Name)))
		wantMessage(t, got, fmt.Sprintf("update{cursor:%q}", f.parts[1].Name))
		f.wantCalls(want[2:4]...)

		// Once the first page is removed, every error must say that the request had an effect.
		for f.failAt = 1; f.failAt <= len(want); f.failAt++ {
			got := f.ask(requestFor("update", "map", fields))
			if e := got.GetError(); f.failAt <= 2 {
				wantMessage(t, got, injectedAnswer)
			} else if !e.GetMaybeApplied() || codes.Code(e.Code) != codes.DeadlineExceeded {
				t.Errorf("call %d failed, and the answer is %v", f.failAt, got)
			}
		}
	})
}

// An empty page does not make clear forget that it has removed something before.
func TestClearFailsAfterEmptyPage(t *testing.T) {
	m := &pages{kind: crdt.Set, pages: []quorum.Parts{{Parts: []quorum.Part{element("a")}}, {}}}
	r := message[ringdv1.PipelineRequest](requestFor("update", "t", "changes{clear:true}"))
	_, err := dataTypesOf(newKV(m, admitAll{})).Update(t.Context(), r.GetUpdate())
	equal(t, "maybe applied", detailOf(err).GetMaybeApplied(), true)
}

// One request clears a whole counter, even a slow one. The folded sum is removed last.
func TestClearCounter(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.parts, f.pageMax, f.latency = counterParts(), 1, 700*time.Millisecond
		wantMessage(t, f.ask(requestFor("update", "counter", writeFields+`changes{clear:true} cursor:""`)), "update{}")
		var names []string
		for _, w := range f.written() {
			names = append(names, w.Key.Key)
		}
		equal(t, "removed parts", names, []string{f.parts[0].Name, f.parts[2].Name, f.parts[3].Name, f.parts[1].Name})
		equal(t, "change of the plain sum", f.written()[0].Change, crdt.Increment)
		equal(t, "removed sum", f.written()[0].Value, f.parts[0].Object.Siblings[0].Value)
	})
}

// Records that are folded between the pages of a clear are removed with the sum.
func TestClearCounterThatIsFoldedMeanwhile(t *testing.T) {
	parts := counterParts()
	m := &pages{kind: crdt.Counter, pages: []quorum.Parts{{Through: parts[0].Name}, {Done: true}, {Parts: parts[1:2], Done: true}}}
	r := message[ringdv1.PipelineRequest](requestFor("update", "t", "changes{clear:true}"))
	_, err := dataTypesOf(newKV(m, admitAll{})).Update(t.Context(), r.GetUpdate())
	equal(t, "error", err, nil)
	equal(t, "writes", m.writes, 1)
}
