package keeper

import (
	"context"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// A page is full once it has pageBytes bytes or pageObjects objects.
const (
	pageBytes   = 1 << 20
	pageObjects = 1024
)

// pages reads the objects of partition p from a store, followed by the hints for each slot number below slots. It
// collects those that wanted accepts into pages, and calls handle with each page. It stops when handle returns
// false or ctx ends. It returns only errors of the disk.
func pages(ctx context.Context, store storage.Reader, p ring.PartitionID, slots int, wanted func(vnode.Found) bool, handle func([]replica.Item) bool) error {
	var page []replica.Item
	bytes, more := 0, true
	flush := func() {
		if len(page) > 0 {
			more = handle(page)
		}
		page, bytes = nil, 0
	}
	err := vnode.Find(store, p, slots, func(f vnode.Found) bool {
		if wanted(f) {
			page, bytes = append(page, f.Item), bytes+len(f.Item.Object)
		}
		if bytes >= pageBytes || len(page) >= pageObjects {
			flush()
		}
		return more && ctx.Err() == nil
	})
	if more {
		flush()
	}
	return err
}
