package request

import (
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
)

// An overwrite works wherever a put does, whether the request or the bucket type says w=1.
func TestOverwriteAtIsolatedOwner(t *testing.T) {
	k := newOldKey(t)
	overwrite := func(value string, o *ringdv1.WriteOptions) error {
		r := &ringdv1.OverwriteRequest{Key: writersKey, Value: []byte(value), Options: o, RequestId: k.nextID()}
		_, err := k.core.overwrite(t.Context(), r)
		return err
	}
	k.via(2, 2)
	equal(t, "the error with a quorum", replica.KindOf(overwrite("refused", nil)), replica.KindUnavailable)
	equal(t, "the error with w=1", overwrite("a", oneOwner), nil)
	k.wantValues(1, "a")

	k.changeType(func(t *replica.BucketType) { t.W, t.DW = 1, 1 })
	equal(t, "the error in a type with w=1", overwrite("b", nil), nil)
	k.wantValues(1, "b")
}
