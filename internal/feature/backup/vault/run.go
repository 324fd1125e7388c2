package vault

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringd/ringd/internal/feature/backup/backingup"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/extsort"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// Job says what to back up, and how.
type Job struct {
	Cluster records.BulkClient
	// Scratch takes the keys and values that transactions use during the backup, if they don't fit into memory.
	Scratch extsort.Space
	// Header returns the header of a full backup that begins now. See backingup.NewHeader.
	Header func(context.Context) (backupfile.Header, error)
	// Now returns the local time.
	Now func() time.Time
	// Members returns the members that can back up their own partitions using the encryption key keyID.
	// If it is nil or returns nil, all records are read through Job.Cluster instead.
	Members func(ctx context.Context, h backupfile.Header, keyID string) PieceWriters

	// Full forces a full backup. A full backup is also made if FullEvery is not 0, and the newest full
	// backup is at least that old.
	Full      bool
	FullEvery time.Duration
	// ResumeWithin is the maximum age of an unfinished backup that is resumed. If it is 0, the
	// backup always starts from scratch.
	ResumeWithin time.Duration

	// Token is stored in the manifest, so that [Vault.Check] can recognize the cluster's own backups.
	// It is empty in a manual backup.
	Token string
	// NumberAbove is an exclusive lower bound on the backup's number. It holds even if the location has
	// lost backups.
	NumberAbove int
	// RefusesForeign makes the backup fail with ErrForeign if, when it finishes, the vault has a backup
	// numbered above NumberAbove with a different Token.
	RefusesForeign bool
	// Confirm returns an error if this member is no longer responsible for the scheduled backup. It is
	// first called once the backup has reserved its number. It may be nil.
	Confirm func(context.Context) error
	// FoundDamage, if not nil, is called with the cause if the previous backup turns out to be corrupt.
	FoundDamage func(error)

	// Pace is called with the number of bytes that are read from the cluster and from the store.
	Pace ThrottleFunc
	// Progress, if not nil, is called after each page that is read through Job.Cluster. It receives the
	// numbers of completed and total sections (one per bucket type and partition).
	Progress func(p records.Page, complete, sections int)
	// Note receives messages for the operator, for example when a backup is resumed, retries
	// partitions, or unexpectedly has to be a full backup.
	Note func(string)
}

// Make adds a backup, reads it back, and returns its manifest. If the store fails in the last step,
// the backup may exist despite the error. If it exists, it is complete.
func (v *Vault) Make(ctx context.Context, job Job) (*Manifest, error) {
	if err := v.CheckMark(ctx); err != nil {
		return nil, err
	}
	r := &backupAttempt{Job: job, vault: v}
	m, err := r.make(ctx)
	if r.draft != nil && r.draft.Base != "" && IsFault(err) {
		job.Note(fmt.Sprintf("making a full backup, because the backup of changes can't be used: %v", err))
		if r.content.isInBase(err) {
			r.reportDamage(ctx, err)
		}
		job.Full = true
		return (&backupAttempt{Job: job, vault: v, damaged: r.draft.Base}).make(ctx)
	}
	return m, err
}

// backupAttempt is one attempt at a backup.
type backupAttempt struct {
	Job
	vault   *Vault
	header  backupfile.Header
	content formatWriter
	draft   *Manifest
	parts   *partWriter
	// damaged names the backup that an earlier attempt tried and failed to use as its base, if any.
	damaged string
}

// formatWriter writes the records of a backup in either streamFormat or piecesFormat.
type formatWriter interface {
	// buildOn picks the backup in chain on which to base an incremental backup. If none is suitable, it
	// returns nil and the reason.
	buildOn(ctx context.Context, s *ClusterBackups, chain []*Manifest) (base *Manifest, whyNot string, _ error)
	// resume continues the unfinished backup with the given manifest, unless it is corrupt or has
	// different bucket types.
	resume(ctx context.Context, old *Manifest) (isResumed bool, _ error)
	// write writes the remaining records, and sets the manifest's Totals.
	write(ctx context.Context) error
	// readBack checks that the objects listed in the new manifest were stored.
	readBack(ctx context.Context) error
	// isInBase reports whether err concerns an earlier backup, rather than data stored by this attempt.
	isInBase(err error) bool
}

func (r *backupAttempt) chooseFormat(ctx context.Context) {
	r.content = &streamFormatWriter{backupAttempt: r}
	r.draft.Format = streamFormat
	if r.Members == nil {
		return
	}
	if members := r.Members(ctx, r.header, r.draft.KeyID); members != nil {
		r.content = &PiecesBackup{run: r, members: members}
		r.draft.Format = piecesFormat
	}
}

// afterPage reports progress and applies throttling after page p was read through the client API.
func (r *backupAttempt) afterPage(ctx context.Context, p records.Page, completeSections int) error {
	if p.IsTypeDeleted {
		r.Note(backingup.DeletedTypeNote(p))
	}
	if r.Progress != nil {
		r.Progress(p, completeSections, len(r.header.BucketTypes)*int(r.header.Partitions))
	}
	size := 0
	for _, record := range p.Records {
		size += proto.Size(record)
	}
	return r.Pace.after(ctx, size)
}

func (r *backupAttempt) make(ctx context.Context) (*Manifest, error) {
	if err := r.begin(ctx); err != nil {
		return nil, err
	}
	if err := r.content.write(ctx); err != nil {
		return nil, err
	}
	ended := r.Now()
	stored, err := r.flush(ctx)
	if err != nil {
		return nil, err
	}
	if r.Now().Before(stored) && stored.Nanosecond() == 0 {
		stored = stored.Add(time.Second) // the local clock is behind the store's, whose time may be rounded down
	}
	r.draft.Ended = slices.MaxFunc([]time.Time{ended, stored}, time.Time.Compare).UTC()
	if err := r.content.readBack(ctx); err != nil {
		return nil, err
	}
	if r.draft.Base == "" {
		if err := r.vault.renewMark(ctx); err != nil {
			return nil, err
		}
	}
	if err := r.checkNotOvertaken(ctx); err != nil {
		return nil, err
	}
	return r.draft, r.commit(ctx)
}

// begin chooses the backup's format and base, and resumes an unfinished backup if possible. It
// reserves the backup's number by storing a draft manifest.
func (r *backupAttempt) begin(ctx context.Context) (err error) {
	began, started := time.Now(), r.Now()
	r.header, err = r.Header(ctx)
	if err != nil {
		return err
	}
	cluster := r.header.Cluster
	if !isClusterID(cluster) {
		return fmt.Errorf("the cluster's id %.40q is not a UUID, so it can't be the name of a backup folder", cluster)
	}
	s, err := r.vault.clusterBackups(ctx, cluster)
	if err != nil {
		return err
	}
	drafts, err := r.vault.list(ctx, cluster, draftsFolder)
	if err != nil {
		return err
	}
	r.header.Number = max(lastNumber(s.listed), lastNumber(drafts), r.NumberAbove) + 1
	r.header.Started = started.UTC()
	r.draft = &Manifest{
		Cluster: cluster,
		Name:    newRunName(r.header.Number),
		ID:      r.header.ID,
		KeyID:   r.vault.keys[0].id,
		Started: r.header.Started,
		Damaged: r.damaged,
		Token:   r.Token,
	}
	r.parts = &partWriter{ctx: ctx, vault: r.vault, draft: r.draft, pace: r.Pace}
	r.chooseFormat(ctx)
	if err := r.chooseBase(ctx, s); err != nil {
		return err
	}
	isResumed, err := r.resumeNewest(ctx, s, drafts)
	if err != nil {
		return err
	}
	stored, err := r.flush(ctx)
	if err == nil {
		err = r.checkNumber(ctx)
	}
	if err == nil && r.Confirm != nil {
		err = r.Confirm(ctx)
	}
	if err != nil || isResumed {
		return err
	}
	if byStore := stored.Add(-time.Since(began)); started.Sub(byStore) > clocksAgreeWithin {
		r.draft.Started = byStore.UTC()
	}
	return nil
}

// checkNumber fails if a concurrent backup has reserved the same number. Each backup checks after
// storing its draft manifest, so the later of the two sees the other. Drafts are listed before
// final manifests, because a backup stores its final manifest before it deletes its draft.
func (r *backupAttempt) checkNumber(ctx context.Context) error {
	own := r.draft
	isRival := func(l *manifestEntry) bool { return runOf(l.Name) != own.Name && numberOf(l.Name) == own.Number() }
	for _, folder := range []string{draftsFolder, backupsFolder} {
		all, err := r.vault.list(ctx, own.Cluster, folder)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(all, isRival) {
			return fmt.Errorf("another backup has taken the number %d at the same time: try again", own.Number())
		}
	}
	return nil
}

// clocksAgreeWithin is how far the local clock may appear to be ahead of the object store's before
// it is distrusted. The store's timestamps may be rounded to whole seconds.
const clocksAgreeWithin = 2 * time.Second

func lastNumber(all []*manifestEntry) int {
	if len(all) == 0 {
		return 0
	}
	return numberOf(all[len(all)-1].Name)
}

// chooseBase makes this backup incremental to the newest one in s, unless a full backup is due or
// needed.
func (r *backupAttempt) chooseBase(ctx context.Context, s *ClusterBackups) error {
	if r.Full || len(s.listed) == 0 {
		return nil
	}
	var base *Manifest
	var whyNot string
	manifests, err := s.lineage(ctx, s.listed[len(s.listed)-1].Name)
	if err == nil {
		if r.FullEvery > 0 && r.Now().Sub(manifests[0].Started).Abs() >= r.FullEvery {
			return nil
		}
		if manifests[0].KeyID != r.draft.KeyID {
			r.Note("making a full backup, because the key is new")
			return nil
		}
		base, whyNot, err = r.content.buildOn(ctx, s, manifests)
	}
	if IsFault(err) {
		r.Note(fmt.Sprintf("making a full backup, because the last one can't be used: %v", err))
		r.reportDamage(ctx, err)
		r.draft.Damaged = s.listed[len(s.listed)-1].Name
		return nil
	} else if err != nil {
		return err
	}
	if base == nil {
		r.Note(whyNot + ": this one is a full backup")
		return nil
	}
	r.header.Base = base.ID
	r.draft.Base = base.Name
	return nil
}

// reportDamage passes err to FoundDamage, unless the cause is merely a missing key, a newer format,
// or an unmounted directory.
func (r *backupAttempt) reportDamage(ctx context.Context, err error) {
	if r.FoundDamage != nil && IsCorruption(err) && r.vault.CheckMark(ctx) == nil {
		r.FoundDamage(err)
	}
}

// resumeNewest continues the newest unfinished backup, if it is recent, and compatible with this
// attempt's base, key and format.
func (r *backupAttempt) resumeNewest(
	ctx context.Context, s *ClusterBackups, drafts []*manifestEntry,
) (isResumed bool, _ error) {
	if r.ResumeWithin == 0 || lastNumber(drafts) <= lastNumber(s.listed) {
		return false, nil
	}
	last := drafts[len(drafts)-1]
	if err := s.read(ctx, draftsFolder, last); err != nil || last.fault != nil {
		return false, err
	}
	old := last.manifest
	if old.Token != "" && r.Token != "" && old.Token != r.Token {
		return false, nil // another token: a clone of this cluster may have started that backup
	}
	isAlike := (old.Base == "" || old.Base == r.draft.Base) && old.KeyID == r.draft.KeyID &&
		old.Format == r.draft.Format
	if !isAlike || r.Now().Sub(old.Started).Abs() > r.ResumeWithin {
		return false, nil
	}
	if isResumed, err := r.content.resume(ctx, old); !isResumed {
		return false, err
	}
	r.draft.ID = old.ID
	r.draft.Base = old.Base
	r.draft.Started = old.Started
	r.draft.Damaged = cmp.Or(r.draft.Damaged, old.Damaged)
	return true, nil
}

// flush stores the buffered data and the draft manifest. It returns the draft's modification time
// according to the object store.
func (r *backupAttempt) flush(ctx context.Context) (time.Time, error) {
	if err := r.parts.flush(); err != nil {
		return time.Time{}, err
	}
	drafts, err := r.vault.list(ctx, r.draft.Cluster, draftsFolder)
	if err != nil {
		return time.Time{}, err
	}
	own := find(drafts, r.parts.lastDraft)
	if own == nil {
		return time.Time{}, fmt.Errorf("the listing of %s lacks the draft manifest that was just stored there", r.vault)
	}
	// Check read access now, so that a backup with write-only credentials fails before it uploads any
	// data.
	if _, err := r.vault.readManifest(ctx, r.draft.Cluster, draftsFolder, own.Entry); err != nil {
		return time.Time{}, fmt.Errorf("reading the new backup back: %w", err)
	}
	return own.Stored, nil
}

// commit stores the final manifest. If the process was suspended for a long time, Prune may have
// removed the backup's base or its data meanwhile. In that case, commit deletes the manifest again
// and fails.
func (r *backupAttempt) commit(ctx context.Context) error {
	v, m := r.vault, r.draft
	if err := v.putManifest(ctx, backupsFolder, m.Name, m); err != nil {
		return err
	}
	s, err := v.clusterBackups(ctx, m.Cluster)
	if err != nil {
		return err
	}
	sizes, err := v.partSizes(ctx, m.Cluster)
	if err != nil {
		return err
	}
	if _, err = s.lineage(ctx, m.Name); err == nil {
		err = v.checkSizes(m, sizes)
	}
	if IsFault(err) {
		return errors.Join(fmt.Errorf("reading the new backup back: %w", err),
			v.store.Delete(ctx, path.Join(m.Cluster, backupsFolder, m.Name)))
	} else if err != nil {
		return err
	}
	if err := v.putCopies(ctx, m); err != nil {
		r.Note(fmt.Sprintf("the backup is complete, but has no copies of its manifest and index: %v", err))
	}
	r.parts.deleteDraft(r.parts.lastDraft)
	r.parts.deleteDraft(m.Name)
	return nil
}
