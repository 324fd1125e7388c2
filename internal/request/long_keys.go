package request

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
)

// checkLongKey returns an error if a name of k has more than bytesMax bytes, and the key has no value.
// So no client creates a key above key_bytes_max, but one that was stored under a higher limit can
// still be written and deleted. bytesMax must not be below key_bytes_max.
//
// It blocks to read such a key, so the Pipeline's step queue has to ask isLongKey first.
func (c *Core) checkLongKey(ctx context.Context, k replica.Key, bytesMax int) error {
	if max(len(k.Bucket), len(k.Key)) <= bytesMax {
		return nil
	}
	found, err := c.member.Get(ctx, replica.Get{Key: k, Options: replica.Options{R: replica.Quorum}})
	if err != nil || c.check.Visible(k, found.Object).Live() {
		return err
	}
	return checks.KeyLength(k, c.member.State().Settings)
}

// isLongKey reports whether a name of k exceeds key_bytes_max. The member must have a cluster state.
func (c *Core) isLongKey(k *ringdv1.Key) bool {
	return max(len(k.GetBucket()), len(k.GetKey())) > c.member.State().Settings.KeyBytesMax
}
