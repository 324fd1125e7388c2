package backupfile

import (
	"cmp"
	"fmt"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Cut says whether a backup has each transaction wholly or not at all. It is zero in a backup of an earlier release.
type Cut struct {
	IsWhole bool   `json:"whole,omitempty"`
	Failure string `json:"failure,omitempty"`
	// HasOverlay says that overlay frames follow the records, and that they count.
	HasOverlay bool `json:"overlay,omitempty"`
}

// CutAfter returns the outcome of an attempt that has ended with err.
func CutAfter(err error) Cut {
	if err != nil {
		return Cut{Failure: fmt.Sprintf("%.300s", err.Error())} // it has to fit into tailBytes
	}
	return Cut{IsWhole: true}
}

// WhyNotWhole says why the backup may have transactions in part, or is empty.
func (c Cut) WhyNotWhole() string {
	if c.IsWhole {
		return ""
	}
	return cmp.Or(c.Failure, "it is from an earlier release")
}

// WhyNotWhole is like Cut.WhyNotWhole. It also knows that there are no transactions without a strict bucket type.
func (b *Backup) WhyNotWhole() string {
	if !slices.ContainsFunc(b.BucketTypes, (*ringdv1.BucketType).GetStrict) {
		return ""
	}
	return b.Cut.WhyNotWhole()
}

// IsStreamed reports whether the backup can be read only once. A merge then leaves its overlay out.
func (b *Backup) IsStreamed() bool { return b.isStreamed }

// AddToOverlay is like Add, for a record that replaces what the backup has of its key. Call it after the last section.
func (w *Writer) AddToOverlay(r *ringdv1.Record) error {
	if !w.isInOverlay {
		if err := w.flush(); err != nil {
			return err
		}
		w.isInOverlay = true
		w.last = nil
	}
	return w.append(r)
}

// SetCut sets the outcome that End writes. Unless the cut is whole, readers ignore the overlay.
func (w *Writer) SetCut(c Cut) {
	w.cut = c
	w.cut.HasOverlay = c.IsWhole && w.isInOverlay
}

// Cut returns the outcome that End writes.
func (w *Writer) Cut() Cut { return w.cut }
