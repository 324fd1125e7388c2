// Package countertest makes up the replicas of a counter that has exactly-once increments.
package countertest

import (
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// Name is the name of the counter. It has the increments 1 to 6, and its sum includes 1 to 3.
const Name = "likes"

const sumDot = 9

var seen = causal.Vector{}.With(causal.Dot{Actor: 1, Counter: sumDot})

// Increment returns the part that holds increment n.
func Increment(n int) crdt.Part {
	return crdt.Record(causal.NewRequestID(time.Unix(int64(n), 0), [10]byte{}))
}

// Answer returns the answer of an owner that has merged all writes, and still holds the given records,
// in order: "s456" is the sum and the increments 4, 5 and 6. A final "r" is the tombstone of a seventh.
func Answer(t testing.TB, held string, ask replica.Parts) replica.PartsAnswer {
	answer := replica.PartsAnswer{Seen: seen, Done: true}
	var all crdt.Records
	isAbridged := false
	for i, record := range held {
		part, o := crdt.Folded(), sum(t)
		if record == 'r' {
			part, o = Increment(7), removal(t, 7)
		} else if record != 's' {
			n := int(record - '0')
			part, o = Increment(n), increment(n)
		}
		name := part.Name(Name)
		if name <= ask.After || !strings.HasPrefix(name, ask.Key.Key) {
			continue
		}
		if err := all.Add(string(part.Append(nil)), o.Siblings); err != nil {
			t.Fatal(err)
		}
		if ask.Latest && record != 's' && i < len(held)-ask.Limit {
			isAbridged = true
			continue
		}
		if !ask.Latest && len(answer.Names) == ask.Limit {
			answer.Done = false
			break
		}
		if ask.Heads {
			o = o.Header()
		}
		answer.Names = append(answer.Names, name)
		answer.Objects = append(answer.Objects, causal.AppendObject(nil, o))
	}
	if isAbridged {
		answer.Subtotal = new(all.Subtotal())
	}
	return answer
}

func increment(n int) causal.Object {
	return objectOf(n, causal.Sibling{Value: crdt.AppendDelta(nil, 1)})
}

func removal(t testing.TB, n int) causal.Object {
	meta, err := crdt.RemovalMeta(string(Increment(n).Append(nil)), increment(n).Siblings)
	if err != nil {
		t.Fatal(err)
	}
	return objectOf(n+1, causal.Sibling{Tombstone: true, Meta: meta})
}

func sum(t testing.TB) causal.Object {
	folding, err := crdt.NewFolding(nil, seen, time.Unix(3, 0), 9)
	for n := 1; n <= 3 && err == nil; n++ {
		_, err = folding.Add(string(Increment(n).Append(nil)), increment(n).Siblings)
	}
	if err != nil {
		t.Fatal(err)
	}
	folded, _ := folding.Result()
	return objectOf(sumDot, folded)
}

func objectOf(counter int, s causal.Sibling) causal.Object {
	s.Dot = causal.Dot{Actor: 1, Counter: uint64(counter)}
	s.ValueSize = len(s.Value)
	return causal.Object{Context: causal.Vector{}.With(s.Dot), Siblings: []causal.Sibling{s}}
}
