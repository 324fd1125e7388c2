package entity

import (
	"github.com/ringd/ringd/internal/format/mailbox"
	"github.com/ringd/ringd/replica"
)

// This file decides which writes of an entity a storage quota may refuse, and keeps reads from using one up.

// Quotas knows the storage quotas and their usage.
type Quotas interface {
	// Covers reports whether the bucket has a quota.
	Covers(bucketType, bucket string) bool
	// MakesRoom reports whether every used-up quota that covers the second bucket also covers the first.
	MakesRoom(bucketType, freed, written string) bool
}

const (
	// timerOverhead and messageOverhead are the stored bytes besides names and bodies.
	timerOverhead   = len(`"":1234567890123,`)
	messageOverhead = len(`{"id":"","to":"/","name":"","body":,"sent_at":1234567890123,"retry_at":1234567890123},`)
	// smallAnswerBytesMax is the size up to which a remembered answer counts as bookkeeping.
	smallAnswerBytesMax = 256
)

// addsData reports whether storing r in place of the given record raises the usage of a quota. It
// ignores bookkeeping such as ids and attempts, without which nothing could be delivered or deleted.
func (r entityRecord) addsData(stored entityRecord) bool {
	growth := r.contentBytes() - stored.contentBytes() - r.freedBytes
	if growth != 0 {
		return growth > 0
	}
	return len(r.Calls)-len(stored.Calls) > 2*smallAnswerBytesMax // an entry also has an id and a code
}

// contentBytes returns the stored size of the state, the timers and the outgoing messages.
func (r entityRecord) contentBytes() int {
	bytes := len(r.State)
	for name := range r.Timers {
		bytes += timerOverhead + len(name)
	}
	for _, m := range r.Outbox {
		bytes += storedBytesOf(m)
	}
	return bytes
}

func storedBytesOf(m mailbox.Message) int {
	return messageOverhead + len(m.ID) + len(m.To.Service) + len(m.To.Key) + len(m.Name) + len(m.Body)
}

// freedBy returns how many bytes of the receiver's quotas become free when the sender drops m.
func (r *serviceRunner) freedBy(m mailbox.Message, s mailbox.Sender) int {
	if r.host.quotas == nil || s.BucketType != r.def.BucketType {
		return 0
	}
	if !r.host.quotas.MakesRoom(s.BucketType, s.From.Service, r.def.Name) {
		return 0
	}
	return storedBytesOf(m)
}

// unkeptAnswer is remembered in place of the large answer to a call that has changed nothing. A retry
// then reads again. Releases before 0.7 report it as the handler's error, which also means no change.
var unkeptAnswer = replica.CallAnswer{Failed: true, Code: "ringd/unkept", Body: []byte("call again")}

// answerToRemember returns what the log keeps of the exactly-once call t, which has run on the record before.
func (r *serviceRunner) answerToRemember(t *queuedCall, result callResult, before entityRecord) replica.CallAnswer {
	isLarge := len(result.answer.Body) > smallAnswerBytesMax && !result.answer.Failed
	if !isLarge || r.host.quotas == nil || !r.host.quotas.Covers(r.def.BucketType, r.def.Name) {
		return result.answer
	}
	if result.next.sameEntity(before) && len(t.published.messages) == 0 {
		return unkeptAnswer
	}
	return result.answer
}
