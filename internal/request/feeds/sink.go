package feeds

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/cespare/xxhash/v2"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/guard"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/feature/feed"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/ring"
)

// changeBytesMax bounds the values in one KeyChange. It is the default of the setting object_bytes_max.
const changeBytesMax = 16 << 20

// feedSink converts batches of changes into responses for one reader of a change feed.
type feedSink struct {
	service    *Service
	ctx        context.Context // the context of the reader's call
	needs      guard.Request   // the reader's grant, which is rechecked even while the feed is idle
	source     feed.Source
	bucketType replica.BucketType
	send       func(context.Context, *ringdv1.ChangesResponse) error
	// expanded holds the per-partition positions if the reader resumed from a single compact token
	// (see PositionShortener). They are sent with the first response, and then cleared.
	expanded map[ring.PartitionID]replica.Position
}

// newSink validates r, and returns a feedSink that passes its responses to send().
func (s *Service) newSink(
	ctx context.Context, r *ringdv1.ChangesRequest, send func(context.Context, *ringdv1.ChangesResponse) error,
) (*feedSink, error) {
	t, err := s.feedType(ctx, r)
	if err != nil {
		return nil, err
	}
	if !t.Feed.IsOn() {
		return nil, noFeed(t.Name)
	}
	source := feed.Source{
		Type:       t.Name,
		Bucket:     string(r.Bucket),
		Feed:       t.Feed,
		Partitions: s.member.State().Ring.Partitions(),
		FromNow:    r.FromNow,
		Tenant:     memory.Tenant(xxhash.Sum64String(checks.UserOf(ctx))),
	}
	if len(r.Collection) > 0 {
		source.Collection, source.Partition, err = s.collectionFrom(t, r)
		if err != nil {
			return nil, err
		}
	}
	return &feedSink{service: s, ctx: ctx, needs: s.needs(r), source: source, bucketType: t, send: send}, nil
}

// collectionFrom validates r.Collection. It returns the collection's key prefix, including the
// separator, and its partition.
func (s *Service) collectionFrom(
	t replica.BucketType, r *ringdv1.ChangesRequest,
) (_ string, _ ring.PartitionID, err error) {
	clusterState := s.member.State()
	name, rest, _ := strings.Cut(string(r.Collection), t.Separator)
	switch {
	case len(r.Bucket) == 0:
		err = replica.Invalid("collection", "needs a bucket")
	case t.Separator == "":
		err = replica.Invalid("collection", "bucket type %q has no separator, and so no collections", t.Name)
	case len(name) > checks.NameBytesMax(clusterState.Settings):
		err = replica.Invalid("collection", "has %d bytes, above the limit of %d (key_bytes_max)",
			len(name), clusterState.Settings.KeyBytesMax)
	case rest != "":
		err = replica.Invalid("collection", "has text after the separator %q: use %.100q",
			t.Separator, name+t.Separator)
	}
	return name + t.Separator, clusterState.ObjectPartition(replica.Key{
		Type:   t.Name,
		Bucket: string(r.Bucket),
		Key:    name,
	}), err
}

// feedType checks the names in a request about a feed, and returns the bucket type.
func (s *Service) feedType(ctx context.Context, r checks.BucketRequest) (t replica.BucketType, _ error) {
	clusterState, err := s.check.State()
	if err != nil {
		return t, err
	}
	name, err := checks.TypeFrom(r.GetBucketType())
	if err == nil && len(r.GetBucket()) > 0 {
		_, err = checks.BucketFrom(name, r.GetBucket(), clusterState.Settings)
	}
	if err != nil {
		return t, err
	}
	return s.backend.FeedType(ctx, name)
}

func noFeed(bucketType string) error {
	return replica.ReasonNoFeed.Errorf(
		"bucket type %q keeps no change feed: name another type, or have its feed switched on", bucketType)
}

// Check implements feed.Sink.
func (s *feedSink) Check() error {
	switch t, _ := s.service.member.State().BucketType(s.source.Type); {
	case !t.Feed.IsOn() || t.Feed.ID != s.source.Feed.ID:
		return replica.Errorf(replica.KindPrecondition,
			"the change feed of bucket type %q was switched off, or reset by a recovery of the cluster", s.source.Type)
	case t.Feed.Retention < s.source.Feed.Retention:
		// This stream refreshes its positions too rarely for the new retention.
		return replica.Errorf(replica.KindUnavailable, "the retention of bucket type %q was lowered: open a new stream",
			s.source.Type)
	}
	return checks.CallerOf(s.ctx).Check(s.ctx, s.needs)
}

// Send implements feed.Sink.
func (s *feedSink) Send(ctx context.Context, b feed.Batch) error {
	out := &ringdv1.ChangesResponse{
		Changes:      s.changesTo(b.Changes),
		CaughtUp:     b.CaughtUp,
		OfCollection: s.source.Collection != "",
	}
	if s.expanded != nil {
		maps.Copy(s.expanded, b.Positions)
		b.Positions = s.expanded
		s.expanded = nil
	}
	for _, p := range slices.Sorted(maps.Keys(b.Positions)) {
		out.Positions = append(out.Positions, positionTo(s.source, p, replica.AppendPosition(nil, b.Positions[p])))
	}
	if err := payFor(ctx, out.Changes); err != nil {
		return err
	}
	return s.send(ctx, out)
}

// payFor waits until the reader's work_rate allows it to get the changes.
func payFor(ctx context.Context, changes []*ringdv1.KeyChange) error {
	size := pacing.Size{Records: len(changes)}
	for _, c := range changes {
		size.Bytes += proto.Size(c)
	}
	return pacing.PayPage(ctx, size)
}

func (s *feedSink) changesTo(changes []replica.Change) (out []*ringdv1.KeyChange) {
	named := make(map[replica.Key]bool) // CRDTs already reported in this batch
	for _, c := range changes {
		if s.bucketType.Data.Kind == crdt.None {
			out = append(out, s.changeTo(c))
			continue
		}
		c.Key.Key = s.bucketType.Object(c.Key)
		if !named[c.Key] {
			named[c.Key] = true
			out = append(out, &ringdv1.KeyChange{
				Bucket: []byte(c.Key.Bucket),
				Key:    []byte(c.Key.Key),
				Kind:   ringdv1.KeyChange_CHANGED,
			})
		}
	}
	return out
}

func (s *feedSink) changeTo(c replica.Change) *ringdv1.KeyChange {
	seen := causal.Context{Seen: c.Object.Context}
	if s.bucketType.Linearizable {
		seen = register.ContextFor(c.Object)
	}
	visible := s.service.check.Visible(c.Key, c.Object)
	out := &ringdv1.KeyChange{
		Bucket:  []byte(c.Key.Bucket),
		Key:     []byte(c.Key.Key),
		Context: s.service.check.SealRead(c.Key, seen, c.Object, visible),
		Version: uint64(c.Version),
	}
	switch {
	case replica.SizeOf(visible).Bytes > changeBytesMax:
		out.Kind = ringdv1.KeyChange_CHANGED
		out.Context = nil
	case visible.Live():
		out.Kind = ringdv1.KeyChange_WRITTEN
		out.Siblings = checks.SiblingsTo(visible, false)
	case hasExpired(c.Object):
		out.Kind = ringdv1.KeyChange_EXPIRED
	default:
		out.Kind = ringdv1.KeyChange_DELETED
	}
	return out
}

// hasExpired reports whether o, which has no live value, expired rather than being deleted by a
// client. The tombstones show which:
//   - An ordinary key has expired if all its tombstones have an expiry time.
//   - A strict key has expired if no request wrote its tombstone (the request id is zero), and it
//     once had a value (the version is not zero).
func hasExpired(o causal.Object) bool {
	if s := o.State(); s != nil {
		return s.Request == causal.RequestID{} && s.State.Version != 0
	}
	return len(o.Siblings) > 0 && !slices.ContainsFunc(o.Siblings, func(s causal.Sibling) bool { return s.Expiry == 0 })
}

// tagOf returns the checksum that is appended to an encoded feed position. It ties the position to
// its feed, bucket, collection and partition. Used anywhere else, the position would make the
// reader miss changes.
func tagOf(s feed.Source, p ring.PartitionID, encoded []byte) uint32 {
	tagged := fmt.Appendf(make([]byte, 0, 256), "%x/%x/%q/", s.Feed.ID, p, s.Bucket)
	if s.Collection != "" {
		tagged = fmt.Appendf(tagged, "%q/", s.Collection)
	}
	return uint32(xxhash.Sum64(append(tagged, encoded...)))
}

const tagBytes = 4

func positionTo(s feed.Source, p ring.PartitionID, encoded []byte) *ringdv1.FeedPosition {
	return &ringdv1.FeedPosition{
		Partition: uint32(p),
		Token:     binary.BigEndian.AppendUint32(slices.Clip(encoded), tagOf(s, p, encoded)),
	}
}

var errForeignPosition = replica.ReasonPositionRefused.Errorf(
	"the position is damaged, or it is from another bucket or collection, another cluster, or a feed that was switched off since, or reset by a recovery: read from the start again")

// untagged returns g.Token without its trailing checksum, or nil if the checksum is wrong.
func untagged(s feed.Source, g *ringdv1.FeedPosition) []byte {
	end := len(g.GetToken()) - tagBytes
	if end < 0 || binary.BigEndian.Uint32(g.Token[end:]) != tagOf(s, ring.PartitionID(g.Partition), g.Token[:end]) {
		return nil
	}
	return g.Token[:end]
}

func positionsFrom(s feed.Source, given []*ringdv1.FeedPosition) (map[ring.PartitionID]replica.Position, error) {
	positions := make(map[ring.PartitionID]replica.Position)
	for _, g := range given {
		at, err := replica.DecodePosition(untagged(s, g))
		if err != nil {
			return nil, errForeignPosition
		}
		positions[ring.PartitionID(g.Partition)] = at
	}
	return positions, nil
}

// resume decodes the positions that a reader sent. It expands a compact token (see
// PositionShortener) into one position per partition.
func (s *feedSink) resume(
	ctx context.Context, m *feed.ShortPositionCodec, given []*ringdv1.FeedPosition,
) (map[ring.PartitionID]replica.Position, error) {
	if len(given) != 1 || !feed.IsShort(untagged(s.source, given[0])) {
		return positionsFrom(s.source, given)
	}
	all, err := m.Expand(ctx, untagged(s.source, given[0]))
	s.expanded = make(map[ring.PartitionID]replica.Position, len(all))
	for p, at := range all {
		s.expanded[ring.PartitionID(p)] = at
	}
	return maps.Clone(s.expanded), err
}
