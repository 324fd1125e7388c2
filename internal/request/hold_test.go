package request

import (
	"cmp"
	"context"
	"testing"
	"testing/synctest"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/feature/txn/hold"
	"github.com/ringd/ringd/replica"
)

// refusingAll ends each request when it asks for admission.
type refusingAll struct{ Admission }

func (refusingAll) Admit(_ admission.Ticket, r Applicant) {
	r.Refuse(replica.Errorf(replica.KindOverloaded, "refused"))
}

func TestAHoldDelaysOnlyWritesOverSeveralKeys(t *testing.T) {
	type operation = ringdv1.TransactRequest_Operation
	get := func(key string) *operation {
		return &operation{Kind: &ringdv1.TransactRequest_Operation_Get{Get: &ringdv1.Key{Key: []byte(key)}}}
	}
	deletion := &operation{Kind: &ringdv1.TransactRequest_Operation_Delete{Delete: &ringdv1.Key{Key: []byte("a")}}}
	for name, c := range map[string]struct {
		operations              []*operation
		redis                   []string
		within, endsAfter, want time.Duration
	}{
		"two keys":         {operations: []*operation{get("b"), deletion}, want: hold.For},
		"a short deadline": {operations: []*operation{get("b"), deletion}, within: time.Second, want: time.Second / 4},
		"an early end":     {operations: []*operation{get("b"), deletion}, endsAfter: time.Millisecond, want: time.Millisecond},
		"one key":          {operations: []*operation{get("a"), deletion}},
		"only gets":        {operations: []*operation{get("a"), get("b")}},
		"two tags":         {redis: []string{"del", "a", "b"}, want: hold.For},
		"one tag":          {redis: []string{"del", "{t}a", "{t}b"}},
		"MGET":             {redis: []string{"mget", "a", "b"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			core := New(newInstant(), refusingAll{})
			defer core.Close()
			ctx, cancel := context.WithTimeout(t.Context(), cmp.Or(c.within, time.Hour))
			defer cancel()
			began := time.Now()
			core.Hold().Begin()
			time.AfterFunc(cmp.Or(c.endsAfter, time.Hour), core.Hold().End)
			var err error
			if c.redis != nil {
				call := &RedisCall{Commands: [][]string{c.redis}}
				err = core.Open(Program).DoRedis(ctx, call)
				equal(t, name, call.Delayed, c.want)
			} else {
				_, err = core.Open(Program).Do(ctx, &ringdv1.TransactRequest{Operations: c.operations})
			}
			equal(t, name, replica.KindOf(err), replica.KindOverloaded)
			equal(t, name, time.Since(began), c.want)
		})
	}
}
