package table

import (
	"bufio"
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
)

// Write writes the JSON lines of an export as a table, with a row for each value. It returns how
// many keys have several rows because they have siblings.
func Write(ctx context.Context, w io.Writer, open Opener, delimiter byte) (withSiblings int64, err error) {
	l := newLayout()
	if _, err := eachValue(ctx, open, func(e lines.Entry) error { observe(l.cells(e)); return nil }); err != nil {
		return 0, err
	}
	var row []string
	places := make(map[*exportColumn]int)
	for i, c := range l.ordered() {
		row = append(row, guard(c.heading(), true, i == 0))
		places[c] = i
	}
	out := bufio.NewWriter(w)
	if err := writeRow(out, row, delimiter); err != nil {
		return 0, err
	}
	withSiblings, err = eachValue(ctx, open, func(e lines.Entry) error {
		clear(row)
		for _, cell := range l.cells(e) {
			i := places[cell.column]
			row[i] = guard(cell.column.encode(cell.value), cell.value[0] == '"', i == 0)
		}
		return writeRow(out, row, delimiter)
	})
	if err != nil {
		return 0, err
	}
	return withSiblings, out.Flush()
}

// eachValue parses exported JSON lines, and calls the given function once per value. It returns the
// number of lines with several values (siblings).
func eachValue(ctx context.Context, open Opener, take func(lines.Entry) error) (withSiblings int64, err error) {
	text, err := open()
	if err != nil {
		return 0, err
	}
	for b := bufio.NewReader(text); ctx.Err() == nil; {
		line, err := b.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return withSiblings, nil
		} else if err != nil {
			return 0, err
		}
		e, err := lines.Parse(line)
		if err == nil && e.Part != nil {
			err = take(e)
		}
		if err != nil {
			return 0, err
		}
		if len(e.Values) > 1 {
			withSiblings++
		}
		for e.Values = range slices.Chunk(e.Values, 1) {
			if err := take(e); err != nil {
				return 0, err
			}
		}
	}
	return 0, ctx.Err()
}

// writeRow quotes and writes cells. Unlike csv.Writer, it quotes a cell that contains any
// common delimiter, because a spreadsheet may split on several delimiters at once.
func writeRow(out *bufio.Writer, cells []string, delimiter byte) error {
	row := out.AvailableBuffer()
	for _, cell := range cells {
		if strings.ContainsAny(cell, "\",;|\t\n") || cell != trim(cell) {
			cell = `"` + strings.ReplaceAll(cell, `"`, `""`) + `"`
		}
		row = append(append(row, cell...), delimiter)
	}
	row[len(row)-1] = '\n'
	_, err := out.Write(row)
	return err
}
