package vault

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/backup/objects"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// taskParts is the number of stored objects after which a Task starts no further partition. It
// limits the work that is lost if a member fails.
const taskParts = 4

// Task is a member's share of the work for a backup. The member that coordinates the backup sends
// it as JSON.
type Task struct {
	Cluster string `json:"cluster"`
	Run     string `json:"run"`
	KeyID   string `json:"key_id"`
	// Base is the running backup's Manifest.Base. Release 0.5 neither sets nor reads it, and so stores
	// a partition whole instead of comparing it.
	Base string `json:"base,omitempty"`
	// Verify lists objects of earlier backups whose checksums the member must check.
	Verify []partRef `json:"verify,omitempty"`
	// Pieces lists the partitions to back up, in order. The member may stop before the end (see taskParts).
	Pieces []PieceRequest `json:"pieces,omitempty"`
	// BucketTypes lists the types to back up, sorted. NewTypes lists the types that the previous
	// backup did not include.
	BucketTypes []string `json:"bucket_types,omitempty"`
	NewTypes    []string `json:"new_types,omitempty"`
}

// PieceRequest asks a member to back up one partition.
type PieceRequest struct {
	Partition uint32 `json:"partition"`
	// Since is the PieceInfo.Position from the partition's previous backup, if the same member wrote
	// it. Only later changes are read. If Since is empty, the whole partition is.
	Since json.RawMessage `json:"since,omitempty"`
	// FirstRound is the partition's earlier piece in the running backup, if it has one.
	FirstRound *partitionPiece `json:"first_round,omitempty"`
}

// RecordSource calls add(record) for each record requested by r, in the order of records.Compare. It
// returns an UnknownChangesError if it can only read the whole partition, but r.Since is set.
type RecordSource func(ctx context.Context, t *Task, r PieceRequest, add func(*ringdv1.Record) error) (PieceInfo, error)

// PieceInfo is the metadata that a RecordSource returns after reading a partition.
type PieceInfo struct {
	IsFull bool `json:"full,omitempty"`
	// Position is an opaque marker from which the same member can find the partition's later changes.
	Position json.RawMessage `json:"position,omitempty"`
	// Keys is how many keys the owner stores in the partition.
	Keys int64 `json:"keys,omitempty"`
}

// TaskResult is the outcome of a Task.
type TaskResult struct {
	// IsElsewhere is true if the member did nothing because it uses a different backup location: it
	// can't find this backup's draft manifest.
	IsElsewhere bool              `json:"elsewhere,omitempty"`
	Parts       []partRef         `json:"parts,omitempty"`
	Pieces      piecesByPartition `json:"pieces,omitempty"`
	// Failed holds the error of each partition that could not be read.
	Failed map[uint32]string `json:"failed,omitempty"`
}

// KeyID names the key that encrypts new backups.
func (v *Vault) KeyID() string { return v.keys[0].id }

// Do executes t, this member's share of a backup. It buffers one object at a time in memory.
func (v *Vault) Do(ctx context.Context, t *Task, source RecordSource, pace ThrottleFunc) (TaskResult, error) {
	if err := v.checkTask(t); err != nil {
		return TaskResult{}, err
	}
	_, err := v.store.Read(ctx, path.Join(t.Cluster, draftsFolder, t.Run), 0, make([]byte, 1))
	if errors.Is(err, objects.ErrNotFound) {
		// The draft manifest is missing, so this member seems to use another backup location. CheckMark
		// returns an error if the real cause is an unmounted directory.
		return TaskResult{IsElsewhere: true}, v.CheckMark(ctx)
	}
	if err == nil {
		err = v.verifyParts(ctx, t.Cluster, t.Verify, pace)
	}
	if err != nil {
		return TaskResult{}, err
	}
	result := TaskResult{Pieces: make(piecesByPartition), Failed: make(map[uint32]string)}
	pack := v.newPackWriter(ctx, t.Cluster, t.Run, pace)
	w := &pieceWriter{task: t, source: source, pack: pack, base: &taskBase{vault: v, task: t, pace: pace}}
	for _, request := range t.Pieces {
		piece, readErr := w.write(ctx, request)
		if err := cmp.Or(pack.err, ctx.Err()); err != nil {
			return TaskResult{}, err
		}
		if readErr == nil {
			result.Pieces[request.Partition] = piece
		} else {
			result.Failed[request.Partition] = readErr.Error()
		}
		if len(pack.parts) >= taskParts {
			break
		}
	}
	err = pack.flush()
	result.Parts = v.dropUnused(ctx, t.Cluster, pack.parts, result.Pieces)
	return result, err
}

// dropUnused deletes the given objects that hold only data of failed partitions, and returns the
// rest.
func (v *Vault) dropUnused(
	ctx context.Context, cluster string, parts []partRef, written piecesByPartition,
) (used []partRef) {
	isUsed := make(map[string]bool)
	for _, p := range written {
		for _, extent := range p.extents() {
			isUsed[extent.Name] = true
		}
	}
	for _, p := range parts {
		if isUsed[p.Name] {
			used = append(used, p)
		} else {
			// If this fails, Prune deletes the object together with the backup.
			_ = v.store.Delete(ctx, path.Join(cluster, partsFolder, p.Name))
		}
	}
	return used
}

func (v *Vault) checkTask(t *Task) error {
	isValid := isClusterID(t.Cluster) && t.Run != "" && runOf(t.Run) == t.Run
	named := slices.Clone(t.Verify)
	for _, r := range t.Pieces {
		if r.FirstRound != nil {
			named = append(named, r.FirstRound.extents()...)
		}
	}
	for _, p := range named {
		isValid = isValid && p.Size > 0 && partName.MatchString(p.Name)
	}
	if !isValid {
		return errors.New("invalid backup task: it names an object that belongs to no backup")
	}
	if t.KeyID != v.KeyID() {
		return fmt.Errorf("the first encryption key in %s differs from the one that the running backup uses", v.keyFile)
	}
	return nil
}

// sectionWriter writes each non-empty section (one bucket type in one partition) as a separate
// stream.
type sectionWriter struct {
	pack     *packWriter
	sections []sectionLocation
	// out writes the current section, w.open. It is nil between sections.
	out  *backupfile.Writer
	open records.Section
}

func (w *sectionWriter) add(r *ringdv1.Record) (err error) {
	if s := records.SectionOf(r); w.out == nil || s != w.open {
		if err := w.endSection(); err != nil {
			return err
		}
		w.open = s
		w.out, err = backupfile.NewWriter(w.pack, backupfile.Header{})
		if err != nil {
			return err
		}
		w.out.Yielder = w.pack.vault.yielder
	}
	return w.out.Add(r)
}

func (w *sectionWriter) endSection() error {
	if w.out == nil {
		return nil
	}
	err := w.out.End(time.Time{})
	totals := w.out.Totals()
	w.out = nil
	w.sections = append(w.sections, sectionLocation{
		BucketType: w.open.BucketType,
		Partition:  w.open.Partition,
		Changed:    totals.Changed,
		Deleted:    totals.Deleted,
		Extents:    w.pack.endStream(),
	})
	return err
}
