package coordinator

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"hash/fnv"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

const (
	// inspectedEntriesMax bounds the entries of a set or a map that are read from each owner, so that a
	// large object is inspected within one request's timeout.
	inspectedEntriesMax = 10_000
	inspectedPageParts  = 1000
)

// askOwner sends a message to one owner, and returns its answer or its refusal.
type askOwner func(replica.Message) (replica.Message, error)

// Inspect reads a key from each owner, without merging the answers.
func (c *Coordinator) Inspect(ctx context.Context, k replica.Key) ([]reports.Copy, error) {
	return c.inspect(ctx, k, readObject)
}

// InspectEntries is like Inspect, for a set or a map. k is the prefix of the names of its parts.
func (c *Coordinator) InspectEntries(ctx context.Context, k replica.Key) ([]reports.Copy, error) {
	return c.inspect(ctx, k, readEntries)
}

func (c *Coordinator) inspect(
	ctx context.Context, k replica.Key, read func(askOwner, replica.Key) (reports.Copy, error),
) ([]reports.Copy, error) {
	v, err := c.view(ctx, k, replica.Options{})
	if err != nil {
		return nil, err
	}
	copies := make([]reports.Copy, len(v.Owners))
	var asked sync.WaitGroup
	for i, o := range v.Owners {
		asked.Go(func() {
			found, err := read(c.askerOf(ctx, v, o.ID), k)
			found.Owner = o.ID
			found.Err = err
			copies[i] = found
		})
	}
	asked.Wait()
	return copies, nil
}

// askerOf returns the askOwner for one owner of v.
func (c *Coordinator) askerOf(ctx context.Context, v quorum.View, owner ring.MemberID) askOwner {
	return func(m replica.Message) (replica.Message, error) {
		return c.exchange(ctx, replica.Envelope{
			From:      c.self,
			To:        owner,
			Epoch:     v.Epoch,
			Partition: v.Partition,
			Deadline:  v.Deadline,
			Message:   m,
		})
	}
}

// exchange sends env, and waits for the answer until env's deadline.
func (c *Coordinator) exchange(ctx context.Context, env replica.Envelope) (replica.Message, error) {
	done := make(chan replica.Message, 1)
	if env.To == c.self {
		c.AskLocal(env, func(a replica.Envelope) { done <- a.Message })
	} else {
		c.peers.Send(env, func(a replica.Envelope, err error) {
			if refusal, ok := errors.AsType[*replica.Error](err); ok {
				a.Message = replica.Failure{Err: refusal}
			} else if err != nil {
				a.Message = replica.Failure{Err: replica.Errorf(replica.KindInternal, "%v", err)}
			}
			done <- a.Message
		})
	}
	select {
	case m := <-done:
		if failure, ok := m.(replica.Failure); ok {
			return nil, failure.Err
		}
		return m, nil
	case <-time.After(time.Until(env.Deadline)):
	case <-ctx.Done():
	}
	return nil, replica.Errorf(replica.KindUnknown, "no answer in time from the owner")
}

// answerTo sends m to an owner, and expects an answer of type A.
func answerTo[A replica.Message](ask askOwner, m replica.Message) (A, error) {
	got, err := ask(m)
	answer, ok := got.(A)
	if err == nil && !ok {
		err = replica.Errorf(replica.KindInternal, "an owner answered a read with %T", got)
	}
	return answer, err
}

func readObject(ask askOwner, k replica.Key) (reports.Copy, error) {
	answer, err := answerTo[replica.ReadAnswer](ask, replica.Read{Key: k, Full: true})
	if err != nil || len(answer.Object) == 0 {
		return reports.Copy{}, err
	}
	o, err := causal.DecodeObject(answer.Object)
	return reports.Copy{Object: o, Bytes: len(answer.Object)}, err
}

// readEntries leaves out deleted parts, because each owner removes its tombstones in its own time.
func readEntries(ask askOwner, k replica.Key) (reports.Copy, error) {
	entries := new(reports.Entries)
	found := reports.Copy{Entries: entries}
	digest := fnv.New64a()
	for after := ""; ; {
		page, err := answerTo[replica.PartsAnswer](ask, replica.Parts{Key: k, After: after, Limit: inspectedPageParts})
		if err != nil {
			return reports.Copy{}, err
		}
		for i, name := range page.Names {
			after = name
			o, err := causal.DecodeObject(page.Objects[i])
			if err != nil {
				return reports.Copy{}, err
			}
			if !o.Live() {
				continue
			}
			if entries.Count == inspectedEntriesMax {
				entries.More = true
				return found, nil
			}
			digest.Write(binary.BigEndian.AppendUint64([]byte(name), o.Digest()))
			entries.Digest = digest.Sum64()
			entries.Count++
			found.Bytes += len(name) + len(page.Objects[i])
			if expiry := o.PartExpiry(); expiry != 0 {
				entries.FirstExpiry = min(cmp.Or(entries.FirstExpiry, expiry), expiry)
			}
		}
		if page.Done {
			return found, nil
		}
	}
}
