package request

import (
	"strings"

	"github.com/ringd/ringd/replica"
)

// Members give some keys and one content type a meaning of their own. This file keeps clients from setting them.

// checkNotReserved returns an error if only members may store a value at k.
func (c *Core) checkNotReserved(k replica.Key) error {
	isExpiring := k.Type == replica.OwnType && k.Bucket == replica.ExpiringBucket
	isBookmark := k.Type == replica.RedisType && strings.HasPrefix(k.Key, bookmarkPrefix)
	isReserved := isExpiring || isBookmark || replica.IsMirrorCount(k)
	if isReserved && c.isStrict(k.Type) {
		return replica.Invalid("key", "is reserved for the cluster's own use in bucket type %q: use another bucket type", k.Type)
	}
	return nil
}

// contentTypeFrom returns the content type to store for a client's value. It drops the mark that gives access to the disk's
// reserve. A refusal would fail the restore of records that were copied with their marks.
func contentTypeFrom(k replica.Key, given string) string {
	if replica.IsRemainder(k, given) {
		return ""
	}
	return given
}
