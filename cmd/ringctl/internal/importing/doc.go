// Package importing stores the JSON objects or the rows of a file, or the files of a directory,
// as keys.
//
// The values of one key are stored in the order of the source. Different keys are stored in no order, many at
// once.
//
// A write goes out under a request id that follows from the key and value
// alone, so that a line which is imported again changes nothing while its value is there. The exceptions are writes that
// replace the key's values, and values that expire by the bucket type's default: they replace those of the earlier import. A journal beside the source says how far
// an import came, and a later run goes on there. Memory is bounded by the bytes in flight, whatever the
// source's size.
package importing

import (
	"context"
	"iter"
	"sync/atomic"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
)

// Bounds of an import. Each is named in the error that says it was hit.
const (
	// LineBytesMax bounds a line, or a file of a directory. The siblings of a key have at most 16 MiB, which is 22
	// MiB in base64.
	LineBytesMax = 32 << 20
	// bytesInFlightMax bounds the size of the lines that were read and are not stored yet. It has room for two of
	// the longest lines. A larger line is admitted if it is the only one.
	bytesInFlightMax = 2 * LineBytesMax
	// aheadMax bounds how many lines after a line that is being retried may be stored. The import has to remember
	// these lines, which takes some MiB.
	aheadMax = 1 << 16
	// journalFailuresMax bounds the failed lines that the journal remembers. If more lines fail, a later run begins
	// again at the first one that did not fit.
	journalFailuresMax = 10_000
	// failuresShownMax is how many failures are kept for the summary. All of them are written to --errors.
	failuresShownMax = 20
)

// DefaultWorkers is how many keys are on their way at once, at most. With so many, keys share frames and syncs almost
// as well as in batches.
const DefaultWorkers = 1024

// Item is a line, an object, a row, or a file of a directory.
type Item struct {
	// Number counts the items from 1, in the order of the source.
	Number int64
	// Name stands for the item in messages. It is FILE:LINE, or the file's path. If an object shares its line with
	// others, or takes several lines, the number of the object follows.
	Name string
	// Entry is what has to be stored. If Err is set, the entry may have only its key.
	Entry lines.Entry
	// Blank says that the item is empty. It only exists so that the numbers have no gaps.
	Blank bool
	// Err says why the item can't be used.
	Err error
	// Size is in bytes.
	Size int
	// unsure is the request id of an earlier write of the item whose outcome is unknown, or zero.
	unsure client.RequestID
	// checksum is 0 unless the source is a pipe, and has a journal.
	checksum uint64
}

// Source is what is imported.
type Source struct {
	// Name stands for the source in messages.
	Name string
	// Identity shows whether a journal belongs to this very source. It is empty if nothing can show that, as with
	// standard input.
	Identity string
	// Bytes is the size of the source as it is stored. It is 0 if the size is not known.
	Bytes int64
	// Position is how many of the Bytes were read.
	Position *atomic.Int64
	// Items yields the items, except for those that skip wants left out. After an error there are no more items,
	// because the source can't be read any further. If the source has an Identity, Items may be called again, and
	// begins anew.
	Items func(skip func(number int64) bool) iter.Seq2[Item, error]
	// Notes says in words what was left out, and how a table was read. It may be called after Check.
	Notes func() []string
	// Close releases the source.
	Close func() error

	// examine finds the format of a text. It is nil for a directory.
	examine func(context.Context) (checked bool, err error)
}
