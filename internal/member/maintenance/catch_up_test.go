package maintenance

import (
	"testing"

	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

func TestIncompleteReplicaHasNotCaughtUp(t *testing.T) {
	k, loss := newLoneKeeper(t, unchanged), new(storage.Batch)
	store := k.store.(storage.Engine)
	must(t, vnode.Lose(loss, store, 1, k.self, vnode.Installed{Ring: k.node.State().Ring}))
	must(t, errOf(store.Apply(loss)))
	must(t, errOf(k.CatchUp(t.Context(), 0, []string{"default"})))
	if _, err := k.CatchUp(t.Context(), 1, []string{"default"}); err == nil {
		t.Error("the incomplete replica counts as caught up")
	}
}
