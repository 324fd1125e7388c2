package plants

// The plants in this file break messages between entities (internal/feature/entity/DESIGN.md).
var messages = []Plant{
	{
		Name:    "refusal-undoes-its-batch-in-memory",
		Mistake: "after a refused message, the receiver forgets the changes of the batch's earlier messages, and its next write loses them",
		Edits: []Edit{{
			File: "internal/feature/entity/receive.go",
			Old:  "e.restore(r.next)",
			New:  "e.restore(before)",
		}},
		Tested: &Tested{Package: "./internal/feature/entity", Test: "TestRefusalKeepsTheChangesOfEarlierMessagesInItsBatch"},
	},
	{
		Name:    "failed-handler-sends",
		Mistake: "the messages of a handler that has failed are stored without its change",
		Edits: []Edit{{
			File: "internal/feature/entity/strict.go",
			Old:  "return before, e.restore(before)",
			New:  "before.Outbox = slices.Concat(before.Outbox, e.sent)\nreturn before, e.restore(before)",
		}},
		Tested: &Tested{Package: "./internal/feature/entity", Test: "TestMessageIsStoredWithTheChangeOrNotAtAll"},
	},
	{
		Name:    "refused-message-leaves-the-outbox",
		Mistake: "a receiver reports a refused message as handled, so its sender removes it",
		Edits: []Edit{{
			File: "internal/feature/entity/receive.go",
			Old:  "answer.Refused = m.ID",
			New:  "answer.Handled = append(answer.Handled, m.ID)",
		}},
		Tested: &Tested{Package: "./internal/feature/entity", Test: "TestRefusedMessageBlocksOnlyItsReceiver"},
	},
	{
		Name:    "receiver-without-a-record-handles-messages",
		Mistake: "a receiver writes on the condition that its key is absent, which holds again once another copy's record has expired",
		Edits: []Edit{{
			File: "internal/feature/entity/receive.go",
			Old:  "t.isDelivery() && !e.isStored",
			New:  "false",
		}},
		Tested: &Tested{Package: "./internal/feature/entity", Test: "TestLateWriteOfAReceiverFailsAfterItsRecordHasExpired"},
	},
	{
		Name:    "receiver-forgets-ids-still-in-the-outbox",
		Mistake: "a receiver prunes an id that its sender has not removed, so the message takes effect twice",
		Edits: []Edit{{
			File: "internal/feature/entity/prune.go",
			Old:  "outbox.Lacks(",
			New:  "outbox[:0].Lacks(",
		}},
		Tested: &Tested{Package: "./internal/feature/entity", Test: "TestDeletedReceiverRecognisesADuplicateAfterALongOutage"},
	},
	{
		Name:    "receiver-shares-an-older-read",
		Mistake: "a receiver joins a read of the outbox that has begun, and handles a message again that it has forgotten",
		Edits: []Edit{{
			File: "internal/feature/entity/outbox_reads.go",
			Old:  "read.outbox, read.err = h.getOutbox(s)\n",
			New:  "read.outbox, read.err = h.getOutbox(s)\nif late, _ := h.outboxes.join(s); h.outboxes.begin(s) == late {\nlate.outbox, late.err = read.outbox, read.err\nclose(late.done)\n}\n",
		}},
		Tested: &Tested{Package: "./internal/feature/entity", Test: "TestReceiverSharesNoReadThatHasBegun"},
	},
	{
		Name:    "outbox-expires-with-its-sender",
		Mistake: "the record of a deleted entity expires although its messages wait",
		Edits: []Edit{{
			File: "internal/feature/entity/record.go",
			Old:  "len(r.Timers) == 0 && !r.HasMessages()",
			New:  "!r.needsWake()",
		}},
		Tested: &Tested{Package: "./internal/feature/entity", Test: "TestMessagesOutliveTheirSender"},
	},
	{
		Name:    "waiting-sender-is-not-listed",
		Mistake: "only its member's memory knows of a waiting message, so a failover leaves it undelivered",
		Edits: []Edit{{
			File: "internal/feature/entity/waiting.go",
			Old:  "e.runner.timers.add(ctx, e.Key, next.Waiting, true)",
			New:  "ctx.Err()",
		}},
		Tested: &Tested{Package: "./internal/feature/entity", Test: "TestWaitingMessagesOutliveTheirMember"},
	},
	{
		Name:    "restored-sender-expires",
		Mistake: "a deleted sender forgets that its messages were restored, so a later restore sends them again",
		Edits: []Edit{{
			File: "internal/feature/entity/strict.go",
			Old:  " && next.Restores == 0",
			New:  "",
		}},
		Tested: &Tested{Package: "./internal/feature/entity", Test: "TestRestoredMessagesAreNotRestoredAgainMuchLater"},
	},
}
