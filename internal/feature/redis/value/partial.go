package value

import (
	"slices"

	"github.com/ringd/ringd/internal/feature/redis/paged"
)

// A BackupChunk holds consecutive items of a large value of any type. The encoding of such a value
// only references its pages, so a backup stores the items first, in small chunks (called runs), and
// then that encoding. A restore joins the chunks, and uses them in place of the pages.
//
// Items are numbered consecutively across all paged sequences of the value.
type BackupChunk struct {
	// Of identifies the value that the items belong to.
	Of string
	// From is the index of the first item within the whole value.
	From int
	// seqs holds the items, split by the value's internal sequence that they belong to (a sorted
	// set has two). seqs[0] continues the sequence in which the previous chunk ended.
	seqs []paged.Seq
}

// runBytes is the target size of one chunk in the backup of a large value. Each item counts an
// extra itemOverhead bytes, to account for its CPU time and memory.
const runBytes, itemOverhead = 256 << 10, 16

// RunOf returns the backup chunk of v that starts at the given item index, labeled with name. The
// chunk is empty if v has no more items.
func RunOf(v Value, name string, from int) BackupChunk {
	run, bytesLeft := BackupChunk{Of: name, From: from}, runBytes
	Visit(v, func(s paged.Seq) {
		if !s.IsPaged() || bytesLeft <= 0 {
			return
		}
		if from >= s.Len() {
			from -= s.Len()
			return
		}
		if from == 0 && len(run.seqs) == 0 {
			run.seqs = []paged.Seq{{}}
		}
		var items []paged.Item
		for item := range s.Between(from, s.Len()) {
			items = append(items, item)
			bytesLeft -= itemOverhead + len(item.Key) + len(item.Data)
			if bytesLeft <= 0 {
				break
			}
		}
		run.seqs = append(run.seqs, paged.SeqOf(len(items), func(i int) paged.Item { return items[i] }))
		from = 0
	})
	return run
}

// Join returns p with the given chunk appended. The chunk must start where p ends.
func (p BackupChunk) Join(run BackupChunk) BackupChunk {
	p.seqs = slices.Clone(p.seqs)
	if last := len(p.seqs) - 1; last >= 0 && len(run.seqs) > 0 {
		p.seqs[last], run.seqs = p.seqs[last].Concat(run.seqs[0]), run.seqs[1:]
	}
	p.seqs = append(p.seqs, run.seqs...)
	return p
}

// Complete finishes the restore of a large value, once all its chunks are joined in p. It decodes
// stored, the value's encoding from the backup, and replaces the old page references with the items
// of p. The pages of p must be in source. It reports false if p does not hold all the items.
func (p BackupChunk) Complete(stored []byte, source paged.Source) (_ Value, isWhole bool) {
	v, err := Decode(stored, source)
	if err != nil {
		return nil, false
	}
	left := slices.DeleteFunc(slices.Clone(p.seqs), func(s paged.Seq) bool { return s.Len() == 0 })
	isWhole = true
	v = v.moved(paged.SeqReplacer{Source: source, Replace: func(original paged.Seq) (joined paged.Seq) {
		if original.Len() > 0 && len(left) > 0 {
			joined, left = left[0], left[1:]
		}
		isWhole = isWhole && joined.Len() == original.Len() && joined.Bytes() == original.Bytes()
		return joined
	}})
	return v, isWhole && len(left) == 0
}

// Type implements [Value].
func (BackupChunk) Type() Type { return TypePartial }

// Len implements [Value].
func (p BackupChunk) Len() (items int) {
	for _, s := range p.seqs {
		items += s.Len()
	}
	return items
}

// Size implements [Value].
func (p BackupChunk) Size() int {
	size := headerBytes
	for _, s := range p.seqs {
		size += s.Bytes()
	}
	return size
}

func (p BackupChunk) moved(m paged.Mover) Value {
	p.seqs = slices.Clone(p.seqs)
	for i, s := range p.seqs {
		p.seqs[i] = m.Seq(s)
	}
	return p
}

func (p BackupChunk) appendRoots(buf []byte) []byte {
	buf = paged.AppendNumbers(paged.AppendText(buf, p.Of), p.From)
	for _, s := range p.seqs {
		buf = s.Append(buf)
	}
	return buf
}

func (d *decoder) partialRoots() Value {
	p := BackupChunk{Of: d.Text(), From: d.Int()}
	for d.Rest != "" {
		p.seqs = append(p.seqs, d.Seq())
	}
	return p
}
