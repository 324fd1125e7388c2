package joint_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/joint"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/ring"
)

// recovering is the recovery of a joint write that puts "new" into two keys with the value "old".
type recovering struct {
	*joint.Recovery
	t     *testing.T
	first []replica.JointState
}

func newRecovering(t *testing.T) recovering {
	e := executionOn("old")
	e.Execute(transaction("put x new", "put y new"))
	offer := e.Offer(bothKeys)
	pending := replica.PendingJoint{Slots: [][3]uint8{{0, 1, 2}, {0, 2, 1}}, Offers: [][]replica.JointState{offer}}
	return recovering{joint.NewRecovery(pending), t, offer}
}

// hear passes on the answers of the three sides, with a letter for each key:
//
//	o  the old state         n  the first offer's state, overwritten since
//	m  o, from a new owner   h  o, held by a pending record
//	p  o, higher promise     L  lacks data       N  lacks data, but has n       -  silent
func (r recovering) hear(answers string) {
	for side, letters := range strings.Fields(answers) {
		for key, letter := range letters {
			state, promised := registerOf("old"), r.Fence(key)
			from := ring.MemberID{byte(side)}
			switch letter {
			case '-':
				continue
			case 'n', 'N':
				state = overwritten(decode(r.t, r.first[key].Object))
			case 'm':
				from[1] = 1
			case 'p':
				promised = register.NextTerm(promised, 1)
			}
			state.Context = state.Context.Join(causal.Ballots{Promised: promised}.Vector(class))
			promise := replica.Promise{
				Object: causal.AppendObject(nil, state), IsHeld: letter == 'h', LacksData: letter == 'L' || letter == 'N',
			}
			r.Answer(key, joint.Side(side), from, promise)
		}
	}
}

// overwritten returns the state after another owner has put "later" on top of o.
func overwritten(o causal.Object) causal.Object {
	owner := register.Owner{Known: causal.Known{Object: o}, Class: class}
	proposer := register.Proposer{Slot: 1, Incarnation: 9, Campaign: register.NextTerm(o.Ballots().Accepted, 1)}
	won := replica.Campaign{Ballot: proposer.Campaign, Incarnation: proposer.Incarnation}
	return owner.Propose(proposer, replica.Propose{Write: replica.Write{Value: []byte("later")}, Won: won}).Register
}

func (r recovering) describe(v joint.Verdict) string {
	states := v.States
	if v.Action == joint.Offer {
		states = r.Pending().Offers[len(r.Pending().Offers)-1]
	}
	text := [...]string{joint.Wait: "wait", joint.End: "end", joint.Offer: "offer", joint.Ask: "ask"}[v.Action]
	for _, s := range states {
		text += " " + string(decode(r.t, s.Object).State().Value)
	}
	if v.Commits {
		text += ", commits"
	}
	if v.IsGuess {
		text += ", a guess"
	}
	return text
}

func TestVerdicts(t *testing.T) {
	for name, rounds := range map[string][]string{
		"one mark of the last offer suffices":  {"-- n- -- → end new new, commits"},
		"also at an owner that lacks data":     {"oo NL -- → end new new, commits"},
		"both sides have not accepted":         {"oo oo oo → end"},
		"one key of each side is enough":       {"oo o- -o → end"},
		"but each key needs an answer":         {"oo o- o- → wait"},
		"the own promises come first":          {"o- oo oo → wait"},
		"one side alone needs a new offer":     {"oo oo -- → offer old old"},
		"a held key is no promise":             {"oo oh -- → wait"},
		"an incomplete coordinator needs both": {"Lo oo -- → wait"},
		"a side that has moved apart waits":    {"oo om -- → wait"},
		"unless the other side is lost":        {"oo om LL → ask", "oo om LL → end old old"},
		"and then only with its own campaign":  {"oo om LL → ask", "oo pm LL → ask", "oo om LL → end old old"},
		"and only if the loss lasts":           {"oo om LL → ask", "oo om -- → wait"},
		"two losses of one key are a guess":    {"oo oL oL → ask", "oo oL oL → end, a guess"},
		"which keeps what may be acknowledged": {"oo LL LL → ask", "oo LL LL → end new new, commits, a guess"},
		"an earlier offer is carried on":       {"oo oo -- → offer old old", "oo -- no → offer later new"},
		"or stored, if both sides answer":      {"oo oo -- → offer old old", "oo oo no → end new new, commits"},
	} {
		r := newRecovering(t)
		for _, round := range rounds {
			answers, want, _ := strings.Cut(round, " → ")
			r.hear(answers)
			if got := r.describe(r.Verdict(false, true)); got != want {
				t.Errorf("%s: after %q comes %q, want %q", name, answers, got, want)
			}
		}
	}
}

func TestANewOfferCommitsOnlyIfItCarriesTheFirstOn(t *testing.T) {
	r := newRecovering(t)
	for _, round := range [][2]string{{"oo oo --", "end old old"}, {"oo -- no", "end later new, commits"}} {
		r.hear(round[0])
		r.Verdict(false, true)
		if got := r.describe(r.Accepted()); got != round[1] {
			t.Errorf("after %q, an acceptance leads to %q, want %q", round[0], got, round[1])
		}
	}
}

func TestOneAcceptorIsNotAlwaysEnough(t *testing.T) {
	r := newRecovering(t)
	r.hear("oo oo --")
	got := fmt.Sprint(r.describe(r.Verdict(true, true)), " ", r.describe(r.Verdict(false, false)))
	if got != "wait wait" {
		t.Errorf("while the other may answer, and with a fourth owner: %s", got)
	}
	for range 20 {
		r.hear("oo oo --")
		r.Verdict(false, true)
	}
	if offers := len(r.Pending().Offers); offers != 8 {
		t.Errorf("the pending record has grown to %d offers", offers)
	}
}
