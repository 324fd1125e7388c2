package backup

import (
	"fmt"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
)

// warnPartialTransactions warns about backups that may contain partial transactions. Consecutive
// backups with the same reason share one warning.
func warnPartialTransactions(ctl *cli.Session, entries ...catalogEntry) {
	for len(entries) > 0 {
		first := entries[0]
		n := 1
		for n < len(entries) && entries[n].whyNotWhole == first.whyNotWhole {
			n++
		}
		which := fmt.Sprint("backup ", first.number)
		if n > 1 {
			which = fmt.Sprintf("each backup from %d to %d", first.number, entries[n-1].number)
		}
		if first.whyNotWhole != "" {
			ctl.Note(which + " may have transactions in part: " + first.whyNotWhole)
		}
		entries = entries[n:]
	}
}

// restoredEntry returns the catalog entry for b as it is restored. --stream skips the final records
// that complete partial transactions, and the entry notes that. For a streamed backup, call
// restoredEntry only after the restore.
func restoredEntry(b *backupfile.Backup) catalogEntry {
	e := fileEntry(b)
	if b.IsStreamed() && b.Cut.HasOverlay {
		e.whyNotWhole = "--stream leaves out the records at its end that make them whole. Restore it again without --stream, and with --overwrite"
	}
	return e
}
