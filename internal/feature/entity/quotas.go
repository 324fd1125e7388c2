package entity

import (
	"bytes"

	"github.com/ringd/ringd/internal/format/callresult"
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
	// smallAnswerBytesMax is the size up to which the answer to a call that has changed nothing is kept.
	smallAnswerBytesMax = 256
	// freeAnswerBytesMax is the size up to which a remembered answer counts as bookkeeping.
	freeAnswerBytesMax = 500
	// anyTime stands for all times in contentBytes, so that postponing something adds no data.
	anyTime = 1_000_000_000_000
)

func (r *serviceRunner) isUnderQuota() bool {
	return r.host.quotas != nil && r.host.quotas.Covers(r.def.BucketType, r.def.Name)
}

// addsData reports whether storing r in place of the given record raises the usage of a quota. The
// log of r must not be trimmed yet.
func (r entityRecord) addsData(stored entityRecord) bool {
	growth := r.contentBytes() - stored.contentBytes() - r.freedBytes
	if growth != 0 {
		return growth > 0
	}
	newCalls, isAppended := bytes.CutPrefix(r.Calls, stored.Calls)
	for c := range (dedupLog{Calls: newCalls}).entries {
		if isAppended && c.outcome == entrySucceeded && len(c.body) > freeAnswerBytesMax {
			return true
		}
	}
	return false
}

// contentBytes returns the size of the encoded record, as a quota measures it. It leaves out
// bookkeeping such as ids and attempts, without which nothing could be delivered or deleted.
func (r entityRecord) contentBytes() int {
	content := entityRecord{State: r.State, Timers: make(map[string]int64, len(r.Timers))}
	for name := range r.Timers {
		content.Timers[name] = anyTime
	}
	for _, m := range r.Outbox {
		bare := mailbox.Message{ID: m.ID, To: m.To, Name: m.Name, Body: m.Body, SentAt: anyTime, RetryAt: anyTime}
		content.Outbox = append(content.Outbox, bare)
	}
	encoded, _ := content.encode() // if this fails, so does the write
	return len(encoded)
}

// freedBy returns how many bytes of the receiver's quotas become free when the sender drops m.
func (r *serviceRunner) freedBy(m mailbox.Message, s mailbox.Sender) int {
	if !r.isUnderQuota() || s.BucketType != r.def.BucketType {
		return 0
	}
	if !r.host.quotas.MakesRoom(s.BucketType, s.From.Service, r.def.Name) {
		return 0
	}
	var sender entityRecord
	empty := sender.contentBytes()
	sender.Outbox = mailbox.Outbox{m}
	return sender.contentBytes() - empty
}

// unkeptAnswer is remembered in place of the large answer to a call that has changed nothing. A retry
// then reads again.
var unkeptAnswer = replica.CallAnswer{Failed: true, Code: "ringd/unkept", Body: []byte("call again")}

// remember adds the exactly-once call t, which has run on the record before, to the log of result.next.
func (r *serviceRunner) remember(t *queuedCall, result *callResult, before entityRecord) (err error) {
	kept := result.answer
	isLarge := len(kept.Body) > smallAnswerBytesMax && !kept.Failed
	isTooLarge := len(kept.Body) > onceAnswerBytesMax && t.IsResendable()
	onlyReads := result.next.sameEntity(before) && len(t.published.messages) == 0
	switch {
	case onlyReads && (isTooLarge || isLarge && r.isUnderQuota()):
		kept = unkeptAnswer
		result.answer.Code = callresult.CodeOnlyRead
	case isTooLarge:
		result.next.dedupLog = result.next.withoutAnswer(t.Request)
		return nil
	}
	if kept.Failed && len(kept.Body) > freeAnswerBytesMax && r.isUnderQuota() {
		kept.Body = kept.Body[:freeAnswerBytesMax] // no quota refuses a call that has failed
	}
	result.next.dedupLog, err = result.next.withCall(t, kept)
	return err
}

// repeatsRead reports whether a member has marked c because its receipt says that an earlier attempt
// has only read. The entity may have forgotten that attempt.
func repeatsRead(c replica.Call) bool { return c.Resent && c.Once && classOf(c.Request) == keyedID }
