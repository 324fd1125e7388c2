package entity

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/ringd/ringd/internal/format/mailbox"
)

// prunesMax limits the inboxes that wait to be pruned. Further ones are left to their next review.
const prunesMax = 16384

// prune begins to remove from e's inbox the ids that their senders no longer have.
func (d *deliverer) prune(e *entity, inbox mailbox.Inbox) {
	if len(inbox) == 0 || d.prunes.Load() >= prunesMax || e.isPruning.Swap(true) {
		return
	}
	d.prunes.Add(1)
	d.jobs.add(job{
		group: mailbox.Address{Key: e.Key}, // its own, so that it waits behind no delivery
		run: func(ctx context.Context) {
			defer d.prunes.Add(-1)
			defer e.isPruning.Store(false)
			gone := d.findRemoved(ctx, inbox)
			if d.r.timers.restores.isInProgress() {
				return // a sender may not have been restored yet
			}
			d.r.updateMailbox(e.partition, e.Key, mailboxUpdate{apply: func(b *mailbox.Mailbox) {
				for _, entry := range gone {
					b.Inbox = b.Inbox.Without(entry.Sender, entry.IDs)
				}
			}})
		},
	})
}

// findRemoved returns the ids of an inbox that their senders have removed. It skips senders that
// can't be read.
func (d *deliverer) findRemoved(ctx context.Context, inbox mailbox.Inbox) mailbox.Inbox {
	gone := make(mailbox.Inbox, len(inbox))
	var reads errgroup.Group
	reads.SetLimit(checkingMax)
	for i, entry := range inbox {
		gone[i].Sender = entry.Sender
		reads.Go(func() error {
			if outbox, err := d.r.host.readOutbox(ctx, entry.Sender); err == nil {
				gone[i].IDs = outbox.Lacks(append(slices.Clip(entry.IDs), entry.Begun))
			}
			return nil
		})
	}
	_ = reads.Wait()
	return gone
}
