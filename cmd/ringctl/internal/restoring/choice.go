package restoring

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

// Selection selects which data to restore, and whether it overwrites existing values.
type Selection struct {
	// BucketType, if set, restricts the restore to one bucket type. If it is empty, everything is
	// restored, including settings and users.
	BucketType string
	// Buckets, if there are any, are the only buckets of BucketType that are restored.
	Buckets []string
	// Key, if not empty, is the only key of Buckets to restore. Otherwise all keys that begin with
	// Prefix are restored. In a Redis database, both refer to Redis key names.
	Key, Prefix string
	// Into, if set, is a different bucket to restore into. Buckets must then have exactly one element.
	Into string
	// Overwrite replaces values that were written after the backup.
	Overwrite bool
}

func (c Selection) isWhole() bool { return c.BucketType == "" }

// hasBucketOf reports whether k's bucket is selected for the restore.
func (c Selection) hasBucketOf(k *ringdv1.Key) bool {
	hasBucket := len(c.Buckets) == 0 || slices.Contains(c.Buckets, string(k.Bucket))
	return c.isWhole() || (k.BucketType == c.BucketType && hasBucket)
}

func (c Selection) hasKey(name string) bool {
	if c.Key != "" {
		return name == c.Key
	}
	return strings.HasPrefix(name, c.Prefix)
}

// partitions returns the partitions of the backup that can hold the selected keys of bucket type t.
// It returns nil if all partitions must be read.
func (c Selection) partitions(h backupfile.Header, t *ringdv1.BucketType) (partitions []uint32) {
	placement := savedPlacement(h, t)
	if placement.Seed == 0 {
		return nil
	}
	for _, bucket := range c.Buckets {
		key := cmp.Or(c.Key, c.Prefix)
		isInOnePartition := t.Separator != "" && strings.Contains(key, t.Separator)
		if db, isDatabase := redisdb.Of(bucket); t.Name == redisrecord.Type && t.Strict && isDatabase {
			tag := redisdb.Tag(db, key)
			isInOnePartition = tag != key
			key = string(redisdb.AppendKeyset(nil, tag))
		}
		if c.Key == "" && !isInOnePartition {
			return nil
		}
		partitions = append(partitions, placement.Partition(bucket, key))
	}
	return partitions
}

// narrow returns the part of record r that matches c.Key or c.Prefix, or nil if nothing matches.
// The record has bucket type t.
func (c Selection) narrow(r *ringdv1.Record, t *ringdv1.BucketType) *ringdv1.Record {
	if c.Key == "" && c.Prefix == "" {
		return r
	}
	name := string(r.Key.Key)
	_, isDatabase := redisdb.Of(string(r.Key.Bucket))
	if redisrecord.IsPart(r) {
		name = redisrecord.Name(r)
	} else if t.Name == redisrecord.Type && t.Strict && isDatabase {
		return c.narrowKeyset(r)
	}
	if !c.hasKey(name) {
		return nil
	}
	return r
}

// narrowKeyset is like c.narrow, for a record that holds several Redis keys. It also filters
// r.Earlier, the record's values in earlier backups, from which a member determines the keys to
// delete.
func (c Selection) narrowKeyset(r *ringdv1.Record) *ringdv1.Record {
	narrowed := &ringdv1.Record{Key: r.Key, Partition: r.Partition}
	for _, sibling := range r.Siblings {
		if value := redisrecord.Filter(sibling.Value, c.hasKey); value != nil {
			sibling = proto.CloneOf(sibling)
			sibling.Value = value
			narrowed.Siblings = append(narrowed.Siblings, sibling)
		}
	}
	for _, earlier := range r.Earlier {
		if value := redisrecord.Filter(earlier, c.hasKey); value != nil {
			narrowed.Earlier = append(narrowed.Earlier, value)
		}
	}
	narrowed.Deleted = len(narrowed.Siblings) == 0
	if narrowed.Deleted && len(narrowed.Earlier) == 0 {
		return nil
	}
	return narrowed
}

// errMissing returns the error for a chosen bucket in which the backup has no chosen value.
func (c Selection) errMissing(bucket string) error {
	return fmt.Errorf("%s is %w", c.describe(bucket), ErrNotInBackup)
}

// describe names the chosen key, prefix or whole bucket for a message.
func (c Selection) describe(bucket string) string {
	text := fmt.Sprintf("bucket %q of type %s", bucket, c.BucketType)
	switch {
	case c.Key != "":
		return fmt.Sprintf("key %q in %s", c.Key, text)
	case c.Prefix != "":
		return fmt.Sprintf("prefix %q in %s", c.Prefix, text)
	}
	return text
}
