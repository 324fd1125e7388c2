package entity

import (
	"crypto/sha256"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// This file keeps the answer to an exactly-once call from other users who know its request id.

// userHash identifies the user of a call in dedupLog.Users. It is zero if the user is not known,
// because a release before 0.7 has written the record since.
type userHash [userHashBytes]byte

const userHashBytes = 8

func hashUser(name string) userHash {
	sum := sha256.Sum256([]byte(name))
	return userHash(sum[:userHashBytes])
}

// errAnotherUser is no definite refusal, because one caller's attempts differ in their user if
// accounts were turned on in between.
var errAnotherUser = errNotRemembered("the entity has executed a call with this request id for another user")

// withCall is like dedupLog.with, and also records the user of t.
func (o dedupLog) withCall(t *queuedCall, a replica.CallAnswer) (dedupLog, error) {
	next, err := o.with(t.Request, a)
	if err == nil {
		user := hashUser(t.User)
		next.Users = append(o.paddedUsers(), user[:]...)
	}
	return next, err
}

// paddedUsers returns a copy of o.Users that has a hash for each entry of o.Calls.
func (o dedupLog) paddedUsers() []byte {
	calls := o.count() - len(o.Spent)/idBytes
	users := make([]byte, calls*userHashBytes)
	copy(users, o.Users)
	return users
}

// isOfAnotherUser reports whether the log has an answer to the request that the given user must not get.
func (o dedupLog) isOfAnotherUser(request causal.RequestID, user string) bool {
	allowed := []userHash{{}, hashUser(user)}
	for c := range o.entries {
		if c.request == request && !slices.Contains(allowed, c.user) {
			return true
		}
	}
	return false
}
