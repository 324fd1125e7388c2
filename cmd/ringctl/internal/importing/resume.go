package importing

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"

	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
)

// ErrOtherInput means that an import from a pipe can't resume, because the input does not begin
// with the lines that the earlier run stored.
var ErrOtherInput = errors.New("the input does not begin with the lines that the earlier import has stored")

// ErrUnsafeResume means that the cluster may lack what an earlier run has stored. Only the user knows whether
// missing keys were lost or deleted, and starting over would undo what clients have written since.
var ErrUnsafeResume = errors.New("the import can't safely resume")

// checksumOf returns a checksum of an item's number, key and values. Sums of these checksums are
// saved in journal files, so the algorithm must not change.
func checksumOf(item Item) uint64 {
	sum := crc32.ChecksumIEEE(append(binary.BigEndian.AppendUint64(nil, uint64(item.Number)), item.Entry.ID()...))
	for _, v := range item.Entry.Values {
		sum = crc32.Update(sum, crc32.IEEETable, v.Data)
	}
	return uint64(sum)
}

// remember adds the bucket type of a stored entry to the journal's evidence.
func (im *importer) remember(e lines.Entry) {
	if j := im.config.Journal; j != nil {
		j.state.Evidence.AddType(cmp.Or(e.BucketType, im.config.BucketType))
	}
}

// resumeVerifier verifies by checksum that a pipe begins with the items that an earlier run has stored.
// A pipe has no name or date that could identify it.
type resumeVerifier struct {
	// through is the number of the last item to check, or 0 if nothing is left to check.
	through int64
	// missing starts as the sum of checksums saved in the journal. Each item that the earlier run
	// stored is subtracted when it is read again, so missing reaches 0 if the input is the same.
	missing uint64
}

func newResumeVerifier(j *Journal) resumeVerifier {
	if j == nil || j.state.Sum == 0 { // no checksum is saved for regular files, or by older releases
		return resumeVerifier{}
	}
	return resumeVerifier{j.state.Through, j.state.Sum}
}

// check verifies the next input item. The second argument is true if the journal records the item
// as stored.
func (r *resumeVerifier) check(item Item, done bool) error {
	if done {
		r.missing -= item.checksum
	}
	if item.Number < r.through {
		return nil
	}
	return r.end()
}

// end returns an error unless all items of the earlier run have been read again.
func (r *resumeVerifier) end() error {
	if r.through > 0 && r.missing != 0 {
		return ErrOtherInput
	}
	r.through = 0
	return nil
}
