package grpc

import (
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica/causal"
)

// If the owners of a strict key answer with a value, the member shows it, even if it has expired by this member's clock.
func TestStrictValueIsNotHiddenByExpiry(t *testing.T) {
	const version = causal.Ballot(7)
	withFixture(t, func(t *testing.T, f *fixture) {
		f.result.Object = causal.Object{
			Context:  causal.Ballots{Accepted: version}.Vector(3),
			Siblings: []causal.Sibling{{Dot: version.Dot(3), Expiry: 1, State: &causal.State{Version: version}}},
		}
		got := must(f.kv.Get(t.Context(), &ringdv1.GetRequest{Key: &ringdv1.Key{Bucket: []byte("b"), Key: []byte("k")}}))
		if !got.Found || got.Siblings[0].Version != uint64(version) {
			t.Errorf("got %v, want version %d", got, version)
		}
	})
}
