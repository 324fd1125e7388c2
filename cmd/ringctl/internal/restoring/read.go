package restoring

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"sync"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// readers is the number of partitions of a segment that are downloaded and unpacked concurrently. Each
// reader needs buffers for the full backup and for every incremental one.
const readers = 4

// recordSink consumes records. Reading stops if it returns an error.
type recordSink func(*ringdv1.Record) error

// Verify checks the integrity of the parts of the backup chain that restoring the given selection
// will read.
func Verify(chain backupfile.Chain, choice Selection) error {
	if !chain.HasSections() {
		return chain.ReadAll()
	}
	for _, shares := range split(chain, choice) {
		var running sync.WaitGroup
		errs := make([]error, len(shares))
		for i, share := range shares {
			running.Go(func() { errs[i] = share.CheckSections() })
		}
		running.Wait()
		if err := cmp.Or(errs...); err != nil {
			return err
		}
	}
	return nil
}

// read passes the records of the backup chain to the given sink, in a deterministic order. It may
// skip records that are not selected. Records of the same bucket type are consecutive, as are
// records of the same key.
func read(chain backupfile.Chain, choice Selection, to recordSink) error {
	if !chain.HasSections() {
		return readInOrder(chain, to)
	}
	for _, shares := range split(chain, choice) {
		if err := readInParallel(shares, to); err != nil {
			return err
		}
	}
	return nil
}

// split divides the partitions that a restore needs among the concurrent readers. Element [i][j] of
// the result is reader j's share of the i-th selected bucket type that has records.
func split(chain backupfile.Chain, choice Selection) (all [][]backupfile.Chain) {
	for _, ofType := range selectedTypes(chain, choice) {
		if len(ofType.BytesByPartition()) == 0 {
			continue
		}
		shares := make([]backupfile.Chain, readers)
		for i := range shares {
			shares[i] = ofType.Only(func(s records.Section) bool { return int(s.Partition%readers) == i })
		}
		all = append(all, shares)
	}
	return all
}

// selectedTypes yields the name of each selected bucket type in order, and a chain with the sections
// that its restore needs.
func selectedTypes(chain backupfile.Chain, choice Selection) iter.Seq2[string, backupfile.Chain] {
	if !choice.Overwrite {
		chain = chain.WithoutReplaced()
	}
	header := chain.Last().Header
	types := slices.Clone(header.BucketTypes)
	slices.SortFunc(types, func(a, b *ringdv1.BucketType) int { return strings.Compare(a.Name, b.Name) })
	return func(yield func(string, backupfile.Chain) bool) {
		for _, t := range types {
			if !choice.isWhole() && t.Name != choice.BucketType {
				continue
			}
			only := choice.partitions(header, t)
			isChosen := func(s records.Section) bool {
				return s.BucketType == t.Name && (only == nil || slices.Contains(only, s.Partition))
			}
			if !yield(t.Name, chain.Only(isChosen)) {
				return
			}
		}
	}
}

func readInOrder(chain backupfile.Chain, to recordSink) error {
	merged, err := chain.Merge()
	if err != nil {
		return err
	}
	from := recordReader{chain: merged}
	for {
		r, err := from.next()
		if r == nil {
			return err
		}
		if err := to(r); err != nil {
			return err
		}
	}
}

// recordChunk is a batch of consecutive records from one reading goroutine.
type recordChunk struct {
	records []*ringdv1.Record
	bytes   int
	// endsInsideKey is true if the records of this chunk's last key continue in the same reader's next
	// chunk.
	endsInsideKey bool
	isLast        bool
	err           error
}

// readInParallel concurrently reads backup chains that have no keys in common. It consumes their
// output round-robin, so the order of the records does not depend on timing.
func readInParallel(chains []backupfile.Chain, to recordSink) error {
	var running sync.WaitGroup
	defer running.Wait()
	stop := make(chan struct{})
	defer close(stop)
	var queue []chan recordChunk
	for _, chain := range chains {
		chunks := make(chan recordChunk, 1)
		queue = append(queue, chunks)
		running.Go(func() { readChunks(chain, chunks, stop) })
	}
	for len(queue) > 0 {
		c := <-queue[0]
		if c.err != nil {
			return c.err
		}
		for _, r := range c.records {
			if err := to(r); err != nil {
				return err
			}
		}
		if c.isLast {
			queue = queue[1:]
		} else if !c.endsInsideKey {
			queue = append(queue[1:], queue[0])
		}
	}
	return nil
}

// readChunks reads the backup chain and sends its records in chunks. It returns early if the stop
// channel is closed.
func readChunks(chain backupfile.Chain, chunks chan<- recordChunk, stop <-chan struct{}) {
	var c recordChunk
	send := func() error {
		select {
		case chunks <- c:
			c = recordChunk{}
			return nil
		case <-stop:
			return errStopped
		}
	}
	c.err = readInOrder(chain, func(r *ringdv1.Record) error {
		if n := len(c.records); n == batchRecords || c.bytes >= batchBytes {
			c.endsInsideKey = proto.Equal(c.records[n-1].Key, r.Key)
			if err := send(); err != nil {
				return err
			}
		}
		c.records = append(c.records, r)
		c.bytes += proto.Size(r)
		return nil
	})
	c.isLast = true
	_ = send() // fails only if the consumer has stopped
}
