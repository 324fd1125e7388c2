package cluster

import (
	"sync"
	"time"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/ring"
)

const (
	// compareEvery is how often a member without doubts compares its cluster state with others. It
	// can be rare, because each start and each forwarded command compares states too.
	compareEvery = time.Minute
	// disputeRoundsMax is how many comparisons in a row may stay undecided before the member reports
	// that, and gives up the lead. They take about five seconds, enough for the others' logs to catch up.
	disputeRoundsMax = 25
)

// stateComparer is the part of a Node that finds out whether the member's cluster state is that of
// the majority, and discards it if not. It also ends forks of the raft log; see fork.go.
type stateComparer struct {
	*nodeBase
	peers     *peerDirectory
	consensus *consensus
}

func (c *stateComparer) start() { c.running.Go(c.run) }

func (c *stateComparer) run() {
	for {
		if err := c.settle(); err != nil {
			c.fail(err)
			return
		}
		select {
		case <-c.ctx.Done():
			return
		case <-c.doubted:
		case <-time.After(clock.UntilTick(compareEvery)):
		}
	}
}

// settle compares states until no doubt is left, or the node stops. It returns an error if the member must end.
func (c *stateComparer) settle() error {
	for round := 1; ; round++ {
		doubts := c.doubts.Load()
		isSettled, err := c.compare(round)
		if err != nil || c.ctx.Err() != nil {
			return err
		}
		if isSettled && c.doubts.CompareAndSwap(doubts, 0) {
			return nil
		}
		c.doubts.Add(1)
		if round%disputeRoundsMax == 0 {
			served := c.hashedServed()
			event.StateDiffers.Report(c.log, "file", c.config.Dir.Path(datadir.StateFile),
				"version", served.Version, "hash", served.hash(), "contradicts_own_log", c.contradictsLog())
			c.consensus.giveUpLead()
		}
		clock.Sleep(c.ctx, retryEvery)
	}
}

// compare holds one vote on the served state, and one on the state that the member's log has reached.
// Votes don't decide between the sides of a fork.
func (c *stateComparer) compare(round int) (isSettled bool, _ error) {
	isInDoubt := c.DoubtsState()
	if isInDoubt {
		if ok, err := c.ruleOutCorruptLog(round); !ok {
			return false, err
		}
		c.shareFork()
	}
	if c.hasForked(c.State()) {
		return false, c.endFork(round)
	}
	isContradictory := c.contradictsLog()
	served := c.hashedServed()
	ofServed := c.judge(served)
	ofLog := stateUnopposed
	if s := c.consensus.logged.Load(); s == served.State {
		ofLog = ofServed
	} else if s != nil && s.SharesLog(served.State) {
		ofLog = c.judge(newHashedState(s))
	}
	// If the two contradict each other, the one that is not right is wrong.
	isOneRight := ofServed == stateRight || ofLog == stateRight
	if ofServed == stateWrong || ofLog == stateWrong || (isContradictory && isOneRight) {
		if !isInDoubt || c.hasForked(served.State) || !c.State().SharesLog(served.State) {
			return false, nil // A fork may be the cause, which the next round finds out.
		}
		keepsState := ofServed == stateRight && c.State() == served.State
		mayLogBeRight := ofLog == stateRight || (isContradictory && ofLog != stateWrong)
		return false, c.discard(keepsState, mayLogBeRight && ofServed != stateRight)
	}
	if ofServed == stateRight {
		c.confirmed.Store(served.State)
	}
	return !isContradictory && ofServed != stateDisputed && ofLog != stateDisputed, nil
}

// judge asks some storage members, which may include this one, for their votes on s.
func (c *stateComparer) judge(s *hashedState) stateVerdict {
	asked := c.peers.storageMembers()
	votes := make([]stateVote, len(asked))
	var all sync.WaitGroup
	for i, member := range asked {
		all.Go(func() { votes[i] = c.askForVote(member, s.id) })
	}
	all.Wait()
	return countVotes(s.hash(), votes)
}

func (c *stateComparer) askForVote(member ring.MemberID, id state.ID) stateVote {
	if member == c.id {
		return c.voteOn(id)
	}
	addr, ok := c.peers.resolve(member)
	if !ok {
		return stateVote{}
	}
	a, err := c.ask(c.ctx, addr, callState, callRequest{VoteOn: &id})
	if err != nil || a.From != member {
		return stateVote{}
	}
	return a.Vote
}

// otherAddrs returns the addresses of some other storage members.
func (c *stateComparer) otherAddrs() (addrs []string) {
	for _, id := range c.peers.storageMembers() {
		if addr, ok := c.peers.resolve(id); ok && id != c.id {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}
