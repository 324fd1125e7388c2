package checks

import (
	"strconv"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// Seal encodes a causal context for a client, in a form that is valid only for the key k.
func (c *Checker) Seal(k replica.Key, seen causal.Context) []byte {
	if seen.Empty() {
		return nil
	}
	return causal.Seal(c.member.ContextKey(), c.SealedName(k.Type), k.Bucket, k.Key, seen)
}

// SealRead is like Seal, for the result of a read. o is the stored object, and visible is the part
// of it that the client sees. SealRead shortens a long context.
//
// Unless o is the state of a strict key, the context also records whether the read found no value.
// A later if_match can then tell a key that was absent from a value that has since expired. It can't
// rely on tombstones for that: dropping a bucket leaves none, and owners purge them.
func (c *Checker) SealRead(k replica.Key, seen causal.Context, o, visible causal.Object) []byte {
	seen.Absent = !visible.Live() && !o.IsRegister()
	return c.Seal(k, quorum.ClientContext(seen, o))
}

// SealedName returns the name that binds sealed causal contexts to bucketType. If a type is deleted
// and recreated, its versions may repeat. So the name changes too, which invalidates the old
// contexts.
func (c *Checker) SealedName(bucketType string) string {
	if clusterState := c.member.State(); clusterState != nil && clusterState.DeletedTypes[bucketType].Number != 0 {
		return bucketType + "/" + strconv.FormatUint(clusterState.DeletedTypes[bucketType].Number, 10)
	}
	return bucketType
}

// Open decodes a context that Seal made for the key k.
func (c *Checker) Open(k replica.Key, sealed []byte) (causal.Context, error) {
	seen, err := causal.Open(c.member.ContextKey(), c.SealedName(k.Type), k.Bucket, k.Key, sealed)
	if err != nil {
		return causal.Context{}, replica.Invalid("context", "%v: use a context returned by a read of this very key",
			err)
	}
	return seen, nil
}
