package backupfile

import (
	"cmp"
	"fmt"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// TxnConsistency records whether a backup is transactionally consistent: it has either all or none of each
// transaction's writes. It is zero in a backup of an earlier release.
type TxnConsistency struct {
	IsWhole bool   `json:"whole,omitempty"`
	Failure string `json:"failure,omitempty"`
	// HasOverlay is true if the records are followed by overlay frames (keys reread for transactional
	// consistency), which readers must apply.
	HasOverlay bool `json:"overlay,omitempty"`
}

// CutAfter returns the outcome of an attempt at a consistent snapshot which ended with err.
func CutAfter(err error) TxnConsistency {
	if err != nil {
		// Truncated so that the end frame fits into tailBytes.
		return TxnConsistency{Failure: fmt.Sprintf("%.300s", err.Error())}
	}
	return TxnConsistency{IsWhole: true}
}

// WhyNotWhole returns why the backup may contain partial transactions, or "" if it is consistent.
func (c TxnConsistency) WhyNotWhole() string {
	if c.IsWhole {
		return ""
	}
	return cmp.Or(c.Failure, "it is from an earlier release")
}

// WhyNotWhole returns why b may contain partial transactions, or "" if it can't. A backup without
// strict bucket types never does, because transactions require such a type.
func (b *Backup) WhyNotWhole() string {
	if !slices.ContainsFunc(b.BucketTypes, (*ringdv1.BucketType).GetStrict) {
		return ""
	}
	return b.Cut.WhyNotWhole()
}

// IsStreamed reports whether the backup can be read only once. Merge then skips its overlay (the
// keys reread for transactional consistency).
func (b *Backup) IsStreamed() bool { return b.isStreamed }

// SectionStart returns the record with which an overlay begins a section that it has completely. The keys that
// the overlay lacks there count as deleted.
func SectionStart(s records.Section) *ringdv1.Record {
	return &ringdv1.Record{Key: &ringdv1.Key{BucketType: s.BucketType}, Partition: s.Partition, Deleted: true}
}

func isSectionStart(r *ringdv1.Record) bool { return r.GetDeleted() && len(r.Key.GetBucket()) == 0 }

// AddToOverlay is like Add, for a key that was reread for transactional consistency. r supersedes
// the key's earlier records in this backup. Call it only after the last section.
func (w *Writer) AddToOverlay(r *ringdv1.Record) error {
	if !w.isInOverlay {
		if err := w.flush(); err != nil {
			return err
		}
		w.isInOverlay = true
		w.last = nil
	}
	w.hasSectionStart = w.hasSectionStart || isSectionStart(r)
	return w.append(r)
}

// SetCut records whether the backup is transactionally consistent, for End to write.
func (w *Writer) SetCut(c TxnConsistency) {
	w.cut = c
	w.cut.HasOverlay = w.isInOverlay
}

// Cut returns the result recorded by SetCut: whether the backup is transactionally consistent.
func (w *Writer) Cut() TxnConsistency { return w.cut }
