package vault

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

// verifyEvery is the period in which all data of the earlier backups in a chain is verified once.
// Each incremental backup verifies a share of that data, at least Vault.partBytes.
const verifyEvery = 24 * time.Hour

var errVerifying = errors.New("verifying the earlier backups")

// verifyChain verifies the checksums of the next share of the earlier backups' objects. If that
// share is large, it is divided among the members.
func (p *PiecesBackup) verifyChain(ctx context.Context) error {
	if p.base == nil {
		return nil
	}
	due := p.takeDueParts()
	var members []string
	for partition := range p.index.Header.Partitions {
		members = append(members, p.members.Owners(partition)...)
	}
	slices.Sort(members)
	members = slices.Compact(members)
	if len(members) > 0 && sizeOf(due) > 2*p.run.vault.partBytes {
		due = p.verifyAt(ctx, members, due)
	}
	// Check the remaining objects here. A failure at another member does not prove corruption, because
	// that member may just lack access to the location.
	if err := p.run.vault.verifyParts(ctx, p.run.draft.Cluster, due, p.run.Pace); err != nil {
		return fmt.Errorf("%w: %w", errVerifying, err)
	}
	return nil
}

// verifyUnread reads the earlier backups of each partition for which a task could not read them. It
// fails if they are corrupt.
func (p *PiecesBackup) verifyUnread(ctx context.Context, t *Task, result TaskResult) error {
	base := &taskBase{vault: p.run.vault, task: t, pace: p.run.Pace}
	for _, r := range t.Pieces {
		if result.Pieces[r.Partition].BaseError == "" {
			continue
		}
		chain, err := base.of(ctx, r)
		if err == nil {
			err = chain.ReadLayers()
		}
		if IsFault(err) {
			return fmt.Errorf("%w: %w", errVerifying, err)
		}
	}
	return nil
}

// takeDueParts returns the objects of earlier backups that are next to be verified. Their total
// size is proportional to the time since the last backup.
func (p *PiecesBackup) takeDueParts() (due []partRef) {
	var all []partRef
	for _, m := range p.chain {
		all = append(all, m.Parts...)
	}
	elapsed := p.run.draft.Started.Sub(p.chain[len(p.chain)-1].Started).Abs()
	share := min(1, elapsed.Seconds()/verifyEvery.Seconds())
	bytes := max(int64(share*float64(sizeOf(all))), p.run.vault.partBytes)
	next := p.base.NextToVerify
	for ; bytes > 0 && len(due) < len(all); next++ {
		next %= len(all)
		due = append(due, all[next])
		bytes -= all[next].Size
	}
	p.index.NextToVerify = next % len(all)
	return due
}

// verifyAt divides the given objects among the members for verification. It returns the objects
// assigned to members whose check failed.
func (p *PiecesBackup) verifyAt(ctx context.Context, members []string, parts []partRef) (unverified []partRef) {
	shares := slices.Collect(slices.Chunk(parts, (len(parts)+len(members)-1)/len(members)))
	var tasks sync.WaitGroup
	for i := range shares {
		tasks.Go(func() {
			t := p.newTask()
			t.Verify = shares[i]
			if _, err := p.members.Do(ctx, members[i], t); err == nil {
				shares[i] = nil
			}
		})
	}
	tasks.Wait()
	return slices.Concat(shares...)
}

// verifyParts downloads the given objects and checks their checksums, without decrypting them.
func (v *Vault) verifyParts(ctx context.Context, cluster string, parts []partRef, pace ThrottleFunc) error {
	d := v.newDownload(ctx, cluster, 1, pace)
	for _, p := range parts {
		d.begin(p)
		if err := d.finish(); err != nil {
			return err
		}
	}
	return nil
}
