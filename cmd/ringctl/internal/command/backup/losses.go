package backup

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
)

// lossReport says what one cause has taken from one bucket type of one backup.
type lossReport struct {
	Backup     int      `json:"backup"`
	BucketType string   `json:"bucket_type"`
	Partitions []uint32 `json:"partitions"`
	// Effect is a key of lossEffects.
	Effect string `json:"effect"`
	Cause  string `json:"cause"`
}

var lossEffects = map[string]string{
	"missing":   "keys there may be missing or incomplete",
	"older":     "keys there may be missing or older, and deleted ones may come back",
	"undeleted": "a later backup has all values there, but --overwrite may miss deletions",
}

func effectOf(l backupfile.Loss) string {
	switch {
	case l.IsReplaced:
		return "undeleted"
	case l.IsFull:
		return "missing"
	}
	return "older"
}

func reportLosses(losses []backupfile.Loss) (reports []lossReport) {
	for _, l := range losses {
		for _, s := range l.Sections {
			next := lossReport{Backup: l.Number, BucketType: s.BucketType, Effect: effectOf(l), Cause: l.Cause.Error()}
			i := slices.IndexFunc(reports, next.isLike)
			if i < 0 {
				i = len(reports)
				reports = append(reports, next)
			}
			if at, isListed := slices.BinarySearch(reports[i].Partitions, s.Partition); !isListed {
				reports[i].Partitions = slices.Insert(reports[i].Partitions, at, s.Partition)
			}
		}
	}
	return reports
}

// isLike reports whether two reports differ only in their partitions.
func (r lossReport) isLike(other lossReport) bool {
	return r.Backup == other.Backup && r.BucketType == other.BucketType && r.Effect == other.Effect &&
		r.Cause == other.Cause
}

// describe returns the report as a message. partitions is the number of partitions of the backup.
func (r lossReport) describe(partitions uint32) string {
	return fmt.Sprintf("backup %d has lost records of bucket type %s in %d of %d partitions (%s): %s. Cause: %s",
		r.Backup, printing.Name(r.BucketType), len(r.Partitions), partitions, formatRanges(r.Partitions),
		lossEffects[r.Effect], r.Cause)
}

// formatRanges formats sorted numbers like "0-3, 7".
func formatRanges(numbers []uint32) string {
	var ranges []string
	for len(numbers) > 0 {
		n := 1
		for n < len(numbers) && numbers[n] == numbers[n-1]+1 {
			n++
		}
		text := fmt.Sprint(numbers[0])
		if n > 1 {
			text = fmt.Sprintf("%d-%d", numbers[0], numbers[n-1])
		}
		ranges = append(ranges, text)
		numbers = numbers[n:]
	}
	return strings.Join(ranges, ", ")
}
