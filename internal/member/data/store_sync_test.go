package data

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringd/ringd/storage/pebblestore"
)

// A crash in between would look like the loss of the store.
func TestDirectoryNamesTheStoreOnlyAfterItsSync(t *testing.T) {
	c := testConfig(t)
	named := make(chan struct{})
	var isNaming, isEarly atomic.Bool
	o := pebblestore.DefaultOptions()
	o.Logger = discard
	o.FS = errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSyncData && strings.HasSuffix(op.Path, ".log") && isNaming.Swap(false) {
			select { // the disk is slow
			case <-named:
				isEarly.Store(true)
			case <-time.After(200 * time.Millisecond):
			}
		}
		return nil
	}))
	store, err := pebblestore.Open("store", o)
	must(t, err)
	isNaming.Store(true)
	must(t, identifyStore(store, c.Dir, c.Node.State(), 0, discard))
	close(named)
	must(t, store.Close())
	equal(t, "the start has ended before the sync", isEarly.Load(), false)
}
