package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Members with empty data directories that are started with both --bootstrap and --join are candidates. One of
// them, the founder, begins the cluster, and the others join it. A candidate asks all addresses of --join, and
// becomes the founder by these rules:
//   - If an address belongs to a cluster, the candidate joins that cluster.
//   - A candidate yields to candidates with a lower id, and waits for their cluster.
//   - A candidate to which all others yield claims to be the founder. A member that agrees to a claim agrees to
//     no other, even after a restart, until the claimant asks again without a claim. The claimant begins the
//     cluster only if all agree.
//   - If an address does not answer, the candidate waits. It goes on without that address once BootstrapWait
//     has passed, both since its start and since the last answer of a member that did not yield.
//
// A founder that is still alone announces its cluster to all addresses of --join. A candidate that has seen a
// cluster, or was told of one, does not begin another, even after a restart. It may do so only if the member at
// that address has lost its data directory.
//
// So if one of two candidates can reach the other, at most one of them begins a cluster. If neither can reach
// the other, both begin one after BootstrapWait.

// claim is a member's request to be the founder of a cluster with this number of partitions and replicas.
// Number tells the claims of one member apart. A claim without an ID stands for a cluster that exists already,
// with a member at GRPC.
type claim struct {
	ID         ring.MemberID `json:"id"`
	Number     uint64        `json:"number"`
	GRPC       string        `json:"grpc"`
	Partitions int           `json:"partitions"`
	Replicas   int           `json:"replicas"`
}

func (c claim) isNone() bool { return c == claim{} }

// answerClaim handles callClaim from another member without a cluster, and reports whether this member yields. c
// is the caller's latest claim. claims is true if the caller asks for agreement to c, and false if it only polls.
// candidate is true if this member is a candidate, too.
func (i *identity) answerClaim(c claim, claims, candidate bool) bool {
	if i.Founder.ID == c.ID && i.Founder.Number <= c.Number {
		i.Founder = claim{}
	}
	yields := i.ClusterID == "" && i.Founder.isNone() && (!candidate || c.ID.Compare(i.ID) < 0)
	if yields && claims {
		i.Founder = c
	}
	return yields
}

// claim records that this member claims to be the founder, so that it agrees to no other claim. It returns
// false if the member has agreed to another claim before, or knows of a cluster.
func (d *Dir) claim(grpc string) (ok bool, err error) {
	err = d.change(func(i *identity) {
		if ok = i.Founder.isNone(); ok {
			i.Claims++
			i.Founder = claim{ID: i.ID, Number: i.Claims, GRPC: grpc}
		}
	})
	return ok, err
}

// withdraw takes back this member's claim.
func (d *Dir) withdraw() error {
	return d.change(func(i *identity) {
		if i.Founder.ID == i.ID {
			i.Founder = claim{}
		}
	})
}

// sawCluster records that the member at addr belongs to a cluster. From then on, this member does not begin
// one.
func (d *Dir) sawCluster(addr string) error {
	return d.change(func(i *identity) {
		if i.ClusterID == "" && (i.Founder.isNone() || i.Founder.ID == i.ID) {
			i.Founder = claim{GRPC: addr}
		}
	})
}

// lostFounder forgets the founder or cluster that this member waits for, if the member at that address has lost
// its data directory. Such a member answers with a new id and without a cluster. empty maps the address of each
// member without a cluster to its id.
func (d *Dir) lostFounder(empty map[string]ring.MemberID) error {
	return d.change(func(i *identity) {
		if id, ok := empty[i.Founder.GRPC]; ok && id != i.Founder.ID {
			i.Founder = claim{}
		}
	})
}

// yields answers the callClaim q. It reports whether this member lets the caller create the cluster.
func (n *Node) yields(q question) (yields bool, err error) {
	switch {
	case q.Founder == nil:
		return false, replica.Invalid("founder", "is missing")
	case q.From == n.id: // An address of --join leads to this member itself.
		return false, nil
	case n.config.Bootstrap && len(n.config.Join) == 0: // This member is creating a cluster right now.
		return false, nil
	}
	c := *q.Founder
	c.ID = q.From
	if n.config.Bootstrap && (c.Partitions != n.config.Partitions || c.Replicas != n.config.Replicas) {
		return false, replica.Errorf(replica.KindPrecondition, "the members that are to begin a cluster disagree on its shape: %d partitions with %d replicas at %s, %d with %d at %s; start them with the same --partitions and --replicas",
			c.Partitions, c.Replicas, c.GRPC, n.config.Partitions, n.config.Replicas, n.config.GRPC)
	}
	err = n.config.Dir.change(func(i *identity) { yields = i.answerClaim(c, q.Claims, n.config.Bootstrap) })
	return yields, err
}

// poll summarizes the answers that a candidate got from the addresses of --join.
type poll struct {
	refused error                    // why this member can't go on
	cluster string                   // address of a member that belongs to a cluster
	rival   string                   // address of a member that does not yield
	yield   int                      // how many members yield
	silent  []string                 // addresses that did not answer, and why
	empty   map[string]ring.MemberID // members without a cluster, by their addresses
}

// poll asks all addresses of --join whether they yield to this member.
func (n *Node) poll(ctx context.Context, claims bool) poll {
	var p struct {
		sync.Mutex
		poll
	}
	p.empty = make(map[string]ring.MemberID)
	own := n.config.Dir.identity()
	c := claim{Number: own.Claims, GRPC: n.config.GRPC, Partitions: n.config.Partitions, Replicas: n.config.Replicas}
	var all sync.WaitGroup
	for _, addr := range n.joinAddrs(ctx) {
		all.Go(func() {
			a, err := n.ask(ctx, addr, callClaim, question{Founder: &c, Claims: claims})
			p.Lock()
			defer p.Unlock()
			if err == nil && a.From != n.id {
				p.empty[addr] = a.From
			}
			switch {
			case isOtherCluster(err):
				p.cluster = addr
			case state.IsRefusal(err):
				p.refused = err
			case err != nil:
				p.silent = append(p.silent, fmt.Sprintf("%s: %v", addr, err))
			case a.From == n.id:
			case a.Yields:
				p.yield++
			default:
				p.rival = addr
			}
		})
	}
	all.Wait()
	return p.poll
}

// mayFound reports whether a candidate with these answers may create a cluster. Silent addresses are ignored once
// waited has reached wait.
func (p poll) mayFound(waited, wait time.Duration) bool {
	if p.cluster != "" || p.rival != "" || p.refused != nil {
		return false
	}
	return waited >= wait || (p.yield > 0 && len(p.silent) == 0)
}

// becomeFounder returns true once this member may begin a cluster, and false once there is a cluster to join.
func (n *Node) becomeFounder(ctx context.Context) (bool, error) {
	if err := n.config.Dir.withdraw(); err != nil {
		return false, err
	}
	began := clock.Now()
	quiet := began // since then, all members that answered have yielded
	told := ""
	for {
		waited := clock.Now().Sub(quiet)
		p := n.poll(ctx, false)
		if err := n.config.Dir.lostFounder(p.empty); err != nil {
			return false, err
		}
		if p.rival != "" {
			quiet = clock.Now()
		}
		if p.mayFound(waited, n.config.BootstrapWait) {
			var agreed bool
			var err error
			if p, agreed, err = n.claimToFound(ctx, p, waited); err != nil || agreed {
				return agreed, err
			}
		}
		switch {
		case p.cluster != "":
			return false, n.config.Dir.sawCluster(p.cluster)
		case p.refused != nil:
			return false, p.refused
		}
		if took := clock.Now().Sub(began); took > n.config.BootstrapWait+joinWithin {
			return false, fmt.Errorf("the member at %s began a cluster, or was chosen to begin one, and can't be joined within %v: see that it runs and can be reached from here; if it is gone for good, start one member with --bootstrap and without --join", p.rival, took.Round(time.Second))
		}
		if p.rival != "" && told != p.rival {
			told = p.rival
			n.log.Info("another member is to begin the cluster: waiting to join it", "at", p.rival)
		} else if told == "" {
			told = "this member"
			n.log.Info("no member of --join belongs to a cluster yet: this member will begin one if that does not change",
				"until", quiet.Add(n.config.BootstrapWait).Format(time.TimeOnly), "join", n.config.Join, "silent", strings.Join(p.silent, "; "))
		}
		// The pause is random, so that two candidates do not block each other again and again.
		if !sleep(ctx, retryEvery/2+rand.N(retryEvery)) {
			return false, ctx.Err()
		}
	}
}

// claimToFound claims to be the founder. It returns the answers of the others, and whether all members that
// yielded in p agree to the claim. If they don't, it withdraws the claim.
func (n *Node) claimToFound(ctx context.Context, p poll, waited time.Duration) (poll, bool, error) {
	d := n.config.Dir
	if ok, err := d.claim(n.config.GRPC); err != nil || !ok {
		p.rival = d.identity().Founder.GRPC
		return p, false, err
	}
	answers := n.poll(ctx, true)
	stands := d.identity().Founder.ID == n.id
	if ctx.Err() == nil && stands && answers.yield >= p.yield && answers.mayFound(waited, n.config.BootstrapWait) {
		n.logFounding(answers)
		return answers, true, nil
	}
	return answers, false, d.withdraw()
}

// logFounding logs why this member begins a cluster.
func (n *Node) logFounding(p poll) {
	if p.yield > 0 && len(p.silent) == 0 {
		n.log.Info("this member begins a cluster: the others of --join are empty, and join it", "others", p.yield)
		return
	}
	n.log.Warn("this member begins a cluster, as --join has led to none in time: if there is one that could not be reached, stop this member, delete its data directory and start it again",
		"waited", n.config.BootstrapWait, "join", n.config.Join, "others", p.yield, "silent", strings.Join(p.silent, "; "))
}
