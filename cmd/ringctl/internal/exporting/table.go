package exporting

import (
	"bufio"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"math"
	"os"

	"github.com/ringd/ringd/cmd/ringctl/internal/private"
	"github.com/ringd/ringd/cmd/ringctl/internal/spool"
	"github.com/ringd/ringd/cmd/ringctl/internal/table"
)

// AsTable makes o write CSV or TSV with the given delimiter. It must be called before Run. The
// header depends on all values, so the export first collects JSON lines as usual, and converts them
// at the end.
func (o *Output) AsTable(delimiter byte) {
	o.delimiter = delimiter
	if o.file == nil {
		o.gathered = new(spool.File)
		o.lines = bufio.NewWriterSize(o.gathered, bufferBytes)
	}
}

// finishTable is like Finish, for CSV or TSV output. It returns the number of keys that occupy
// several rows.
func (o *Output) finishTable(ctx context.Context) (withSiblings int64, err error) {
	if err := o.flush(); err != nil {
		return 0, errors.Join(err, o.Abandon())
	}
	if o.file == nil {
		defer o.gathered.Close()
		return table.Write(ctx, o.out, func() (io.Reader, error) { return o.gathered.Reader(), nil }, o.delimiter)
	}
	f, err := private.OpenFile(o.path+".table"+PartSuffix, os.O_WRONLY|os.O_TRUNC)
	if err != nil {
		return 0, errors.Join(err, o.Abandon())
	}
	withSiblings, err = o.convert(ctx, f)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), o.path)
	}
	if err != nil {
		return 0, errors.Join(err, os.Remove(f.Name()), o.Abandon())
	}
	return withSiblings, errors.Join(o.file.Close(), os.Remove(o.part), o.removeState())
}

// convert writes the lines of o's file to w as a table.
func (o *Output) convert(ctx context.Context, w io.Writer) (withSiblings int64, err error) {
	if o.zip != nil {
		zip := gzip.NewWriter(w)
		defer func() { err = errors.Join(err, zip.Close()) }()
		w = zip
	}
	// Excel recognizes a file as UTF-8 only if it has a byte-order mark.
	if _, err := io.WriteString(w, "\ufeff"); err != nil {
		return 0, err
	}
	open := func() (io.Reader, error) {
		written := io.NewSectionReader(o.file, 0, math.MaxInt64)
		if o.zip != nil {
			return gzip.NewReader(written)
		}
		return written, nil
	}
	return table.Write(ctx, w, open, o.delimiter)
}
