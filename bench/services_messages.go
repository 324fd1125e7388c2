package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/ringd/ringd/bench/internal/figures"
	"github.com/ringd/ringd/bench/internal/stores"
)

// messagesRow is a row of the table "messages": pairs of entities, and the messages in flight in each.
type messagesRow struct{ pairs, inFlight int }

func (r messagesRow) String() string { return fmt.Sprintf("%d pairs with %d", r.pairs, r.inFlight) }

var messagesRows = []messagesRow{{1, 1}, {64, 1}, {1, 32}, {64, 32}}

// messages starts a cluster, and measures messages between its entities.
func (c *servicesConfig) messages(ctx context.Context, dir string) (string, error) {
	const name = "ringd"
	dir, err := os.MkdirTemp(dir, messagesTable)
	if err != nil {
		return "", err
	}
	ringd, err := stores.StartRingdWithRelays(ctx, dir)
	if err != nil {
		return "", err
	}
	defer ringd.Close()
	measured := newTurnRunner[messagesRow](c.rounds, c.progress)
	table := figures.Table{Head: append([]string{"pairs", "in flight in each", "messages/s"}, sampleHead...)}
	for _, r := range messagesRows {
		turn := func(ctx context.Context) (sample, error) { return r.measure(ctx, ringd, c.messageTime) }
		if err = measured.measure(ctx, r, []participant{{name, ringd.Pids(), turn}}); err != nil {
			break
		}
		table.Add(append([]string{strconv.Itoa(r.pairs), strconv.Itoa(r.inFlight)}, measured.sampleCells(r, name)...)...)
	}
	return fmt.Sprintf(`
### Messages
Pairs of strict entities send durable messages back and forth, on three members. Each handler changes its state, and sends the next message.
%s

The column µs has the members' CPU time for one message. The delays are from the sender's handler to the receiver's, for the last 32 messages of each entity.

%s%s`, measured.method(c.messageTime), table.String(), measured.remarks()), err
}

// measure makes one turn, with new entities. It ends when all messages that were sent within d have arrived.
func (r messagesRow) measure(ctx context.Context, ringd *stores.RingdCluster, d time.Duration) (got sample, _ error) {
	before, err := cpu(ringd.Pids())
	if err != nil {
		return got, err
	}
	began := time.Now()
	key := func(i int) string { return fmt.Sprint(began.UnixMilli(), "-", i) }
	if err := forEach(ctx, r.pairs, r.pairs, func(ctx context.Context, i int) error {
		return ringd.StartRelays(ctx, key(2*i), key(2*i+1), r.inFlight, began.Add(d))
	}); err != nil {
		return got, err
	}
	pause(ctx, d-time.Since(began))
	pairs := make([][2]stores.Relay, r.pairs)
	if err := fillEach(ctx, r.pairs, r.pairs, func(ctx context.Context, i int) (err error) {
		for side := range 2 {
			if pairs[i][side], err = ringd.ReadRelay(ctx, key(2*i+side)); err != nil {
				return err
			}
		}
		if a, b := pairs[i][0], pairs[i][1]; a.Sent != b.Received || b.Sent != a.Received {
			return fmt.Errorf("%w: %d of %d messages have arrived", errWrong, a.Received+b.Received, a.Sent+b.Sent)
		}
		return nil
	}); err != nil {
		return got, err
	}
	took := time.Since(began)
	after, err := cpu(ringd.Pids())
	var received float64
	var delays []time.Duration
	for _, pair := range pairs {
		for _, relay := range pair {
			received += float64(relay.Received)
			delays = append(delays, relay.Delays...)
		}
	}
	got.perSecond = received / took.Seconds()
	got.micros = float64((after - before).Microseconds()) / received
	got.p50, got.p99 = percentiles(delays)
	return got, err
}
