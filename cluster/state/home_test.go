package state

import (
	"testing"

	"github.com/ringd/ringd/replica"
)

func TestTermsNeedAllMembers(t *testing.T) {
	s := mustApply(t, firstState(t), saying(firstState(t), 1, 7))
	create := linkCommand(asItIs)
	strict := replica.NewStrictBucketType("t", 1)
	strict.Sharing, strict.Feed = create.SetLink.Share[0].Sharing, create.SetLink.Share[0].Feed
	create.SetLink.Share[0] = strict
	s = mustApply(t, s, create)
	was, term := s.BucketTypes["t"].Sharing, replica.HomeTerm{Number: 1, ID: 2}
	move := Command{MoveHome: &MoveHome{Name: "t", Elsewhere: true, Term: term, Was: &was}}
	_, err := s.Apply(move)
	mustSay(t, err, "first upgrade")

	s = mustApply(t, s, saying(s, 1, 8), move)
	if got := s.BucketTypes["t"].Sharing; got.Term != term || !got.HomeElsewhere {
		t.Errorf("got %+v", got)
	}
	_, err = s.Apply(move)
	mustSay(t, err, "has changed meanwhile")
	_, err = s.Apply(saying(s, 1, 7))
	mustSay(t, err, "upgrade it")
}
