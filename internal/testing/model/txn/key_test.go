package txn

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/replica/txn"
)

const (
	keysMax = 3
	class   = 1
)

var (
	a, b, c = replica.Key{Key: "a"}, replica.Key{Key: "b"}, replica.Key{Key: "c"}
	keys    = [keysMax]replica.Key{a, b, c}
	// timeOfDay is long after the time that intents record, and after the expiry of a value that has one.
	timeOfDay = time.UnixMilli(0).Add(time.Hour)
)

func indexOf(k replica.Key) int { return slices.Index(keys[:], k) }

// A key is a strict key with a single owner.
type key struct {
	object causal.Object
	merged causal.Ballot // at which the key was last forgotten
}

func (k key) ledger() txn.Ledger {
	l, _ := txn.LedgerIn(k.object.State())
	return l
}

// write has the owner apply w. It wins a campaign if it needs one.
func (k key) write(w replica.Write) (key, quorum.Result) {
	seen := causal.Ballots{Accepted: k.merged, Promised: k.merged}.Vector(class)
	owner := register.Owner{Known: causal.Known{Object: k.object, Seen: seen}, Class: class}
	p, m := register.Proposer{Incarnation: 1, Now: timeOfDay, OnceWindow: time.Hour, OnceMax: 2}, replica.Propose{Write: w}
	d := owner.Propose(p, m)
	if d.Campaign != 0 {
		owner.Object, p.Campaign, m.Won = d.Register, d.Campaign, replica.Campaign{Ballot: d.Campaign, Incarnation: p.Incarnation}
		d = owner.Propose(p, m)
	}
	if k.object = d.Register; d.Refusal != nil {
		return k, quorum.Result{Err: d.Refusal}
	}
	return k, quorum.Result{Step: d.Step, Context: register.Context(d.Version, class)}
}

// read reads the key as quorum.NewRead does.
func (k key) read() (key, quorum.Result) {
	s := k.object.State()
	if s == nil {
		return k, quorum.Result{Merged: k.merged}
	}
	if s.Expired(timeOfDay.UnixMilli()) {
		k, _ = k.write(replica.Write{Confirm: true})
	}
	return k, quorum.Result{Object: k.object}
}

// withState returns the key after a change that no write makes.
func (k key) withState(change func(*causal.State)) key {
	s := *k.object.State()
	s.State = new(*s.State)
	change(s.State)
	k.object.Siblings = []causal.Sibling{s}
	return k
}

// forgetful returns the key after it has forgotten what it may: its recent writes, and the record of a deletion.
func (k key) forgetful() key {
	switch s := k.object.State(); {
	case s == nil:
		return k
	case !k.object.MustBeKept():
		return key{merged: register.TermEnd(k.object.Ballots().Accepted)}
	case len(s.State.Recent) > 0:
		return k.withState(func(s *causal.State) { s.Forgotten, s.Recent = s.Recent[len(s.Recent)-1].Version, nil })
	}
	return k
}

// A call is a read or a write of one key by one actor.
type call struct {
	actor  int
	isRead bool
	replica.Write
}

func (c call) is(kind replica.StepKind) bool { return c.Step != nil && c.Step.Kind == kind }

// String tells all calls of one actor apart.
func (c call) String() string {
	switch s := c.Step; {
	case c.isRead:
		return "read " + c.Key.Key
	case s == nil:
		return "write " + c.Key.Key
	default:
		kind := strings.Fields("lock extend commit decide finish release forget")[s.Kind]
		return fmt.Sprintf("%s %s (of %d, ticket %d, others %v, repeated %v)", kind, c.Key.Key, s.Transaction.ID, s.Ticket, s.Others, c.Repeated)
	}
}

// describe tells apart all results that a request can tell apart.
func describe(r quorum.Result) string {
	text := fmt.Sprint(r.Merged, r.Step, register.Version(r.Context))
	if r.Err != nil {
		text += fmt.Sprint(*r.Err)
	}
	if s := r.Object.State(); s != nil {
		text += fmt.Sprint(s.Value, s.State.Version, s.State.Forgotten, s.State.Ledger)
	}
	return text
}
