package request

import (
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/replica"
)

// This file hides from the limits that the Redis port joins the commands of a pipeline, and that it
// repeats refused calls.

// errJoinedUnderRate makes the Redis port send the commands of a call one by one. No client gets it.
var errJoinedUnderRate = replica.Errorf(replica.KindInvalid, "joining commands: a rate limit has to count them one by one")

// checkJoined returns an error if a rate would treat the joined commands of a Redis call differently
// from single ones.
//
// Transactions across keysets each count as a request, so they are joined only without a rate. Commands
// on one keyset are one write. They stay together unless their work would leave a debt, for which the
// commands after them would be refused.
func (c *call) checkJoined() error {
	r, isRedis := c.request.(*RedisCall)
	switch {
	case !isRedis || !r.IsDivisible:
	case r.IsJoined && c.core.pacer.HasRate(c.ticket):
		return errJoinedUnderRate
	case c.ticket.Work > 1 && !c.core.pacer.CanAfford(c.ticket):
		return errJoinedUnderRate
	}
	return nil
}

// isRedisAttempt reports whether the call comes from Pipeline.BeginRedis.
func (c *call) isRedisAttempt() bool {
	_, isRedis := c.request.(*RedisCall)
	return isRedis && c.pipeline != nil
}

// CountRedisFailure counts a command as refused, if err comes from a limit. The caller of
// Pipeline.BeginRedis calls it for each error that it passes on to its client.
func (s Session) CountRedisFailure(err error) {
	s.core.pacer.CountLastAttempt(admission.Ticket{User: s.User(), BucketType: state.RedisType}, err)
}

// CountPublishFailure is like CountRedisFailure, for an error of Session.PublishOn.
func (s Session) CountPublishFailure(err error) {
	s.core.pacer.CountLastAttempt(ticketOf(s.User(), allTopics), err)
}
