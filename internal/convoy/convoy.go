// Package convoy reads many strict keys together, with one message to each member. It does no I/O.
//
// A convoy is the first round of quorum.NewRead for each of its keys. The same majority of the key's owners is asked, each vnode
// gets the same replica.Read, and register.Chosen judges their reports. A convoy answers only the usual case: a state that is
// chosen, small, not expired and not locked by a transaction. Each other key is a *straggler*, which the caller reads again in
// the ordinary way. A convoy changes nothing, so giving up on a key is always safe.
package convoy

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/register"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// sentBytesMax bounds an object that another member sends, so an answer has at most 4 MiB. For a larger object, a message of its
// own costs little more.
const sentBytesMax = 16 << 10

// Config is what a convoy knows when it begins.
type Config struct {
	Self ring.MemberID
	Ring *ring.Ring
	// Type is the strict type of all keys, and Majority is the R of its quorums.
	Type     replica.BucketType
	Majority int
	// BytesMax is as quorum.View.ReadBytesMax, and above 0. Small values are read in any case.
	BytesMax int
	// Reach says how long another member's recent answers took, and whether it is up and understands replica.Reads.
	Reach func(ring.MemberID) (latency time.Duration, ok bool)
}

// A Convoy is the state of the reads. It is not safe for concurrent use.
type Convoy struct {
	// Legs has the messages that the caller has to send. The caller passes the outcome of each to Take.
	Legs []Leg

	config  Config
	class   int
	members []candidate
	keys    []key
	// legs and reports have config.Majority elements for each key.
	legs    []int
	reports []register.Report
}

// A Leg is the message to one member.
type Leg struct {
	To      ring.MemberID
	Message replica.Reads
	keys    []int // an index of Convoy.keys for each key of Message
}

// candidate is an owner of one of the keys.
type candidate struct {
	id      ring.MemberID
	latency time.Duration
	isOK    bool
	leg     int // an index of Convoy.Legs, or -1
}

type key struct {
	partition ring.PartitionID
	reported  int
	object    []byte
	hasEnded  bool
}

// An Outcome is the end of one key's part in a convoy.
type Outcome struct {
	// Key counts the keys in the order in which Add has taken them.
	Key         int
	IsStraggler bool
	Result      quorum.Result // unless IsStraggler
}

// New returns an empty convoy with room for n keys. It may have up to replica.ReadsKeysMax.
func New(c Config, n int) *Convoy {
	return &Convoy{
		config: c, class: replica.ClassesOf(c.Ring).Of(c.Type),
		keys: make([]key, 0, n), legs: make([]int, 0, n*c.Majority), reports: make([]register.Report, 0, n*c.Majority),
	}
}

// Add adds a key, before the legs are sent. It asks the nearest owner for the object, and the next ones for their ballots. It
// reports false if too few owners can be asked.
func (c *Convoy) Add(k replica.Key) bool {
	p := c.config.Type.Partition(c.config.Ring, k.Bucket, k.Key)
	owners := c.config.Ring.FirstOwners(p, c.config.Type.N)
	nearest := make([]int, 0, 8)
	for _, id := range owners {
		if m := c.member(id); c.members[m].isOK {
			nearest = append(nearest, m)
		}
	}
	if len(owners) < c.config.Type.N || len(nearest) < c.config.Majority {
		return false
	}
	slices.SortStableFunc(nearest, func(a, b int) int { return cmp.Compare(c.members[a].latency, c.members[b].latency) })
	for i, m := range nearest[:c.config.Majority] {
		leg := c.legTo(&c.members[m])
		leg.Message.Keys = append(leg.Message.Keys, replica.KeyRead{Partition: p, Key: k, Full: i == 0})
		leg.keys = append(leg.keys, len(c.keys))
		c.legs, c.reports = append(c.legs, c.members[m].leg), append(c.reports, register.Report{})
	}
	c.keys = append(c.keys, key{partition: p})
	return true
}

// member returns the index of a member in c.members, and adds the member if it is new.
func (c *Convoy) member(id ring.MemberID) int {
	for i := range c.members {
		if c.members[i].id == id {
			return i
		}
	}
	m := candidate{id: id, latency: -1, isOK: true, leg: -1}
	if id != c.config.Self {
		m.latency, m.isOK = c.config.Reach(id)
	}
	c.members = append(c.members, m)
	return len(c.members) - 1
}

func (c *Convoy) legTo(m *candidate) *Leg {
	if m.leg < 0 {
		// The bound is for whole objects. With a lower one, a read that needs no value would not even get the versions.
		leg := Leg{To: m.id, Message: replica.Reads{Class: c.class, BytesMax: sentBytesMax}}
		if m.id == c.config.Self {
			leg.Message.BytesMax = max(c.config.BytesMax, sentBytesMax)
		}
		if m.leg = len(c.Legs); m.leg < c.config.Majority { // in a small cluster, these legs get all keys
			leg.Message.Keys, leg.keys = make([]replica.KeyRead, 0, cap(c.keys)), make([]int, 0, cap(c.keys))
		}
		c.Legs = append(c.Legs, leg)
	}
	return &c.Legs[m.leg]
}

// Route returns the partition of a key, and the indexes of the legs that ask for it.
func (c *Convoy) Route(key int) (ring.PartitionID, []int) {
	return c.keys[key].partition, c.legs[key*c.config.Majority:][:c.config.Majority]
}

// Take takes the answer to a leg, and returns the outcomes that follow. It is called once for each leg. The answer is nil if it
// is lost or overdue. Values expire by reached, in Unix milliseconds.
func (c *Convoy) Take(leg int, answer replica.Message, reached int64) (ended []Outcome) {
	l := &c.Legs[leg]
	a, _ := answer.(replica.ReadsAnswer)
	for i, index := range l.keys {
		k, o := &c.keys[index], Outcome{Key: index, IsStraggler: true}
		if k.hasEnded {
			continue
		}
		if len(a.Reports) == len(l.keys) && a.Reports[i].Answered {
			r, reports := &a.Reports[i], c.reports[index*c.config.Majority:][:c.config.Majority]
			reports[k.reported] = register.Report{Accepted: r.Accepted, Voted: r.Voted, Merged: r.Merged}
			if l.Message.Keys[i].Full {
				k.object = r.Object
			}
			if k.reported++; k.reported < len(reports) {
				continue
			}
			o.Result, o.IsStraggler = c.judge(reports, k.object, reached)
		}
		if ended == nil {
			ended = make([]Outcome, 0, len(l.keys)-i)
		}
		k.hasEnded, k.object, ended = true, nil, append(ended, o)
	}
	return ended
}

// judge returns the result of a read from the reports of a majority, and the object of one of them.
func (c *Convoy) judge(reports []register.Report, object []byte, reached int64) (r quorum.Result, isStraggler bool) {
	ballot, isChosen := register.Chosen(reports, len(reports))
	if !isChosen {
		return r, true
	}
	if ballot == 0 {
		for _, report := range reports {
			r.Merged = max(r.Merged, report.Merged)
		}
		return r, false
	}
	o, err := causal.DecodeObject(object)
	if s := o.State(); err != nil || s == nil || o.Ballots().Accepted != ballot || s.Apart || s.Expired(reached) || o.IsUnsettled() {
		return r, true
	}
	return quorum.Result{Object: o, Context: register.ContextOf(o, c.class)}, false
}
