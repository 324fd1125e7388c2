package request

import (
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request/records"
)

// stamping has restore rules that stamp a value by appending a "+".
type stamping struct{ records.RestoreRules }

func (stamping) Stamped(saved []byte) ([]byte, bool) { return []byte(string(saved) + "+"), true }
func (stamping) IsRepeated(_, _ []byte) bool         { return false }
func (stamping) Revived(_, _ []byte) ([]byte, bool)  { return nil, false }

// For kept keys, ringctl suggests --overwrite, which may repeat messages.
func TestRestoreCountsAnUnchangedEntityAsEqual(t *testing.T) {
	r := newRetrier(t)
	r.othersWrite(1)
	service := r.core.records.WithRules(stamping{})
	restore := func(stamped string, overwrite bool) ringdv1.RestoreResponse_Outcome {
		saved := &ringdv1.Record{Key: writersKey, Siblings: []*ringdv1.Sibling{{Value: []byte(stamped)}}}
		return must(service.RestoreRecord(t.Context(), saved, overwrite))
	}
	equal(t, "a changed entity", restore("older+", false), ringdv1.RestoreResponse_KEPT)
	equal(t, "an unchanged entity", restore("other+", false), ringdv1.RestoreResponse_EQUAL)
	r.has("other")
	equal(t, "an overwrite", restore("other+", true), ringdv1.RestoreResponse_WRITTEN)
	r.has("other+")
}
