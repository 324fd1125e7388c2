package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/jepsen/internal/history"
)

const (
	// txnType is a strict bucket type with a feed, and with an index on writerField.
	txnType     = "transacted"
	writerField = "by"

	// An operation stays within a group of keysPerGroup keys. Clients compete for the busyGroups
	// newest groups, and open another one after every turnsPerGroup turns. They visit older groups
	// occasionally, which thus live through moves.
	keysPerGroup  = 4
	busyGroups    = 4
	turnsPerGroup = 100

	// settledWithin is how long a key may stay in a transaction once the cluster is whole.
	settledWithin = 10 * time.Second
)

// txnKeys is what the workloads with transactions have in common: their keys, the reader of their
// feed, and the final reads.
type txnKeys struct {
	client *client.Client
	// names counts the writes, turns the turns of all clients, and groups the groups that a client has tried to open.
	names, turns, groups atomic.Int64
	// done are acknowledged transactions, which are sent again later.
	done resendQueue[sentTransaction]
	// position is where the reader of the feed goes on. One reader runs at a time.
	position client.Position

	mu struct {
		sync.Mutex
		open []int64 // the groups whose opening was acknowledged
	}
}

// writesInFinal marks that Final may write, because a read-only transaction may lock its keys.
func (*txnKeys) writesInFinal() {}

func (w *txnKeys) Setup(ctx context.Context, s *Session) error {
	err := createType(ctx, s, &ringdv1.BucketType{
		Name:          txnType,
		Strict:        true,
		Indexes:       []string{writerField},
		FeedRetention: durationpb.New(feedRetention),
	})
	if err != nil {
		return err
	}
	w.client, err = client.Dial(ctx, s.addresses()...)
	return err
}

// Close closes the Go client.
func (w *txnKeys) Close() error {
	if w.client == nil {
		return nil
	}
	return w.client.Close()
}

func (w *txnKeys) bucket() *client.Bucket {
	return w.client.BucketType(txnType).Bucket(string(at("").Bucket))
}

// keysOfGroup returns the keys of a group. The last one has large values.
func keysOfGroup(group int64) (keys []string) {
	for i := range keysPerGroup {
		keys = append(keys, fmt.Sprintf("group-%d-%d", group, i))
	}
	return keys
}

// txnRules has the behaviour in which the transaction workloads differ.
type txnRules interface {
	// open returns the first values of a group's keys.
	open(keys []string, name string) []history.Access
	// turn makes one random operation on a group.
	turn(ctx context.Context, c *txnClient, keys []string)
}

// run works as one client. The first client also reads the feed.
func (w *txnKeys) run(ctx context.Context, s *Session, rules txnRules) {
	var reader sync.WaitGroup
	defer reader.Wait()
	if s.Client == 0 {
		reader.Go(func() { w.follow(ctx, s, false) })
	}
	c := w.newClient(s)
	for ctx.Err() == nil {
		w.mu.Lock()
		open := w.mu.open
		w.mu.Unlock()
		switch n := s.Rand.IntN(16); {
		case len(open) == 0 || w.turns.Add(1)%turnsPerGroup == 0:
			w.openGroup(ctx, c, rules)
		case n == 0:
			c.resend(ctx)
		default:
			if _, isCrowded := s.crowd(); isCrowded {
				open = open[len(open)-1:]
			} else if n > 2 {
				open = open[max(0, len(open)-busyGroups):]
			}
			keys := keysOfGroup(open[s.Rand.IntN(len(open))])
			s.Rand.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
			rules.turn(ctx, c, keys)
		}
	}
}

// openGroup writes new keys without a condition. So only the request id keeps a retry from undoing later writes.
func (w *txnKeys) openGroup(ctx context.Context, c *txnClient, rules txnRules) {
	group, name := w.groups.Add(1), c.newName()
	if c.transact(ctx, name, rules.open(keysOfGroup(group), name)).Outcome == history.OK {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.mu.open = append(w.mu.open, group)
	}
}

// follow records what the feed shows, until ctx ends.
func (w *txnKeys) follow(ctx context.Context, s *Session, isFinal bool) {
	record := func(op history.Op) {
		op.Client = s.Processes.Count
		op.Member = "reader"
		op.Final = isFinal
		op.Begin = time.Since(s.Processes.Began)
		op.End = op.Begin
		s.Processes.Add(op)
	}
	for batch, err := range w.client.Changes(ctx, w.bucket(), client.From(w.position)) {
		switch {
		case err == nil:
			w.position = batch.Position
		case !isOver(ctx) && !errors.Is(err, client.ErrUnavailable) && !errors.Is(err, client.ErrOverloaded):
			record(history.Op{Kind: kindQuit, Outcome: history.Failed, Error: err.Error()})
		}
		for _, e := range batch.Events {
			op := history.Op{Kind: kindSee, Key: e.Key, Version: e.Version, Outcome: history.OK}
			for _, sibling := range e.Siblings {
				if !sibling.Deleted {
					op.Value = stateIn(e.Key, sibling.Value)
				}
			}
			record(op)
		}
	}
}

// isOver reports whether ctx has ended. A member may notice a deadline before ctx does.
func isOver(ctx context.Context) bool {
	deadline, ok := ctx.Deadline()
	return ctx.Err() != nil || (ok && time.Now().After(deadline))
}

// Final looks for locks before it reads, because a read may resolve them. Then it reads the feed
// until it has caught up or times out.
func (w *txnKeys) Final(ctx context.Context, s *Session) error {
	var keys []string
	for group := range w.groups.Load() {
		keys = append(keys, keysOfGroup(group+1)...)
	}
	settled := time.Now().Add(settledWithin)
	err := s.forEach(keys, func(s *Session, key string) error {
		c := w.newClient(s)
		return errors.Join(
			until(ctx, func() history.Op { return c.awaitUnlocked(ctx, key, settled) }),
			until(ctx, func() history.Op { return c.get(ctx, key, true) }))
	})
	c := w.newClient(s)
	for group := range slices.Chunk(keys, keysPerGroup) {
		if err == nil {
			err = until(ctx, func() history.Op { return c.snapshot(ctx, group, true) })
		}
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpWithin)
	var reader sync.WaitGroup
	reader.Go(func() { w.follow(ctx, s, true) })
	for isBehind := true; isBehind && ctx.Err() == nil; {
		wait(ctx, time.Second)
		isBehind = slices.ContainsFunc(judgeTransactions(s.History().Ops), func(a history.Anomaly) bool {
			return a.Property == isFinalStateSeen
		})
	}
	cancel()
	reader.Wait()
	return err
}

// Summarize says how often the run met each case.
func (*txnKeys) Summarize(h history.History) []string {
	answered := make(map[string]int)
	var refusals, retried int
	for _, op := range h.Ops {
		if op.Outcome == history.OK {
			answered[op.Kind]++
		}
		if len(accesses(op, verbMisses)) > 0 {
			refusals++
		}
		if op.Outcome == history.OK && op.Attempts > 1 {
			retried++
		}
	}
	return []string{
		fmt.Sprintf("%d transactions by conditions, %d by the Go client's function, %d plain writes, %d snapshots, %d plain reads; %d refusals",
			answered[kindTransact], answered[kindUpdate], answered[kindPut],
			answered[kindSnapshot], answered[kindRead], refusals),
		fmt.Sprintf("%d writes succeeded at a retry; %d acknowledged transactions were repeated; %d queries; %d events of the feed",
			retried, answered[kindResend], answered[kindQuery], answered[kindSee]),
	}
}

// AnsweredTransactions counts the transactions that were committed or refused, with the reads of transaction functions.
func AnsweredTransactions(h history.History) (answered int) {
	for _, op := range h.Ops {
		isAnswered := op.Outcome == history.OK || len(accesses(op, verbMisses)) > 0
		switch {
		case op.Kind == kindUpdate && isAnswered:
			answered += 2 * (len(op.Values) + 1)
		case op.Kind == kindUpdate:
			answered += 2 * len(op.Values)
		case isAnswered && (op.Kind == kindTransact || op.Kind == kindSnapshot):
			answered++
		}
	}
	return answered
}
