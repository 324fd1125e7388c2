package restoring

import (
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Choice says what is restored, and how.
type Choice struct {
	// BucketType is the only type that is restored. If it is empty, everything is, with settings and users.
	BucketType string
	// Buckets, if there are any, are the only buckets of BucketType that are restored.
	Buckets []string
	// Into, if not empty, is the bucket that takes the records of the one bucket in Buckets.
	Into string
	// Overwrite has the backup replace what was written since.
	Overwrite bool
}

func (c Choice) isWhole() bool { return c.BucketType == "" }

// hasBucketOf reports whether the bucket of k is chosen.
func (c Choice) hasBucketOf(k *ringdv1.Key) bool {
	hasBucket := len(c.Buckets) == 0 || slices.Contains(c.Buckets, string(k.Bucket))
	return c.isWhole() || k.BucketType == c.BucketType && hasBucket
}
