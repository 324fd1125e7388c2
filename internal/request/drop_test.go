package request

import (
	"context"
	"testing"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// withOneKey is a member whose buckets each have one key.
type withOneKey struct{ *divided }

func (withOneKey) List(_ context.Context, p ring.PartitionID, _ replica.List, _ replica.Options) (quorum.List, error) {
	if p > 0 {
		return quorum.List{Done: true}, nil
	}
	return quorum.List{Names: []string{"k"}, Done: true}, nil
}

// An attempt to delete may arrive after the drop has ended, so it must name the values that it is meant for.
func TestDropDeletesOnlyWhatItHasRead(t *testing.T) {
	for _, isStrict := range []bool{false, true} {
		m := withOneKey{newDivided(objectOf(causal.Sibling{Value: []byte("old")}))}
		m.bucketType.Linearizable = isStrict
		equal(t, "the error", New(m, nil).deleteEachKey(t.Context(), m.bucketType, []byte("b")), nil)
		w := m.writes[0]
		equal(t, "deletion, context, condition", []any{w.Delete, w.Context.Seen, w.IfMatch}, []any{true, m.ofQuorum.Context, isStrict})
	}
}
