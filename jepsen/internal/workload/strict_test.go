package workload

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/ringd/ringd/jepsen/internal/history"
)

// set adds a put to a strict key. In these stories, the version of a value is its number.
func (s *story) set(value int, condition string, replaces ...string) *history.Op {
	return s.add(history.Op{Kind: kindPut, Write: true, Value: fmt.Sprint(value), Version: uint64(value), Level: condition, Replaces: replaces})
}

func (s *story) remove(condition string, replaces ...string) *history.Op {
	return s.add(history.Op{Kind: kindDelete, Write: true, Level: condition, Replaces: replaces})
}

// see adds a read of a strict key.
func (s *story) see(values ...string) *history.Op {
	op := s.add(history.Op{Kind: kindRead, Values: values})
	op.Version, _ = strconv.ParseUint(valueRead(*op), 10, 64)
	return op
}

func refuse(op *history.Op) { op.Outcome, op.Values, op.Version = history.Failed, []string{refused}, 0 }
func lose(op *history.Op)   { op.Outcome, op.Version = history.Unknown, 0 }

func TestStrictKeys(t *testing.T) {
	notLinear := []string{isLinearKey}
	check(t, func(ops []history.Op) []history.Anomaly { return judgeStrict(ops, time.Minute) }, []chapter{
		{"all well", func(s *story) {
			s.see()
			s.set(1, ifAbsent)
			refuse(s.set(2, ifAbsent))
			s.set(3, once+ifMatch, "1")
			refuse(s.remove(ifMatch, "1"))
			s.remove(ifMatch, "3")
			s.set(3, once+ifMatch).Kind = kindResend
			s.see()
			s.set(4, ifMatch)
			s.set(5, always)
			s.see("5")
		}, nil},
		{"writes without an answer take effect late, or never", func(s *story) {
			lose(s.set(1, always))
			lose(s.set(3, always))
			lose(s.remove(always))
			s.set(2, ifAbsent)
			s.see("3")
			s.see()
		}, nil},
		{"only a refusal shows that a write took effect", func(s *story) {
			s.set(1, always)
			lose(s.set(2, ifMatch, "1"))
			refuse(s.set(3, ifMatch, "1"))
		}, nil},
		{"a stale read", func(s *story) { s.set(1, always); s.set(2, always); s.see("1") }, notLinear},
		{"a lost write", func(s *story) { s.set(1, always); s.see() }, notLinear},
		{"a deleted value is back", func(s *story) { s.set(1, always); s.remove(always); s.see("1") }, notLinear},
		{"a value that nobody wrote", func(s *story) { s.see("1") }, notLinear},
		{"a failed write is read", func(s *story) { s.set(1, always).Outcome = history.Failed; s.see("1") }, notLinear},
		{"a value is read before its write", func(s *story) { s.see("1"); lose(s.set(1, always)) }, notLinear},
		{"two creates succeed", func(s *story) { s.set(1, ifAbsent).End = 100; s.set(2, ifAbsent) }, notLinear},
		{"two writes match one value", func(s *story) {
			s.set(1, always)
			s.set(2, ifMatch, "1").End = 100
			s.set(3, ifMatch, "1")
		}, notLinear},
		{"a refusal without a reason", func(s *story) { s.set(1, always); refuse(s.set(2, ifMatch, "1")) }, notLinear},
		{"a write without an answer is read, and gone again", func(s *story) {
			s.set(1, always)
			lose(s.set(2, always))
			s.see("2")
			s.see("1")
		}, notLinear},
		{"a delete takes effect twice", func(s *story) {
			s.set(1, always)
			lose(s.remove(always))
			s.see()
			s.set(2, always)
			s.see()
		}, notLinear},
		{"versions begin anew after a deletion", func(s *story) { s.set(5, always); s.remove(always); s.set(1, ifAbsent) }, []string{isGrowing}},
		{"a write without an answer got a lower version", func(s *story) { s.set(5, always); lose(s.set(1, always)); s.see("1") }, notLinear},
		{"two values with one version", func(s *story) { s.set(1, always); s.set(2, always).Version = 1 }, []string{hasOneVersion}},
		{"a repeated write is applied again", func(s *story) {
			s.set(1, once+always)
			again := s.set(1, once+always)
			again.Kind, again.Version = kindResend, 2
		}, []string{hasOneVersion}},
		{"a repeated write is refused", func(s *story) {
			s.set(1, once+ifAbsent)
			again := s.set(1, once+ifAbsent)
			again.Kind = kindResend
			refuse(again)
		}, []string{isRecognised}},
		{"siblings", func(s *story) { s.set(1, always).End = 100; s.set(2, always); s.see("2", "1") }, []string{hasNoSibling}},
	})
}

func TestStrictKeysWithoutTimeAreUndecided(t *testing.T) {
	var s story
	s.set(1, always)
	if found := judgeStrict(s.ops, 0); len(found) != 1 || !found[0].Undecided {
		t.Errorf("found %+v, want one undecided key", found)
	}
}

func TestStaleReadIsNamedAmongManyUnknownWrites(t *testing.T) {
	var s story
	for i := 2; i < 2000; i += 2 {
		s.set(i, always)
		lose(s.set(i+1, always))
		lose(s.remove(always))
	}
	stale := s.see("2").ID
	s.see("1998")
	found := judgeStrict(s.ops, time.Minute)
	if len(found) != 1 || found[0].Undecided || !slices.Equal(found[0].Ops, []int{stale}) {
		t.Errorf("found %+v, want operation %d", found, stale)
	}
}

// plainModel is the textbook model of a register, in which a write without an answer never returns. It knows no versions.
var plainModel = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		op := input.(history.Op)
		want, isConditional := expected(&op)
		switch holds := !isConditional || state == want; {
		case !op.Write:
			return state == valueRead(op), state
		case wasRefused(op):
			return !holds, state
		case !holds:
			return op.Outcome == history.Unknown, state
		}
		return true, op.Value
	},
}

// randomStory returns a few operations with random answers. Like a real client, it only expects values that were shown.
func randomStory(rng *rand.Rand) []history.Op {
	var s story
	shown := []string{""}
	for i := range 8 {
		var op *history.Op
		last := slices.DeleteFunc([]string{shown[max(0, len(shown)-1-rng.IntN(2))]}, func(v string) bool { return v == "" })
		condition, replaces := always, []string(nil)
		if rng.IntN(2) == 0 {
			condition, replaces = ifMatch, last
		}
		switch rng.IntN(4) {
		case 0:
			s.see(last[:rng.IntN(len(last)+1)]...)
			continue
		case 1:
			op = s.remove(condition, replaces...)
		default:
			op = s.set(i+1, condition, replaces...)
		}
		switch n := rng.IntN(4); {
		case n < 2:
			lose(op)
		case n == 2 && condition == ifMatch:
			refuse(op)
		case op.Kind == kindPut:
			shown = append(shown, op.Value)
		}
	}
	return s.ops
}

func TestPendingWritesAreJudgedAsByThePlainModel(t *testing.T) {
	const stories = 5000
	rng, legal := rand.New(rand.NewPCG(1, 2)), 0
	for range stories {
		ops := randomStory(rng)
		var plain []porcupine.Operation
		for _, op := range ops {
			o := porcupine.Operation{Input: op, Call: int64(op.Begin), Return: int64(op.End)}
			if op.Outcome == history.Unknown {
				o.Return = math.MaxInt64
			}
			plain = append(plain, o)
		}
		want := porcupine.CheckOperations(plainModel, plain)
		if got := porcupine.CheckOperations(strictModel, modelSteps(ops)); got != want {
			t.Fatalf("linearizable: %v, want %v, for %+v", got, want, ops)
		}
		if want {
			legal++
		}
	}
	if legal < stories/10 || legal > stories*9/10 {
		t.Errorf("%d of %d stories are linearizable: the test needs both kinds", legal, stories)
	}
}
