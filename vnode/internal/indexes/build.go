package indexes

import (
	"bytes"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Build adds a page of objects to the indexes that are being built. The answer says whether all indexes are complete.
func (ix *Indexes) Build() (replica.WorkAnswer, error) {
	var answer replica.WorkAnswer
	if i := slices.IndexFunc(ix.all, (*index).isBuilding); i >= 0 {
		err := ix.buildPage(ix.all[i], &answer)
		if records.IsFetching(err) {
			return answer, err
		}
		if err != nil {
			// Move this index to the end of the list, so that the next call builds another one
			// instead of failing here again.
			ix.all = slices.Concat(ix.all[i+1:], ix.all[:i+1])
			return replica.WorkAnswer{}, err
		}
	}
	answer.Done = !slices.ContainsFunc(ix.all, (*index).isBuilding)
	return answer, nil
}

// buildBytes bounds the total size of the values that one step of an index build reads. It is small
// because a JSON array may yield an index term for every few bytes.
const buildBytes = 128 << 10

// buildPage indexes the next page of objects for the given build, and for all other builds at the
// same position. A corrupt object stops the build until it is restored, because skipping it could
// make queries miss it.
func (ix *Indexes) buildPage(at *index, answer *replica.WorkAnswer) error {
	if err := ix.view.CheckSpace(false); err != nil {
		return err
	}
	builds := slices.DeleteFunc(slices.Clone(ix.byType[at.bucketType]), func(s *index) bool {
		return !bytes.Equal(s.next, at.next)
	})
	needsValues := slices.ContainsFunc(builds, (*index).hasTerms)
	_, upper := ix.objectsRange(at.bucketType)
	page, isAll, err := ix.batch.Collect(at.next, upper, ix.batch.Limit(records.ShortPage), needsValues)
	if err != nil {
		return err
	}
	size := 0
	for i, f := range page {
		if size > buildBytes {
			page, isAll = page[:i], false
			break
		}
		if needsValues {
			size += replica.SizeOf(f.Object).Bytes
			ix.batch.PrefetchValues(f.Key, f.Object)
		}
	}
	if err := ix.batch.Reads.EndReads(); err != nil {
		return err
	}
	for i, f := range page {
		if i > 0 && ix.batch.IsFull() {
			page, isAll = page[:i], false
			break
		}
		if f.Err != nil {
			return f.Err
		}
		if err := ix.diff(builds, f.Key, causal.Object{}, f.Object, ix.set); err != nil {
			return err
		}
		valueBytes := 0
		if needsValues {
			valueBytes = replica.SizeOf(f.Object).Bytes
		}
		answer.Bytes += max(len(f.Encoded), valueBytes)
	}
	var next []byte
	if !isAll {
		next = storage.Successor(records.DataKey(ix.batch.ID, page[len(page)-1].Key))
	}
	for _, s := range builds {
		s.next = next
	}
	ix.pruneAndSave()
	return nil
}
