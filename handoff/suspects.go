package handoff

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// SuspectCheck finds outdated objects in a vnode that has lost corrupt disk blocks. In the affected
// key ranges, an older version of an object may have resurfaced, so these objects are *suspects*
// (see replica.Suspects).
//
// Anti-entropy would mistake such a version for a missed write, unless an owner's seen vector still
// records it as merged. SuspectCheck instead asks the owners that have lost no data, which together
// hold every write that a majority has acknowledged.
type SuspectCheck struct {
	config   SuspectConfig
	calls    callTable
	progress Progress
	sources  map[ring.MemberID]*consultedOwner
	page     replica.SuspectsAnswer
	waiting  int // answers that have not come yet
	finished bool
	err      *replica.Error
}

// SuspectConfig names the vnode to check, and holds the parts of the cluster state that the check
// needs.
type SuspectConfig struct {
	Partition ring.PartitionID
	Self      ring.MemberID
	// Reachable are the other owners that are up.
	Reachable    []ring.MemberID
	Ring         *ring.Ring
	BucketTypes  map[string]replica.BucketType
	DeletedTypes map[string]replica.DeletedType
	Throttle     Throttle
}

// consultedOwner is another owner that a SuspectCheck consults. It is dropped once a request to it
// fails.
type consultedOwner struct {
	incarnation uint64
	isComplete  bool
	heads       replica.HeadsAnswer // the owner's metadata for the current page of keys, if isComplete is true
}

// NewSuspectCheck returns the op that decides, for each possibly stale object of a vnode, whether
// to keep it. After a failure, a new op resumes at the same page.
func NewSuspectCheck(c SuspectConfig) *SuspectCheck {
	return &SuspectCheck{
		config:   c,
		progress: Progress{Kind: KindRestore, Partition: c.Partition, From: c.Self, To: c.Self},
		sources:  make(map[ring.MemberID]*consultedOwner),
	}
}

// Progress implements Op.
func (c *SuspectCheck) Progress() Progress { return c.progress }

// Step implements Op.
func (c *SuspectCheck) Step(now time.Time, e replica.Event) Effects {
	var fx Effects
	if _, ok := e.(replica.Begin); ok {
		c.findSources(&fx)
	}
	c.calls.dispatch(now, e, &fx)
	if c.waiting == 0 && !c.finished {
		c.judgePage(&fx)
	}
	c.calls.sendDelayed(now, c.config.Throttle, &fx)
	fx.Finished = c.finished
	fx.Err = c.err
	return fx
}

func (c *SuspectCheck) fail(err *replica.Error) {
	c.finished = true
	c.err = wrapError(c.config.Partition, "checking the keys affected by corrupt disk blocks", err)
}

// ask sends a message once the throttle has allowed the given number of bytes.
func (c *SuspectCheck) ask(
	to ring.MemberID, m replica.Message, bytes int, fx *Effects, then func(replica.Message, *Effects),
) {
	c.waiting++
	c.calls.sendPaced(fx, bytes, replica.Send{To: to, Message: m}, func(
		_ time.Time, answer replica.Message, fx *Effects,
	) {
		c.waiting--
		then(answer, fx)
	})
}

func (c *SuspectCheck) findSources(fx *Effects) {
	for _, id := range c.config.Reachable {
		c.ask(id, replica.Status{}, 0, fx, func(m replica.Message, _ *Effects) {
			if a, ok := m.(replica.StatusAnswer); ok {
				c.sources[id] = &consultedOwner{incarnation: a.Incarnation, isComplete: !a.Incomplete}
			}
		})
	}
}

// judgePage tells the local vnode which objects of the current page to keep, and fetches the next
// page. It then requests those keys from the owners that have complete data.
func (c *SuspectCheck) judgePage(fx *Effects) {
	request := replica.Suspects{Keys: c.page.Keys}
	for i := range c.page.Keys {
		verdict, ok := c.judge(i)
		if !ok {
			c.fail(replica.Errorf(replica.KindUnavailable, "can't check for stale objects after disk corruption: too few of the other owners have answered"))
			return
		}
		request.Verdicts = append(request.Verdicts, verdict)
	}
	c.ask(c.config.Self, request, c.page.Bytes, fx, func(m replica.Message, fx *Effects) {
		page, ok := m.(replica.SuspectsAnswer)
		if !ok {
			c.fail(answerError(m))
			return
		}
		c.page = page
		c.progress.Read += int64(page.Bytes)
		c.finished = len(page.Keys) == 0
		for _, id := range c.config.Reachable {
			if s := c.sources[id]; s != nil && s.isComplete && !c.finished {
				c.askHeads(id, s, fx)
			}
		}
	})
}

// askHeads fetches the metadata of the current page's keys from owner id, and then checks that the
// owner has lost no data in the meantime.
func (c *SuspectCheck) askHeads(id ring.MemberID, s *consultedOwner, fx *Effects) {
	c.ask(id, replica.Heads{Keys: c.page.Keys}, 0, fx, func(m replica.Message, fx *Effects) {
		s.heads, _ = m.(replica.HeadsAnswer)
		c.ask(id, replica.Status{}, 0, fx, func(m replica.Message, _ *Effects) {
			a, ok := m.(replica.StatusAnswer)
			isUnchanged := ok && a.Incarnation == s.incarnation && !a.Incomplete
			if !isUnchanged || len(s.heads.Heads) != len(c.page.Keys) {
				delete(c.sources, id)
			}
		})
	})
}

// judge decides what to do with the i-th object of the current page. It reports false if the
// decision depends on an owner that has not answered.
func (c *SuspectCheck) judge(i int) (_ replica.Verdict, ok bool) {
	suspect, name := c.page.Heads[i], c.page.Keys[i].Type
	t, exists := c.config.BucketTypes[name]
	_, wasDeleted := c.config.DeletedTypes[name]
	switch {
	case suspect.Bad && t.N == 1:
		return replica.VerdictKeep, true // reads of the only copy fail until an operator accepts its loss
	case suspect.Bad:
		// Treat the corrupt record as lost. Restoring it could deadlock: a Restore needs other owners with
		// complete data, and they may be waiting for this vnode to recover first.
		return replica.VerdictLost, true
	case !exists && wasDeleted:
		return replica.VerdictOutdated, true
	case !exists:
		return replica.VerdictUnknown, true
	}
	owners := c.config.Ring.FirstOwners(c.config.Partition, t.N)
	var complete []Side
	silent := 0
	for _, id := range owners {
		switch s := c.sources[id]; {
		case id == c.config.Self:
		case s == nil:
			silent++
		case s.isComplete && !s.heads.Heads[i].Bad:
			complete = append(complete, sideOf(s.heads, i))
		}
	}
	verdict := verdictOn(suspect.Object, complete, wasDeleted)
	needed := max(1, replica.SourcesNeeded(len(owners)))
	switch {
	case verdict != replica.VerdictUnknown:
		return verdict, true
	case len(complete) < needed:
		return replica.VerdictUnknown, len(complete)+silent < needed
	case len(suspect.Object.Siblings) == 0:
		return replica.VerdictOutdated, true
	}
	return replica.VerdictLost, true
}

// verdictOn compares the possibly stale object o with the replicas at owners that have complete
// data. It returns VerdictUnknown if o has a write of which they know nothing. isNameReused is true
// if o may belong to a deleted bucket type with the same name.
func verdictOn(o causal.Object, owners []Side, isNameReused bool) replica.Verdict {
	if o.IsRegister() && len(o.Siblings) == 0 {
		return replica.VerdictUnknown // a strict key with a ballot but no value may record a deletion
	}
	hasReplaced, hasMissed := false, false
	for _, s := range o.Siblings {
		switch {
		case slices.ContainsFunc(owners, func(owner Side) bool { return owner.holds(s) }):
		case slices.ContainsFunc(owners, func(owner Side) bool { return owner.hasMerged(s.Dot) }):
			hasReplaced = true
		case o.IsRegister() || isNameReused:
			return replica.VerdictUnknown
		case slices.ContainsFunc(owners, func(owner Side) bool { return owner.Seen.Get(s.Dot.Actor) > 0 }):
			// An owner has seen earlier writes of this actor, but not this one, so it has missed the write. The
			// write can't have been deleted and its tombstone removed: after that, every owner's seen vector
			// would either cover the write or have no entry for the actor.
			hasMissed = true
		default:
			return replica.VerdictUnknown
		}
	}
	if hasReplaced && !hasMissed {
		return replica.VerdictOutdated
	}
	return replica.VerdictKeep
}

// holds reports whether s contains the given sibling. It also compares timestamps, because a
// recreated bucket type may reuse the ballots, and thus the dots, of the deleted one.
func (s Side) holds(sibling causal.Sibling) bool {
	return slices.ContainsFunc(s.Object.Siblings, func(own causal.Sibling) bool {
		return own.Dot == sibling.Dot && own.Time == sibling.Time
	})
}

// hasMerged reports whether the owner has ever merged the write d or, for a strict key, a later
// state.
func (s Side) hasMerged(d causal.Dot) bool {
	ignoresSeen := s.Object.IsRegister() && s.Object.MustBeKept()
	return s.Object.Context.Covers(d) || (!ignoresSeen && s.Seen.Covers(d))
}
