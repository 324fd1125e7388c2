package mirror

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/ringd/ringd/internal/feature/site/mirror/mirrorpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// RequestFunc sends a request to the source site, and waits for its answer. It is called concurrently.
type RequestFunc func(context.Context, *mirrorpb.Request) (*mirrorpb.Answer, error)

// requestMux sends requests over a connection, and waits for their answers. It is safe for concurrent
// use.
type requestMux struct {
	line    Line
	lastID  atomic.Uint64
	waiting sync.Map // a chan *mirrorpb.Answer for each id
}

// listen delivers answers until the connection fails.
func (s *requestMux) listen(ctx context.Context) error {
	for {
		answer := new(mirrorpb.Answer)
		if err := receive(ctx, s.line, answer); err != nil {
			return err
		}
		if waiter, ok := s.waiting.LoadAndDelete(answer.Id); ok {
			waiter.(chan *mirrorpb.Answer) <- answer
		}
	}
}

func (s *requestMux) ask(ctx context.Context, r *mirrorpb.Request) (*mirrorpb.Answer, error) {
	r.Id = s.lastID.Add(1)
	waiter := make(chan *mirrorpb.Answer, 1)
	s.waiting.Store(r.Id, waiter)
	defer s.waiting.Delete(r.Id)
	if err := send(ctx, s.line, r); err != nil {
		return nil, err
	}
	select {
	case answer := <-waiter:
		return answer, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// sourceClient sends a mirror's requests to the source, the site that the mirror copies from.
type sourceClient struct {
	exchange RequestFunc
	runtime  Runtime
}

func (s *sourceClient) ask(ctx context.Context, r *mirrorpb.Request) (*mirrorpb.Answer, error) {
	answer, err := s.exchange(ctx, r)
	if answer.GetError() != "" {
		return nil, replica.Errorf(replica.KindUnavailable, "at the mirror's source: %.1000s", answer.Error)
	}
	return answer, err
}

// field sends r, and returns get(answer). A nil result is an error, since callers would mistake it
// for "no keys".
func field[T any](
	ctx context.Context, s *sourceClient, r *mirrorpb.Request, get func(*mirrorpb.Answer) *T,
) (*T, error) {
	answer, err := s.ask(ctx, r)
	if err == nil && get(answer) == nil {
		err = malformed("an answer of the wrong kind")
	}
	return get(answer), err
}

func (s *sourceClient) describe(ctx context.Context) (*mirrorpb.Description, error) {
	r := &mirrorpb.Request{Kind: &mirrorpb.Request_Describe{Describe: new(mirrorpb.Describe)}}
	return field(ctx, s, r, (*mirrorpb.Answer).GetDescription)
}

func (s *sourceClient) follow(ctx context.Context, r *mirrorpb.Follow) (*mirrorpb.Changes, error) {
	return field(ctx, s, &mirrorpb.Request{Kind: &mirrorpb.Request_Follow{Follow: r}}, (*mirrorpb.Answer).GetChanges)
}

func (s *sourceClient) list(ctx context.Context, r *mirrorpb.List) (*mirrorpb.Listing, error) {
	return field(ctx, s, &mirrorpb.Request{Kind: &mirrorpb.Request_List{List: r}}, (*mirrorpb.Answer).GetListing)
}

// read returns the source site's value or tombstone for the first n of r.Keys, where n is at least
// 1 unless r.Keys is empty. The returned history may be nil.
func (s *sourceClient) read(ctx context.Context, r *mirrorpb.Read) ([]causal.Sibling, *mirrorpb.History, error) {
	answer, err := s.ask(ctx, &mirrorpb.Request{Kind: &mirrorpb.Request_Read{Read: r}})
	if err != nil {
		return nil, nil, err
	}
	if n := len(answer.States); n < min(1, len(r.Keys)) || n > len(r.Keys) {
		return nil, nil, malformed("the wrong number of values for the requested keys")
	}
	states := make([]causal.Sibling, len(answer.States))
	for i, encoded := range answer.States {
		if len(encoded) == 0 {
			// The source does not have the key. The tombstone needs a request id, or the mirror's
			// change feed would report the deletion as an expiry.
			states[i] = causal.Sibling{Tombstone: true, Request: s.runtime.NewRequestID()}
			continue
		}
		o, err := causal.DecodeObject(encoded)
		if err != nil || o.State() == nil || o.State().Apart {
			return nil, nil, malformed("an invalid or incomplete state of a strict key")
		}
		states[i] = *o.State()
	}
	return states, answer.History, nil
}
