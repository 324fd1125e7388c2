package vault

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/feature/backup/backupfile"
)

// PieceWriters gives access to the members that each write their own partitions of a backup. Its
// methods are called concurrently.
type PieceWriters interface {
	// Owners returns the names of the members that are up and can back up the given partition.
	Owners(partition uint32) []string
	// Do runs Vault.Do on the given member. It fails if the member stalls, or uses a different backup
	// location (TaskResult.IsElsewhere).
	Do(ctx context.Context, member string, t *Task) (TaskResult, error)
	// TrimPosition returns a PieceInfo.Position that refers to no bucket types but the given ones.
	TrimPosition(position json.RawMessage, bucketTypes []string) json.RawMessage
}

// PiecesBackup writes a backup in piecesFormat, in which each partition is stored by one of its
// owners.
type PiecesBackup struct {
	run     *backupAttempt
	members PieceWriters
	index   *backupIndex
	// chain holds the manifests of the backups that this one builds on. p.base is the index of the
	// newest of them.
	chain     []*Manifest
	base      *backupIndex
	isResumed bool
}

// buildOn implements formatWriter. It skips backups in streamFormat at the chain's end. They lack
// the per-partition markers (PieceInfo.Position) that owners need to find what has changed since.
func (p *PiecesBackup) buildOn(
	ctx context.Context, s *ClusterBackups, chain []*Manifest,
) (base *Manifest, whyNot string, _ error) {
	chain = slices.DeleteFunc(chain, func(m *Manifest) bool { return m.Format != piecesFormat })
	switch {
	case len(chain) == 0:
		return nil, "the owners have not written the last full backup", nil
	case len(chain) >= backupfile.ChainMax:
		return nil, fmt.Sprintf("%d backups build on each other, the limit", len(chain)), nil
	}
	base = chain[len(chain)-1]
	if err := s.checkChain(ctx, base.Name); err != nil {
		return nil, "", err
	}
	x, err := s.vault.readIndex(ctx, base, p.run.Pace)
	if err != nil {
		return nil, "", err
	}
	if err := x.checkCanPrecede(p.run.header); err != nil {
		return nil, err.Error(), nil
	}
	p.chain = chain
	p.base = x
	return base, "", nil
}

// resume implements formatWriter. It keeps the partitions that the interrupted backup completed in its first pass.
func (p *PiecesBackup) resume(ctx context.Context, old *Manifest) (isResumed bool, _ error) {
	r := p.run
	if len(old.Index) == 0 {
		return false, nil
	}
	x, err := r.vault.readIndex(ctx, old, r.Pace)
	if err == nil {
		err = r.vault.checkListed(ctx, old)
	}
	if IsFault(err) {
		return false, nil
	}
	if err != nil || x.Header.CheckTypesKept(r.header) != nil || !slices.Equal(x.Header.Skipped, r.header.Skipped) {
		return false, err
	}
	if x.Header.LacksStrictType(r.header) {
		return false, nil
	}
	if old.Base == "" {
		p.chain = nil
		p.base = nil
	}
	p.index = &backupIndex{Header: x.Header, Rounds: x.Rounds[:1]}
	p.isResumed = true
	r.draft.Parts = old.Parts
	r.draft.Index = old.Index
	r.Note(fmt.Sprintf("resuming the backup of %s after %d partitions",
		old.Started.Format(time.RFC3339), len(x.Rounds[0])))
	return true, nil
}

// write implements formatWriter.
func (p *PiecesBackup) write(ctx context.Context) error {
	r := p.run
	if !p.isResumed {
		p.index = &backupIndex{Header: r.header, Rounds: []piecesByPartition{{}}}
	}
	p.leaveOutDeleted(r.header)
	if err := p.verifyChain(ctx); err != nil {
		return err
	}
	if err := p.writeWhole(ctx); err != nil {
		return err
	}
	present, err := p.refreshTypes(ctx)
	if err != nil {
		return err
	}
	if err := p.index.Header.CheckTypesKept(present); err != nil {
		return fmt.Errorf("during the backup, %w", err)
	}
	r.draft.Totals = p.index.totals()
	return p.putIndex(ctx)
}

// readBack implements formatWriter. The members have already verified their own objects, but might
// have written them to a different location. So readBack checks that this vault lists all the objects.
func (p *PiecesBackup) readBack(ctx context.Context) error {
	if err := p.run.vault.checkListed(ctx, p.run.draft); err != nil {
		return fmt.Errorf("reading the new backup back: %w", err)
	}
	return nil
}

// isInBase implements formatWriter.
func (p *PiecesBackup) isInBase(err error) bool { return errors.Is(err, errVerifying) }

func (p *PiecesBackup) newPackWriter(ctx context.Context) *packWriter {
	return p.run.vault.newPackWriter(ctx, p.run.draft.Cluster, p.run.draft.Name, p.run.Pace)
}

func (p *PiecesBackup) newTask() *Task {
	return &Task{Cluster: p.run.draft.Cluster, Run: p.run.draft.Name, KeyID: p.run.draft.KeyID}
}

// putIndex stores p.index, and updates the draft manifest to refer to it instead of the previous
// index.
func (p *PiecesBackup) putIndex(ctx context.Context) error {
	pack := p.newPackWriter(ctx)
	if err := p.index.encode(pack); err != nil {
		return err
	}
	extents := pack.endStream()
	if err := pack.flush(); err != nil {
		return err
	}
	draft := p.run.draft
	for _, earlier := range draft.Index {
		draft.Parts = slices.DeleteFunc(draft.Parts, func(stored partRef) bool { return stored.Name == earlier.Name })
	}
	draft.Parts = append(draft.Parts, pack.parts...)
	draft.Index = extents
	return nil
}

// checkpoint stores the index and a partial manifest, from which a later attempt can resume.
func (p *PiecesBackup) checkpoint(ctx context.Context) error {
	draft := p.run.draft
	earlier := draft.Index
	if err := p.putIndex(ctx); err != nil {
		return err
	}
	if err := p.run.parts.putDraft(); err != nil {
		return err
	}
	for _, e := range earlier {
		if runOf(e.Name) == draft.Name {
			// Ignore a failure: Prune later deletes the old index together with the backup.
			_ = p.run.vault.store.Delete(ctx, path.Join(draft.Cluster, partsFolder, e.Name))
		}
	}
	return nil
}
