// Package readbatch reads many strict keys together, with one message to each member. It does no I/O.
//
// A batch performs the first round of quorum.NewRead for each of its keys. It asks the same
// majority of the key's owners, sends each vnode the same replica.Read, and evaluates their reports
// with register.Chosen. It handles only the common case: a state that is chosen, small, not expired
// and not locked by a transaction. Any other key is a *straggler*, which the caller must read again
// individually. A batch writes nothing, so giving up on a key is always safe.
package readbatch

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/ring"
)

// sentBytesMax limits the size of each object in another member's answer, which keeps the answer
// within 4 MiB. Batching would save little for larger objects.
const sentBytesMax = 16 << 10

// Config holds the parameters of a batch.
type Config struct {
	Self ring.MemberID
	Ring *ring.Ring
	// Type is the strict bucket type of all keys, and Majority is its read quorum.
	Type     replica.BucketType
	Majority int
	// BytesMax limits the size of the values read for one key, like quorum.View.ReadBytesMax. It must
	// be positive. Objects up to sentBytesMax are read regardless of this limit.
	BytesMax int
	// Reach returns another member's recent latency, and whether it is up and supports replica.Reads.
	Reach func(ring.MemberID) (latency time.Duration, ok bool)
}

// Batch tracks the reads of several strict keys. It is not safe for concurrent use.
type Batch struct {
	// Requests holds the requests that the caller must send, one for each member. The caller passes the
	// outcome of each to Take.
	Requests []Request

	config  Config
	class   int
	members []candidateOwner
	keys    []keyState
	// requests and reports have config.Majority elements for each key.
	requests []int
	reports  []register.Report
}

// Request is the message that a batch sends to one member.
type Request struct {
	To      ring.MemberID
	Message replica.Reads
	keys    []int // the index in Batch.keys of each key in Message
}

// candidateOwner is a member that owns at least one key of the batch, and may be sent a request.
type candidateOwner struct {
	id      ring.MemberID
	latency time.Duration
	isOK    bool
	request int // the index in Batch.Requests, or -1
}

type keyState struct {
	partition ring.PartitionID
	reported  int
	object    []byte
	hasEnded  bool
}

// KeyOutcome is the result of a batch for one key.
type KeyOutcome struct {
	// Key is the index of the key, in the order in which Add accepted the keys.
	Key         int
	IsStraggler bool
	Result      quorum.Result // valid only if IsStraggler is false
}

// New returns an empty batch with capacity for n keys. A batch may have up to replica.ReadsKeysMax
// keys.
func New(c Config, n int) *Batch {
	return &Batch{
		config:   c,
		class:    replica.ClassesOf(c.Ring).Of(c.Type),
		keys:     make([]keyState, 0, n),
		requests: make([]int, 0, n*c.Majority),
		reports:  make([]register.Report, 0, n*c.Majority),
	}
}

// Add adds a key, and must be called before the requests are sent. The fastest owner is asked for
// the object, and the rest of a majority for their ballots. Add reports false if too few owners are
// available.
func (c *Batch) Add(k replica.Key) bool {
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
	slices.SortStableFunc(nearest, func(a, b int) int {
		return cmp.Compare(c.members[a].latency, c.members[b].latency)
	})
	for i, m := range nearest[:c.config.Majority] {
		request := c.requestTo(&c.members[m])
		request.Message.Keys = append(request.Message.Keys, replica.KeyRead{Partition: p, Key: k, Full: i == 0})
		request.keys = append(request.keys, len(c.keys))
		c.requests = append(c.requests, c.members[m].request)
		c.reports = append(c.reports, register.Report{})
	}
	c.keys = append(c.keys, keyState{partition: p})
	return true
}

// member returns the index of a member in c.members, and adds the member if it is new.
func (c *Batch) member(id ring.MemberID) int {
	for i := range c.members {
		if c.members[i].id == id {
			return i
		}
	}
	m := candidateOwner{id: id, latency: -1, isOK: true, request: -1}
	if id != c.config.Self {
		m.latency, m.isOK = c.config.Reach(id)
	}
	c.members = append(c.members, m)
	return len(c.members) - 1
}

func (c *Batch) requestTo(m *candidateOwner) *Request {
	if m.request < 0 {
		// Use at least sentBytesMax, even if the caller wants no value and set Config.BytesMax
		// lower. An owner omits an object above the limit entirely, and the caller still needs its
		// version.
		request := Request{To: m.id, Message: replica.Reads{Class: c.class, BytesMax: sentBytesMax}}
		if m.id == c.config.Self {
			request.Message.BytesMax = max(c.config.BytesMax, sentBytesMax)
		}
		m.request = len(c.Requests)
		if m.request < c.config.Majority { // preallocate: in a small cluster, these members are asked for every key
			request.Message.Keys = make([]replica.KeyRead, 0, cap(c.keys))
			request.keys = make([]int, 0, cap(c.keys))
		}
		c.Requests = append(c.Requests, request)
	}
	return &c.Requests[m.request]
}

// Route returns the partition of a key, and the indexes of the requests that ask for it.
func (c *Batch) Route(key int) (ring.PartitionID, []int) {
	return c.keys[key].partition, c.requests[key*c.config.Majority:][:c.config.Majority]
}

// Take handles the answer to a request, and returns the outcomes of the keys that the answer
// decides. Call it once for each request, with a nil answer if the request was lost or is overdue.
// The last argument is the time against which expiry is checked, in Unix milliseconds.
func (c *Batch) Take(request int, answer replica.Message, reached int64) (ended []KeyOutcome) {
	l := &c.Requests[request]
	a, _ := answer.(replica.ReadsAnswer)
	for i, index := range l.keys {
		k := &c.keys[index]
		o := KeyOutcome{Key: index, IsStraggler: true}
		if k.hasEnded {
			continue
		}
		if len(a.Reports) == len(l.keys) && a.Reports[i].Answered {
			r := &a.Reports[i]
			reports := c.reports[index*c.config.Majority:][:c.config.Majority]
			reports[k.reported] = register.Report{Accepted: r.Accepted, Voted: r.Voted, Merged: r.Merged}
			if l.Message.Keys[i].Full {
				k.object = r.Object
			}
			k.reported++
			if k.reported < len(reports) {
				continue
			}
			o.Result, o.IsStraggler = c.judge(reports, k.object, reached)
		}
		if ended == nil {
			ended = make([]KeyOutcome, 0, len(l.keys)-i)
		}
		k.hasEnded = true
		k.object = nil
		ended = append(ended, o)
	}
	return ended
}

// judge computes the result for one key from a majority's ballot reports and one owner's encoded
// object. isStraggler is true if the key must be reread individually.
func (c *Batch) judge(reports []register.Report, object []byte, reached int64) (r quorum.Result, isStraggler bool) {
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
	s := o.State()
	if err != nil || s == nil || o.Ballots().Accepted != ballot || s.Apart || s.Expired(reached) || o.IsUnsettled() {
		return r, true
	}
	return quorum.Result{Object: o, Context: register.ContextOf(o, c.class)}, false
}
