package workload

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/jepsen/internal/history"
)

const (
	// batchKeys is the number of keys, and batchItems how many of them are in one batch.
	batchKeys  = 160
	batchItems = 8
	// The first hugeKeys keys have values of hugeBytes, which is above the 256 KiB from which ringd reads
	// a key in two steps. More such keys would leave a small machine no time for anything else.
	hugeKeys   = 8
	hugeBytes  = 300 << 10
	hugePrefix = "batches-huge-"
	// A client reads slowly in one of slowEvery rounds, and pauses for up to slowPauseMax at a time.
	slowEvery    = 8
	slowPauseMax = 700 * time.Millisecond
)

// batchesWorkload has clients read and write keys in batches, and read them over streams on which
// they pause. Some keys have huge values. Each item of a batch or stream is an operation of its own
// in the history.
type batchesWorkload struct{ next atomic.Int64 }

func (*batchesWorkload) Name() string { return "batches" }

func (*batchesWorkload) Property() string {
	return "acknowledged items of a batch stay, refused ones never show, and large values arrive whole, also at slow readers"
}

func (*batchesWorkload) Setup(context.Context, *Session) error { return nil }

func batchKey(i int) string {
	if i < hugeKeys {
		return fmt.Sprint(hugePrefix, i)
	}
	return fmt.Sprint("batches-", i)
}

func (w *batchesWorkload) Run(ctx context.Context, s *Session) {
	for ctx.Err() == nil {
		var reads []history.Op
		for _, i := range s.Rand.Perm(batchKeys)[:batchItems] {
			reads = append(reads, history.Op{Key: batchKey(i)})
		}
		if s.Rand.IntN(slowEvery) > 0 {
			w.rewrite(ctx, s, reads)
			continue
		}
		// The huge values exceed the stream's window, so the member has to keep answers back.
		for i := range hugeKeys {
			reads = append(reads, history.Op{Key: batchKey(i)})
		}
		s.getSlowly(ctx, reads, time.Duration(s.Rand.Int64N(int64(slowPauseMax))))
	}
}

// rewrite reads keys in one batch, and writes those that it could read in another.
func (w *batchesWorkload) rewrite(ctx context.Context, s *Session, reads []history.Op) {
	var puts []batchedPut
	for i, seen := range s.batchGet(ctx, reads) {
		read := reads[i]
		if read.Outcome != history.OK {
			continue
		}
		put := batchedPut{op: history.Op{Key: read.Key, Value: fmt.Sprint(w.next.Add(1))}}
		switch n := s.Rand.IntN(6); {
		case n == 0:
			// This put is refused, because the key is not strict. So outcomes differ even without a fault.
			put.ifAbsent = true
		case n == 1 && len(read.Values) < 3:
			// Without a context, the put adds a sibling.
		default:
			put.seen = seen
			put.op.Replaces = read.Values
		}
		puts = append(puts, put)
	}
	if len(puts) > 0 {
		s.batchPut(ctx, puts)
	}
}

func (*batchesWorkload) Final(ctx context.Context, s *Session) error {
	for i := range batchKeys {
		err := until(ctx, func() history.Op {
			reads := []history.Op{{Key: batchKey(i), Final: true}}
			s.batchGet(ctx, reads)
			return reads[0]
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// isAnswered is the property that a call which succeeds has exactly one answer for each of its items.
const isAnswered = "every item is answered once"

// Check needs no rule for corrupt values: batchText records them as values that nobody wrote.
func (*batchesWorkload) Check(h history.History) []history.Anomaly {
	found := judgeLineages(h.Ops)
	for _, op := range h.Ops {
		if strings.HasPrefix(op.Error, errMismatch.Error()) {
			found = append(found, history.Anomaly{Property: isAnswered, Key: op.Key, Ops: []int{op.ID}, Text: op.Error})
		}
	}
	return found
}

// batchValue returns the bytes to store for a value of the history: its text, and noise that follows from
// the key and the text. The noise does not repeat, so a reader notices pieces in the wrong order.
func batchValue(key, text string) []byte {
	size := 16
	if strings.HasPrefix(key, hugePrefix) {
		size = hugeBytes
	} else if large(key) {
		size = largeBytes
	}
	noise := make([]byte, size)
	_, _ = rand.NewChaCha8(sha256.Sum256([]byte(key + "\n" + text))).Read(noise) // never fails
	return append([]byte(text+"\n"), noise...)
}

// batchText returns the text from which batchValue made value, or a description of the corruption.
func batchText(key string, value []byte) string {
	text, _, _ := bytes.Cut(value, []byte("\n"))
	if !bytes.Equal(value, batchValue(key, string(text))) {
		return fmt.Sprintf("damaged %d bytes %.20q", len(value), text)
	}
	return string(text)
}
