package workload

import (
	"context"
	"fmt"
	"sync/atomic"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/internal/history"
)

const hotKey = "hot"

// hotKeyWorkload has all clients write one key, each with the context of its last read.
type hotKeyWorkload struct{ next atomic.Int64 }

func (*hotKeyWorkload) Name() string { return "hot" }

func (*hotKeyWorkload) Property() string {
	return "of concurrent writes of one key, those that fail have no effect, and those that are acknowledged are there or were replaced"
}

func (*hotKeyWorkload) Setup(context.Context, *Session) error { return nil }

func (w *hotKeyWorkload) Run(ctx context.Context, s *Session) {
	for ctx.Err() == nil {
		op, seen := s.get(ctx, history.Op{Key: hotKey, Level: quorumRead})
		if op.Outcome != history.OK {
			continue
		}
		ask := &ringdv1.PutRequest{
			Key: at(hotKey), Value: fmt.Append(nil, w.next.Add(1)), Context: seen, RequestId: s.requestID(),
		}
		next := history.Op{Kind: "put", Key: hotKey, Value: string(ask.Value), Replaces: op.Values}
		ask.Options, next.Level = s.quorumOptions()
		s.write(ctx, next, func(ctx context.Context, m Member) error {
			_, err := m.KV.Put(ctx, ask)
			return err
		})
	}
}

func (*hotKeyWorkload) Final(ctx context.Context, s *Session) error {
	return s.getAll(ctx, quorumRead, []string{hotKey})
}

// Check needs no rule of its own. A write that was refused counts as failed, and no read may show it.
// Two writes that had read the same may both succeed, and are siblings then.
func (*hotKeyWorkload) Check(h history.History) []history.Anomaly { return judgeLineages(h.Ops) }
