package feed

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// GroupReport is the status of all consumer groups in a cluster.
type GroupReport struct {
	// Groups are sorted by bucket type, name and bucket.
	Groups []GroupStatus
	// RefusingNew has the bucket types that refuse every new group, sorted.
	RefusingNew []string
	// outdated lists the bucket types whose stored registry has to be brought up to date with their deletions.
	outdated []string
	// unused has the names of the keys that appear to belong to deleted groups or bucket types.
	unused map[groupKeySet][]string
}

// GroupStatus is the status of one consumer group.
type GroupStatus struct {
	GroupID
	// IsBucketUnknown is true if the group is unregistered and has only legacy keys, which contain just
	// a hash of the bucket's name. Bucket is then empty.
	IsBucketUnknown bool
	// User is the group's owner, or empty if it has none.
	User string
	// Readers is the number of readers that hold a lease in the group.
	Readers int
	// Lag is the age of the group's oldest feed position. ExpiresIn is the time until the first of the
	// group's positions expires.
	Lag, ExpiresIn time.Duration
	// Retention is the retention of the type's feed. It is 0 while the feed is off.
	Retention time.Duration
	// Refused says why the group is refused. It is empty if the group may read.
	Refused string
}

// Survey returns the status of all consumer groups, by scanning their stored keys.
func (g GroupManager) Survey(ctx context.Context) (GroupReport, error) {
	clusterState := g.Cluster.State()
	if !clusterState.BucketTypes[state.FeedGroupsType].Linearizable {
		return GroupReport{}, nil // the cluster has never had a feed
	}
	t := &surveyBuilder{registries: make(map[string][]byte), sets: make(map[groupKeySet]keySetSummary)}
	err := forEachConcurrently(g.partitions(), func(p ring.PartitionID) error { return g.scanPartition(ctx, p, t.add) })
	if err != nil {
		return GroupReport{}, err
	}
	return t.survey(g.Cluster.State(), clock.Wall()), nil
}

// scanPartition calls visit for each key of state.FeedGroupsType in partition p.
func (g GroupManager) scanPartition(
	ctx context.Context, p ring.PartitionID, visit func(bucket, key string, value []byte),
) error {
	first := replica.List{Type: state.FeedGroupsType, Buckets: true, Limit: scanPage}
	read := func(request replica.List) (quorum.List, error) {
		return g.Cluster.List(ctx, p, request, replica.Options{})
	}
	for page, err := range ordered.NamePages(first, read) {
		if err != nil {
			return err
		}
		for _, bucket := range page.Names {
			if bucket == replica.ExpiringBucket {
				continue // this bucket may be large, and holds no keys of groups
			}
			err := g.scanBucket(ctx, p, bucket, func(key string, value []byte) { visit(bucket, key, value) })
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// surveyBuilder collects the keys that GroupManager.Survey reads. Its method add is safe for concurrent use.
type surveyBuilder struct {
	mu         sync.Mutex
	registries map[string][]byte // by bucket type
	sets       map[groupKeySet]keySetSummary
}

// keySetSummary summarizes the stored readers and positions of one group.
type keySetSummary struct {
	names   []string // of the keys
	readers int
	// oldest holds the earliest timestamp (At) and the earliest expiry (Until) among the group's feed
	// positions, ignoring those that never expire.
	oldest    replica.Position
	isCorrupt bool
}

func (t *surveyBuilder) add(bucket, key string, value []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	set, name, ok := parseKey(bucket, key)
	if !ok {
		if bucket == registryBucket {
			t.registries[key] = value
		}
		return
	}
	s := t.sets[set]
	s.names = append(s.names, strings.Clone(name))
	if name == rosterName {
		s.readers = len(decodeRoster(value).withoutLapsed(clock.Exactly(clock.Wall())).Readers)
	} else if at, err := replica.DecodePosition(value); err != nil {
		s.isCorrupt = true
	} else {
		s.oldest = older(s.oldest, at)
	}
	t.sets[set] = s
}

// older returns a feed position with the earlier timestamp (At) and the earlier expiry (Until) of a
// and b. A position that never expires is ignored.
func older(a, b replica.Position) replica.Position {
	if a.At == 0 {
		a = b
	} else if b.At == 0 {
		b = a
	}
	return replica.Position{At: min(a.At, b.At), Until: min(a.Until, b.Until)}
}

func (t *surveyBuilder) survey(clusterState *state.State, now time.Time) (out GroupReport) {
	registries := make(map[string]*groupRegistry)
	for bucketType, encoded := range t.registries {
		feed := clusterState.BucketTypes[bucketType].Feed
		r, err := decodeRegistry(clusterState, bucketType, encoded)
		if err != nil { // the type's groups can't be listed, so report the error as one nameless group
			out.Groups = append(out.Groups, GroupStatus{
				GroupID:         GroupID{Type: bucketType},
				IsBucketUnknown: true,
				Retention:       feed.Retention,
				Refused:         err.Error(),
			})
			continue
		}
		registries[bucketType] = r
		if r.isOutdated || r.needsConfirming(clusterState, bucketType) {
			out.outdated = append(out.outdated, bucketType)
		}
		if r.RefusesNew {
			out.RefusingNew = append(out.RefusingNew, bucketType)
		}
		for _, e := range r.Groups {
			set := e.ownKeys(bucketType)
			if _, ok := t.sets[e.hashedKeys(bucketType)]; ok && e.mayHaveHashedKeys() {
				set = e.hashedKeys(bucketType)
			}
			// The groups of a deleted type matter only once its name is used again.
			isDormant := e.Stage == stageTypeDeleted && isTypeDeleted(clusterState, bucketType)
			if e.exists() && !isDormant {
				id := GroupID{Type: bucketType, Bucket: string(e.Bucket), Name: e.Name}
				group := t.sets[set].describe(id, feed, e.whyRefused(feed), now)
				group.User = e.User
				out.Groups = append(out.Groups, group)
			}
		}
	}
	out.unused = make(map[groupKeySet][]string)
	for set, summary := range t.sets {
		r := registries[set.bucketType]
		switch {
		case isTypeDeleted(clusterState, set.bucketType), r != nil && r.hasDeleted(set):
			out.unused[set] = summary.names
		case set.isHashed() && (r == nil || !r.knows(set)):
			out.Groups = t.appendUnenrolled(out.Groups, set, clusterState.BucketTypes[set.bucketType].Feed, now)
		}
	}
	slices.Sort(out.RefusingNew)
	slices.SortFunc(out.Groups, func(a, b GroupStatus) int {
		return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.Name, b.Name),
			cmp.Compare(a.Bucket, b.Bucket), cmp.Compare(a.Lag, b.Lag))
	})
	return out
}

// appendUnenrolled appends a group that has legacy keys (see hashedTag) but no registry entry. It
// skips the keys of an earlier feed if the group also has keys for the current feed.
func (t *surveyBuilder) appendUnenrolled(
	groups []GroupStatus, set groupKeySet, feed replica.Feed, now time.Time,
) []GroupStatus {
	present := set
	present.feed = feed.ID
	if _, ok := t.sets[present]; ok && set != present {
		return groups
	}
	e := registryEntry{Stage: stageBeginning, Feed: set.feed}
	group := t.sets[set].describe(GroupID{Type: set.bucketType, Name: set.group}, feed, e.whyRefused(feed), now)
	group.IsBucketUnknown = !set.isOf("")
	return append(groups, group)
}

func (s keySetSummary) describe(id GroupID, feed replica.Feed, refused string, now time.Time) GroupStatus {
	g := GroupStatus{GroupID: id, Readers: s.readers, Retention: feed.Retention, Refused: refused}
	until := now.Add(feed.Retention)
	if s.oldest.At != 0 {
		at := time.UnixMilli(s.oldest.At)
		g.Lag = max(now.Sub(at), 0)
		until = time.UnixMilli(min(s.oldest.Until, at.Add(feed.Retention).UnixMilli()))
	}
	switch {
	case refused != "":
	case s.isCorrupt:
		g.Refused = whyCorrupt
	case s.oldest.HasExpired(now, feed.Retention):
		g.Refused = whyExpired
	default:
		g.ExpiresIn = until.Sub(now)
	}
	return g
}
