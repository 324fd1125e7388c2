package backupfile

import (
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// checkersMax is how many sections Salvage reads concurrently.
const checkersMax = 4

// Loss describes records that a backup of a damaged chain has lost.
type Loss struct {
	// Number and IsFull describe the backup.
	Number int
	IsFull bool
	Cause  error
	// Sections has the sections that may lack records, sorted.
	Sections []records.Section
	// IntactBytes is the size of what is left of the damaged file or section.
	IntactBytes int64
	// IsReplaced is true if a later backup has a full copy of the sections. Their values are then
	// complete, and only deletions may be lost.
	IsReplaced bool
}

// SalvageConfig configures Chain.Salvage.
type SalvageConfig struct {
	// Sections has the sections that will be read, sorted.
	Sections []records.Section
	// WithDeletions is true if the reader needs deletions, and so the data that WithoutReplaced omits.
	WithDeletions bool
	// Lost has the backups that are missing from the chain, oldest first, without Loss.Sections.
	Lost []Loss
	// IsCorruption tells lost data from a failing store. Any other error ends the salvage.
	IsCorruption func(error) bool
}

// salvage is the state of one call of Chain.Salvage, which goes from the newest backup to the oldest.
type salvage struct {
	SalvageConfig
	// isReplaced has the sections of which a later layer has an intact, full copy.
	isReplaced    map[records.Section]bool
	hasLaterLayer bool
	losses        []Loss
}

// Salvage verifies the given sections of a chain that is not streamed. It returns a chain of their intact
// records, and the losses, newest first. Where a backup has lost records, a merge yields those of the
// earlier backups. It never takes a lost record for a deletion.
func (c Chain) Salvage(ctx context.Context, config SalvageConfig) (intact Chain, _ []Loss, _ error) {
	s := &salvage{SalvageConfig: config, isReplaced: make(map[records.Section]bool)}
	for _, original := range slices.Backward(c) {
		s.addLostAfter(original.Number)
		b := *original
		if err := s.check(ctx, &b); err != nil {
			return nil, nil, &ReadError{original, err}
		}
		intact = slices.Insert(intact, 0, &b)
	}
	s.addLostAfter(0)
	last := intact.Last()
	last.isSalvaged = true
	if slices.ContainsFunc(s.losses, func(l Loss) bool { return !l.IsReplaced }) {
		last.Cut.IsWhole = false
		last.Cut.Failure = "its chain has lost records"
	}
	return intact, s.losses, nil
}

// addLostAfter records the loss of the missing backups whose numbers are above the given one.
func (s *salvage) addLostAfter(number int) {
	for n := len(s.Lost); n > 0 && s.Lost[n-1].Number > number; n-- {
		s.add(s.Lost[n-1], s.Sections)
		s.Lost = s.Lost[:n-1]
	}
}

// add records a loss in the given sections, as far as the reader needs them.
func (s *salvage) add(l Loss, sections []records.Section) {
	for _, isReplaced := range []bool{false, true} {
		l.IsReplaced = isReplaced
		l.Sections = slices.DeleteFunc(slices.Clone(sections), func(section records.Section) bool {
			return !s.needs(section) || s.isReplaced[section] != isReplaced
		})
		if len(l.Sections) > 0 {
			s.losses = append(s.losses, l)
		}
	}
}

func (s *salvage) needs(section records.Section) bool {
	_, isRead := slices.BinarySearchFunc(s.Sections, section, records.Section.Compare)
	return isRead && (s.WithDeletions || !s.isReplaced[section])
}

func lossOf(b *Backup, cause error, left *intactFrames) Loss {
	return Loss{Number: b.Number, IsFull: b.Base == "", Cause: cause, IntactBytes: left.bytes()}
}

// check reduces b to its needed and intact records.
func (s *salvage) check(ctx context.Context, b *Backup) error {
	if b.Layers == nil {
		return s.checkStream(b)
	}
	b.Layers = slices.Clone(b.Layers)
	for i := range slices.Backward(b.Layers) {
		if b.Layers[i].IsOverlay && s.hasLaterLayer {
			continue
		}
		s.hasLaterLayer = true
		if err := s.checkLayer(ctx, b, &b.Layers[i]); err != nil {
			return err
		}
	}
	return nil
}

func (s *salvage) checkLayer(ctx context.Context, b *Backup, l *Layer) error {
	l.Sections = l.only(s.needs)
	causes, err := s.checkSections(ctx, l.Sections)
	if err != nil {
		return err
	}
	isDamaged := make(map[records.Section]bool)
	for i, stored := range l.Sections {
		if causes[i] != nil {
			isDamaged[stored.Section] = true
			l.damaged = append(l.damaged, stored.Partition)
			s.add(lossOf(b, causes[i], stored.intact), []records.Section{stored.Section})
		}
	}
	for _, section := range s.Sections {
		if _, isFull := slices.BinarySearch(l.Full, section.Partition); isFull && !isDamaged[section] {
			s.isReplaced[section] = true
		}
	}
	return nil
}

// checkSections finds the intact frames of the damaged sections. It returns the cause of each section's
// damage, or nil.
func (s *salvage) checkSections(ctx context.Context, sections []StoredSection) (causes []error, _ error) {
	causes = make([]error, len(sections))
	checkers, ctx := errgroup.WithContext(ctx)
	checkers.SetLimit(checkersMax)
	for i := range sections {
		checkers.Go(func() (err error) {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			causes[i] = checkFrames(sections[i].newReader)
			if !s.IsCorruption(causes[i]) {
				return causes[i]
			}
			sections[i].intact, err = findIntactFrames(sections[i].OpenDamaged)
			return err
		})
	}
	return causes, checkers.Wait()
}

// checkStream reduces a backup without layers to its intact records.
func (s *salvage) checkStream(b *Backup) error {
	cause := checkFrames(b.open)
	if !s.IsCorruption(cause) {
		return cause
	}
	left, err := findIntactFrames(b.openDamaged)
	if err != nil {
		return err
	}
	if left.hasSecondHeader {
		return fmt.Errorf("%w, and another backup follows it: put each into a file of its own", cause)
	}
	b.open = func() (*reader, error) { return left.newReader(b.Header), nil }
	sections, err := s.sectionsInGaps(left.newReader(b.Header))
	if err != nil {
		return err
	}
	s.add(lossOf(b, cause, left), sections)
	return nil
}

// sectionsInGaps reads a damaged stream, and returns the sections that may have had records in its gaps.
func (s *salvage) sectionsInGaps(r *reader) (damaged []records.Section, _ error) {
	for !r.ended {
		before := r.record
		if err := r.advance(); err != nil {
			return nil, err
		}
		if !r.hasSkipped {
			continue
		}
		types := r.header.BucketTypes.byName()
		for _, section := range s.Sections {
			isEarlier := before != nil && section.Compare(records.SectionOf(before)) < 0
			isLater := r.record != nil && section.Compare(records.SectionOf(r.record)) > 0
			mayBeInOverlay := r.record == nil && types[section.BucketType].GetStrict()
			if (!isEarlier && !isLater) || mayBeInOverlay {
				damaged = append(damaged, section)
			}
		}
	}
	slices.SortFunc(damaged, records.Section.Compare)
	return slices.Compact(damaged), nil
}
