package crdt

import "github.com/ringd/ringd/causal"

// Incremented returns the state of a counter after an increment with the dot d, given its present
// siblings. Set live if a sibling has an unexpired value; otherwise the counter restarts at 0.
//
// Deprecated: Use [Added]. If the argument live is false, Incremented removes counts whose TTL
// other owners may have extended.
func Incremented(before []causal.Sibling, live bool, d causal.Dot, increment []byte) ([]byte, error) {
	if !live {
		removed, err := Removed(before, nil)
		if err != nil {
			return nil, err
		}
		before = []causal.Sibling{{Tombstone: true, Value: removed}}
	}
	return Added(causal.Object{Siblings: before}, 0, d, increment)
}
