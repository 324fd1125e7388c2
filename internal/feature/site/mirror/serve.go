package mirror

import (
	"context"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/proto"

	"github.com/ringd/ringd/internal/feature/site/mirror/mirrorpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

const (
	// requestsMax is the maximum number of requests from one connection that the source handles
	// concurrently. A mirror never has that many in flight.
	requestsMax = 2*roundsAtOnce + 4
	// answerBytes is the soft size limit of an answer. Once it is exceeded, no further keys are added.
	// It has room for the values of a round, and for their metadata.
	answerBytes = roundBytes + roundBytes/4
)

// sourceServer runs at the source site, and answers a mirror's requests on one connection.
type sourceServer struct {
	Job
	// following is the state of the change feed. A Follow request holds its lock while waiting for
	// changes.
	following struct {
		sync.Mutex
		// next returns the feed's next changes. It is nil until the first Follow request.
		next Feed
		// behind maps each partition with more than a page of pending changes to when that backlog was
		// found, in Unix milliseconds.
		behind map[ring.PartitionID]int64
	}
}

// Answerer returns a function that answers the requests of one mirror connection as Serve does, but
// without using job.Line.
func Answerer(job Job) func(context.Context, *mirrorpb.Request) *mirrorpb.Answer {
	return (&sourceServer{Job: job}).answer
}

// Serve answers the requests of a mirror until ctx ends or the connection fails. It never writes to
// the mirrored bucket type.
func Serve(ctx context.Context, job Job) error {
	s := &sourceServer{Job: job}
	defer s.awaitFeed()
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(1 + requestsMax)
	all.Go(func() error {
		for {
			request := new(mirrorpb.Request)
			if err := receive(ctx, s.Line, request); err != nil {
				return err
			}
			all.Go(func() error { return send(ctx, s.Line, s.answer(ctx, request)) })
		}
	})
	return all.Wait()
}

func send(ctx context.Context, line Line, m proto.Message) error {
	encoded, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	return line.Send(ctx, encoded)
}

func receive(ctx context.Context, line Line, m proto.Message) error {
	encoded, err := line.Receive(ctx)
	if err == nil && proto.Unmarshal(encoded, m) != nil {
		return malformed("a message that can't be decoded")
	}
	return err
}

func (s *sourceServer) answer(ctx context.Context, r *mirrorpb.Request) *mirrorpb.Answer {
	out := &mirrorpb.Answer{Id: r.Id}
	var err error
	switch kind := r.Kind.(type) {
	case *mirrorpb.Request_Describe:
		out.Description, err = s.describe(ctx)
	case *mirrorpb.Request_Follow:
		out.Changes, err = s.nextChanges(ctx, kind.Follow)
	case *mirrorpb.Request_List:
		out.Listing, err = s.listing(ctx, kind.List)
	case *mirrorpb.Request_Read:
		out.States, err = s.read(ctx, kind.Read.Keys)
		if err == nil && kind.Read.Expected != nil {
			out.History, err = s.history(ctx, kind.Read)
		}
	default:
		err = malformed("a request that this release does not know")
	}
	if err != nil {
		return &mirrorpb.Answer{Id: r.Id, Error: strings.ToValidUTF8(err.Error(), "?")}
	}
	return out
}

func (s *sourceServer) describe(ctx context.Context) (*mirrorpb.Description, error) {
	ceiling, err := s.ceiling(ctx)
	t := s.Member.State().BucketTypes[s.Type.Name]
	return &mirrorpb.Description{
		IsHome: !t.Sharing.HomeElsewhere, Feed: t.Feed.ID, RetentionMs: t.Feed.Retention.Milliseconds(),
		NowUnixMs: s.Member.TimeOfDay().Earliest.UnixMilli(), DemotedAt: t.Sharing.DemotedAt, VersionCeiling: ceiling,
	}, err
}

func (s *sourceServer) listing(ctx context.Context, r *mirrorpb.List) (*mirrorpb.Listing, error) {
	if r.Section >= uint32(s.sectionCount()) {
		return nil, malformed("a request for a key range that does not exist")
	}
	// List twice as many keys as the mirror does, so that this page covers the mirror's page even
	// though the sites have different partitions and tombstones.
	to := s.unpackKey(r.To)
	found, err := s.list(ctx, sectionID(r.Section), s.unpackKey(r.From), to, 2*pageKeys)
	if err != nil {
		return nil, err
	}
	if found.next == to && digestOf(found.entries) == r.Digest {
		return &mirrorpb.Listing{IsEqual: true}, nil
	}
	out := &mirrorpb.Listing{Next: packKey(found.next)}
	for _, e := range found.entries {
		out.Entries = append(out.Entries, e.pack())
	}
	return out, nil
}

// read returns the states of as many keys as fit into an answer. The larger the values are, the
// fewer it reads at a time.
func (s *sourceServer) read(ctx context.Context, keys []*mirrorpb.Key) (states [][]byte, _ error) {
	bytesLeft, largest := answerBytes, 1
	for atOnce := 1; len(keys) > 0; atOnce = min(1+bytesLeft/largest, keysAtOnce, len(keys)) {
		more := make([][]byte, atOnce)
		if err := each(ctx, s.runtime(), atOnce, keys[:atOnce], func(
			ctx context.Context, i int, key *mirrorpb.Key,
		) (err error) {
			more[i], err = s.readState(ctx, key)
			return err
		}); err != nil {
			return nil, err
		}
		for _, state := range more {
			states = append(states, state)
			bytesLeft -= len(state)
			largest = max(largest, len(state))
			if bytesLeft < 0 {
				return states, nil
			}
		}
		keys = keys[atOnce:]
	}
	return states, nil
}

func (s *sourceServer) readState(ctx context.Context, packed *mirrorpb.Key) ([]byte, error) {
	key, err := s.unpackStoredKey(packed)
	if err != nil {
		return nil, err
	}
	found, err := s.Member.Get(ctx, replica.Get{Key: key})
	if err != nil || found.Object.State() == nil {
		return nil, err
	}
	state := *found.Object.State()
	state.State = &causal.State{Version: state.State.Version} // omit the lists of past writes, which may be long
	return causal.AppendObject(nil, causal.Object{
		Context:  found.Object.Context,
		Siblings: []causal.Sibling{state},
	}), nil
}
