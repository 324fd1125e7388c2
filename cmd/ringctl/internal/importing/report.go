package importing

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
)

func (im *importer) stored(bytes int) {
	im.mu.Lock()
	defer im.mu.Unlock()
	im.mu.report.Stored++
	im.mu.report.Bytes += int64(bytes)
	im.config.Progress.Done(1, int64(bytes))
}

// countSibling counts an input line that was stored beside existing values, as a sibling.
func (im *importer) countSibling() {
	im.mu.Lock()
	defer im.mu.Unlock()
	im.mu.report.Beside++
}

func (im *importer) expired() {
	im.mu.Lock()
	defer im.mu.Unlock()
	im.mu.report.Expired++
}

// failed records failure f in the report, which keeps only the first few, and writes it to
// Config.Errors.
func (im *importer) failed(f Failure) {
	im.mu.Lock()
	defer im.mu.Unlock()
	report := &im.mu.report
	report.Failed++
	at, _ := slices.BinarySearchFunc(report.Failures, f.Number, func(f Failure, n int64) int {
		return cmp.Compare(f.Number, n)
	})
	if at < failuresShownMax {
		report.Failures = slices.Insert(report.Failures, at, f)
		report.Failures = report.Failures[:min(len(report.Failures), failuresShownMax)]
	}
	im.config.Progress.Failed(1)
	if im.config.Errors == nil || im.mu.failing {
		return
	}
	if _, err := im.config.Errors.Write(append(f.JSON(), '\n')); err != nil {
		im.mu.failing = true
		report.Note = fmt.Sprintf("failures can't be written to the --errors file: %v", err)
	}
}

// JSON returns f as one object: "at" (FILE:LINE or path), "key" or "key_b64" if
// it is known, "error".
func (f Failure) JSON() []byte {
	out := lines.AppendKey([]byte("{"), "at", []byte(f.Name))
	if f.Key != "" {
		out = append(out, ',')
		out = lines.AppendKey(out, "key", []byte(f.Key))
	}
	out = append(out, ',')
	return append(lines.AppendKey(out, "error", []byte(retry.Reason(f.Err))), '}')
}
