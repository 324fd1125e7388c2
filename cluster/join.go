package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
)

const (
	// joinWithin is how long a new member keeps trying to join. The timeout restarts whenever the
	// cluster answers that it has no leader: on a busy machine, elections can fail for longer.
	joinWithin = 60 * time.Second
	// joinQuiet is how long a member tries to join before it logs a warning. A new cluster has no
	// leader for a few seconds.
	joinQuiet = 5 * time.Second
	// succeedEvery is how often a member that replaces a lost member of the same name retries its
	// join while the name is still taken. Each attempt makes the receiver compute a rebalancing
	// plan.
	succeedEvery = 2 * time.Second
)

// errNotAdmitted is returned when a join times out without being either accepted or refused.
var errNotAdmitted = errors.New("no member of --join admitted this member")

// join asks the members at the addresses of --join to let this member in, until one does so or refuses
// permanently.
func (f *bootstrapper) join(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	giveUp := time.AfterFunc(joinWithin, cancel)
	defer giveUp.Stop()
	last := errors.New("--join names only this member itself")
	began, warned := clock.Now(), false
	waits := make(map[string]*commitTimeoutBackoff)
	for {
		var nameTaken error
		for _, addr := range f.searchAddrs(ctx) {
			if waits[addr] == nil {
				waits[addr] = new(commitTimeoutBackoff)
			}
			answer, err := f.askToJoin(ctx, addr, waits[addr])
			if err == nil {
				s, err := state.Decode(answer.State)
				if err != nil {
					return err
				}
				f.peers.addSeeds(answer.Gossip)
				f.consensus.setRolesHeard(answer.Roles)
				if err := f.serve(s); err != nil {
					return err
				}
				return f.config.Dir.SetCluster(s.ClusterID, false)
			}
			last = fmt.Errorf("joining at %s: %w", addr, err)
			isNameTaken := replica.ReasonOf(err) == replica.ReasonNameTaken
			switch {
			case isNameTaken && f.config.Succeeds, successorWaits(err):
				nameTaken = err
			case isNameTaken && f.rejoins(): // The gateway's former process may not have been silent for long enough.
			case state.IsRefusal(err):
				return last
			}
			if isElecting(err) || nameTaken != nil {
				giveUp.Reset(joinWithin)
			}
		}
		waited, pause := clock.Now().Sub(began), retryEvery
		if nameTaken != nil {
			f.waitFor("the member of this name to be replaced, as the data directory is empty: "+nameTaken.Error(), "")
			pause = succeedEvery
		} else {
			f.waitFor("a member of --join to admit this one to its cluster", last.Error())
		}
		if waited > joinQuiet && !warned && f.config.Expect == 0 {
			warned = true
			event.JoinPending.Report(f.log, "error", last)
		}
		if !clock.Sleep(ctx, pause) {
			return fmt.Errorf("%w within %v: %w", errNotAdmitted, waited.Round(time.Second), last)
		}
	}
}

func (f *bootstrapper) askToJoin(
	ctx context.Context, addr string, wait *commitTimeoutBackoff,
) (a callResponse, err error) {
	err = wait.try(ctx, func(ctx context.Context) error {
		a, err = f.ask(ctx, addr, callJoin, callRequest{Member: new(f.member()), Succeeds: f.config.Succeeds, Rejoins: f.rejoins()})
		return err
	})
	return a, err
}

// rejoins reports whether this member is a gateway that has reset its directory.
func (f *bootstrapper) rejoins() bool { return f.config.Dir.RejoinAt() != "" }

// admit adds the member that has sent callJoin.
func (n *Node) admit(ctx context.Context, q callRequest) error {
	if q.Member == nil {
		return replica.Invalid("member", "is missing")
	}
	if n.consensus.roles() == nil {
		return errNoLeader // This member is starting.
	}
	if err := n.State().CheckFitsAccounts(*q.Member); err != nil {
		return err
	}
	if err := n.checkAddressIsFree(ctx, *q.Member); err != nil {
		return err
	}
	var err error
	switch {
	case q.Rejoins, q.Member.Role == state.RoleGateway && !q.Succeeds:
		err = n.freeGatewayName(ctx, *q.Member)
	case q.Succeeds:
		err = n.freeName(*q.Member)
	default:
		err = n.succeedIfRemovalStaged(ctx, *q.Member)
	}
	if err == nil {
		err = n.consensus.apply(ctx, n.State().Admitting(*q.Member, n.callerCertificate(ctx)))
	}
	if reason := replica.ReasonOf(err); reason == replica.ReasonLeft || reason == replica.ReasonRemoved {
		return errNoLeader // The error may mean that this member was removed; the caller would apply it to itself.
	}
	if _, isKnown := n.State().Members[q.Member.ID]; err == nil && !isKnown {
		return errNoLeader // This member's state is not the leader's, and the caller must not begin with it.
	}
	return err
}

// isElecting reports whether err is the answer of a cluster that has no leader, or has just lost it.
func isElecting(err error) bool {
	return replica.ReasonOf(err) == replica.ReasonNoLeader || replica.KindOf(err) == replica.KindUnknown
}
