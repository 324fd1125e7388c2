package feed

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// groupKeySet names the keys of one group: its roster (the list of readers), and its position in
// each partition. These keys are in the bucket with the group's name. They are called
// TYPE/FEED/TAG/readers and TYPE/FEED/TAG/PARTITION.
type groupKeySet struct {
	group, bucketType string
	feed              uint64
	// tag is the part of the key names that identifies the group's bucket: hashedTag for legacy keys,
	// and otherwise ownTag followed by the ID of the group's registry entry.
	tag string
}

const rosterName = "readers"

// hashedTag returns the legacy groupKeySet.tag for the given bucket, under which release 0.2
// stored positions. Only a joining reader knows the bucket, so it migrates them. The hash is not
// collision-resistant, so two buckets may share a tag.
func hashedTag(bucket string) string { return fmt.Sprintf("%016x", xxhash.Sum64String(bucket)) }

// ownTag returns the collision-resistant prefix of groupKeySet.tag for the given bucket.
func ownTag(bucket string) string { return fmt.Sprintf("%x.", sha256.Sum256([]byte(bucket))) }

func (s groupKeySet) isHashed() bool { return !strings.Contains(s.tag, ".") }

// isOf reports whether s may belong to a group that reads the given bucket.
func (s groupKeySet) isOf(bucket string) bool {
	return s.tag == hashedTag(bucket) || strings.HasPrefix(s.tag, ownTag(bucket))
}

func (s groupKeySet) prefix() string { return fmt.Sprintf("%s/%016x/%s/", s.bucketType, s.feed, s.tag) }

// parseKey splits the name of a group's key into its groupKeySet and its last component. It reports
// false if the key is not of that form.
func parseKey(bucket, key string) (_ groupKeySet, name string, ok bool) {
	parts := strings.Split(key, "/")
	if len(parts) != 4 {
		return groupKeySet{}, "", false
	}
	feed, err := strconv.ParseUint(parts[1], 16, 64)
	return groupKeySet{group: bucket, bucketType: parts[0], feed: feed, tag: parts[2]}, parts[3], err == nil
}

// scanPage is how many names or keys an owner is asked for at a time.
const scanPage = 500

// scanBucket calls visit for each key of partition p in the given bucket of state.FeedGroupsType.
func (g GroupManager) scanBucket(
	ctx context.Context, p ring.PartitionID, bucket string, visit func(key string, value []byte),
) error {
	first := replica.Parts{Key: replica.Key{Type: state.FeedGroupsType, Bucket: bucket}, Limit: scanPage}
	read := func(request replica.Parts) (quorum.Parts, error) {
		return g.Cluster.Scan(ctx, p, request, replica.Options{})
	}
	for page, err := range ordered.PartPages(first, read) {
		if err != nil {
			return err
		}
		for _, part := range page.Parts {
			if part.Object.Live() {
				visit(part.Name, part.Object.Siblings[0].Value)
			}
		}
	}
	return nil
}

// findSets scans for the keys of all groups with the given bucket type and name. It returns the key
// names, grouped by groupKeySet.
func (g GroupManager) findSets(ctx context.Context, bucketType, group string) (map[groupKeySet][]string, error) {
	var mu sync.Mutex
	found := make(map[groupKeySet][]string)
	err := forEachConcurrently(g.partitions(), func(p ring.PartitionID) error {
		return g.scanBucket(ctx, p, group, func(key string, _ []byte) {
			if set, name, ok := parseKey(group, key); ok && set.bucketType == bucketType {
				mu.Lock()
				defer mu.Unlock()
				found[set] = append(found[set], name)
			}
		})
	})
	return found, err
}

// setsOf is like findSets, but returns only the keys that may belong to the given group's bucket.
func (g GroupManager) setsOf(ctx context.Context, id GroupID) (map[groupKeySet][]string, error) {
	found, err := g.findSets(ctx, id.Type, id.Name)
	maps.DeleteFunc(found, func(set groupKeySet, _ []string) bool { return !set.isOf(id.Bucket) })
	return found, err
}

func (g GroupManager) partitions() []ring.PartitionID {
	return Source{Partitions: g.Cluster.State().Ring.Partitions()}.all()
}
