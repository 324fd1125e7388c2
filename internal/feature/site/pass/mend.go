package pass

import (
	"cmp"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// MendMode selects what a session does about writes that exist only at the receiving site of a one-way
// link.
type MendMode uint8

// MendDryRun only finds the writes made at the receiving site. MendNow also discards them.
const (
	MendDryRun MendMode = iota + 1
	MendNow
)

// roundsMax is the maximum number of times that a pendingRevert sends its request to the owners.
const roundsMax = 4

// mend finds the writes that only the receiving site has, in all of the session's key ranges, and
// discards them unless this is a dry run. It stops at the first failure.
func (s *Session) mend() {
	all := &s.verdict
	all.CellsLeft = len(s.cells)
	for _, c := range s.cells {
		c.audit(s.config.Mend == MendDryRun, &all.Found, func(err *replica.Error) {
			all.CellsLeft--
			all.Err = cmp.Or(all.Err, err)
		})
	}
}

// revert sends m, a request to discard this site's own writes, to the partition's owners, and
// replies with their merged answers.
func (c *cell) revert(m replica.Revert, reply func(replica.Message)) {
	up, _, err := c.p.reachable()
	switch owners := c.s.config.Cluster.Owners(c.p.id); {
	case err != nil:
		reply(replica.Failure{Err: err})
	case !m.DryRun && c.s.config.HasSentOn:
		// A third site may already have a write that would be discarded here. That copy would later
		// supersede the restored older value at all sites.
		reply(replica.Failure{Err: replica.Errorf(replica.KindPrecondition,
			"can't discard the receiving site's own writes: it has sent the type to a third site, from which they could come back. Link the bucket type both ways instead, and overwrite the wrong values")})
	case !m.DryRun && len(up) < len(owners):
		reply(replica.Failure{Err: replica.Errorf(replica.KindUnavailable,
			"%d of the %d owners of partition %d can be reached, but discarding the receiver's own writes needs all of them",
			len(up), len(owners), c.p.id)})
	default:
		r := &pendingRevert{cell: c, request: m, owners: up, reply: reply, listed: make(map[replica.Key]bool)}
		r.askOwners(1)
	}
}

// pendingRevert is a replica.Revert (a request to discard this site's own writes) in progress at
// all owners. Until the last owner has applied it, a repair can copy a write back to an owner that
// has already discarded it. So the request is repeated until no owner has anything left to discard.
type pendingRevert struct {
	*cell
	request replica.Revert
	owners  []ring.MemberID
	reply   func(replica.Message)

	answer replica.RevertAnswer
	// listed is the set of the keys in r.answer.Keys.
	listed map[replica.Key]bool
}

func (r *pendingRevert) askOwners(round int) {
	waiting, hasReverted := len(r.owners), false
	var failure *replica.Error
	decide := func(err *replica.Error) {
		waiting--
		failure = cmp.Or(failure, err)
		switch {
		case waiting > 0:
		case failure != nil:
			r.reply(replica.Failure{Err: failure})
		case r.request.DryRun || !hasReverted:
			r.reply(r.answer)
		case round == roundsMax:
			r.reply(replica.Failure{
				Err: replica.Errorf(replica.KindUnavailable,
					"discarding the receiver's own writes in partition %d: repair between owners keeps restoring them",
					r.p.id),
			})
		default:
			r.askOwners(round + 1)
		}
	}
	for _, id := range r.owners {
		r.p.ask(id, r.request, expect(decide, func(a replica.RevertAnswer) {
			hasReverted = hasReverted ||
				slices.ContainsFunc(a.Keys, func(d replica.Divergence) bool { return !d.IsForeign })
			r.join(a)
			decide(nil)
		}))
	}
}

func (r *pendingRevert) join(a replica.RevertAnswer) {
	r.answer.Known = r.answer.Known.Join(a.Known)
	for _, d := range a.Keys {
		if !r.listed[d.Key] {
			r.listed[d.Key] = true
			r.answer.Keys = append(r.answer.Keys, d)
		}
	}
}
