package vnode_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
)

// A scan passes an expired entry without reading its record, so an outdated expiry would hide the key.
func TestIndexOfKeysFollowsAnExpiryThatIsOverwrittenUnread(t *testing.T) {
	from, b := newCoordinator(t, 1), withVersions(t, 0)
	b.config.BucketTypes["default"] = replica.BucketType{N: 3, Ordered: true}
	b.install()
	for _, expiry := range []int64{b.now.Add(time.Hour).UnixMilli(), 0} {
		m := set("k", "v")
		m.Write.Expiry = expiry
		b.do(from.overwrite(m))
		b.equal("check", b.machine.CheckIndexes(b.disk), nil)
	}
}
