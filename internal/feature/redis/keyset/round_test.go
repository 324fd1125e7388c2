package keyset

import (
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/format/resp"
)

func TestARoundEndsWhenItsTimeIsUp(t *testing.T) {
	scripts, now := 0, time.Unix(1, 0)
	round := NewRound(Of(command.Key{Name: "k"}), new(Keyset), Environment{
		Earliest: now, Latest: now, BytesMax: 1 << 10, IsTimeUp: func() bool { return scripts >= 2 },
		Eval: func(*command.Execution, command.EvalArgs) (resp.Reply, error) {
			scripts++
			return resp.OK(), nil
		},
	})
	expect := func(sender uint64, steps []Step, want ...Outcome) {
		t.Helper()
		answer, err := round.Execute(&Batch{BatchID: BatchID{Sender: sender}, Steps: steps})
		if err != nil || !slices.EqualFunc(answer.Results, want, func(r Result, o Outcome) bool { return r.Outcome == o }) {
			t.Errorf("sender %d: got %v and %v, want the outcomes %v", sender, answer.Results, err, want)
		}
	}
	eval, increment := []string{"eval", "return", "0"}, Step{Commands: [][]string{{"incr", "k"}}}
	expect(1, []Step{{Commands: [][]string{eval}}, {Commands: [][]string{eval, eval}}, increment}, Done, Returned, Postponed)
	expect(2, []Step{increment, increment}, Done, Postponed)
}

func TestOnlySeveralSlowScriptsReturnTheQuickOnes(t *testing.T) {
	now := time.Unix(1, 0)
	round := NewRound(Of(command.Key{Name: "k"}), new(Keyset), Environment{
		Earliest: now, Latest: now, BytesMax: 1 << 10,
		Eval: func(_ *command.Execution, s command.EvalArgs) (resp.Reply, error) {
			if len(s.Keys) > 0 {
				return resp.Reply{}, command.ErrSlow
			}
			return resp.OK(), nil
		},
	})
	slow, quick := Step{Commands: [][]string{{"eval", "return", "1", "k"}}}, Step{Commands: [][]string{{"eval", "return", "0"}}}
	answer, err := round.Execute(&Batch{Steps: []Step{slow, quick, slow, slow, quick}})
	if err != nil || answer.Results[1].Outcome != Done || answer.Results[4].Outcome != Returned {
		t.Errorf("got %v and %v", answer.Results, err)
	}
}
