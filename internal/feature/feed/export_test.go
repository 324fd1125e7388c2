package feed

import "github.com/ringd/ringd/replica"

// Fake is a member on the fake store of store_test.go, with eight partitions.
type Fake struct{ *streamOf }

// NewFake returns a Fake with feeds in the bucket types "t" and "u".
func NewFake() Fake { return Fake{&streamOf{store: newSmallStore()}} }

// Change makes n changes in each partition.
func (f Fake) Change(n uint64) { f.change(n) }

// SetFeed changes the feed of a bucket type.
func (f Fake) SetFeed(bucketType string, feed replica.Feed) { f.setFeed(bucketType, feed) }
