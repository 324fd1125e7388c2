package stores

import (
	"context"
	"slices"
	"time"

	"github.com/ringd/ringd/service"
)

// Relay is an entity that passes each message on, and counts it.
type Relay struct {
	Sent, Received int
	// Delays has the times that its latest messages took, from the sender's handler to its own.
	Delays []time.Duration
}

// delaysKept bounds Relay.Delays, so that the state stays small.
const delaysKept = 32

// hop is a message that two relays send back and forth until a given time.
type hop struct {
	To            string
	SentAt, Until time.Time
}

var (
	relays = service.Strict[Relay]("relays", service.Options{SendsMessages: true})

	_ = service.Receive(relays, "hop", func(_ context.Context, e *service.Entity[Relay], m service.Envelope, h hop) error {
		e.State.Received++
		e.State.Delays = append(e.State.Delays, time.Since(h.SentAt))
		e.State.Delays = e.State.Delays[max(len(e.State.Delays)-delaysKept, 0):]
		if time.Now().After(h.Until) {
			return nil
		}
		return sendHop(e, hop{To: m.FromKey, Until: h.Until})
	})
	startRelay = service.Handle(relays, "start", func(_ context.Context, e *service.Entity[Relay], hops []hop) (int, error) {
		for _, h := range hops {
			if err := sendHop(e, h); err != nil {
				return 0, err
			}
		}
		return e.State.Sent, nil
	})
	readRelay = service.Handle(relays, "read", func(_ context.Context, e *service.Entity[Relay], _ struct{}) (Relay, error) {
		return e.State, nil
	})
)

func sendHop(e *service.Entity[Relay], h hop) error {
	e.State.Sent++
	h.SentAt = time.Now()
	return service.NewMessage[hop]("relays", "hop").Send(e, h.To, h)
}

// StartRelays has two entities keep some messages in flight between them, until the given time.
func (c *RingdCluster) StartRelays(ctx context.Context, from, to string, inFlight int, until time.Time) error {
	_, err := startRelay.Call(ctx, c.Client, from, slices.Repeat([]hop{{To: to, Until: until}}, inFlight))
	return err
}

// ReadRelay returns the state of such an entity.
func (c *RingdCluster) ReadRelay(ctx context.Context, key string) (Relay, error) {
	return readRelay.Call(ctx, c.Client, key, struct{}{})
}
