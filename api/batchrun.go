package api

import (
	"context"
	"sync"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/admission"
	"github.com/ringd/ringd/replica"
)

// keyed is a request for one key.
type keyed interface{ GetKey() *ringdv1.Key }

// batchRun carries out the requests of one batch as a group, up to eachParallel at a time. Each is admitted by itself.
// Q is the type of a request, and A that of its answer.
type batchRun[Q keyed, A any] struct {
	kv       *KV
	class    admission.Class
	requests []Q
	// method names the RPC whose rights each request needs.
	method string
	// hasRoom returns an error if no further request is to be carried out. It must not block. It may be nil.
	hasRoom func() error
	// begin is KV.beginGet or KV.beginPut.
	begin func(context.Context, *group, Q, func(A, error))
	// done gets the outcome of the request with index i. Several goroutines may call it at once.
	done func(i int, answer A, err error)

	ctx     context.Context
	group   group
	waiting []int // the indexes of the requests that have not had their turn; only steps of the group change it
	open    sync.WaitGroup
}

// run returns when every request has its outcome.
func (b *batchRun[Q, A]) run(ctx context.Context) {
	b.ctx, b.group.workers = ctx, b.kv.workers
	b.open.Add(len(b.requests))
	b.waiting = make([]int, 0, len(b.requests))
	for i, r := range b.requests {
		if err := checkItem(ctx, b.method, r); err != nil { // it may block, so it is no step
			var none A
			b.done(i, none, err)
			b.open.Done()
			continue
		}
		b.waiting = append(b.waiting, i)
	}
	for range min(len(b.waiting), eachParallel) {
		b.group.do(b.admitNext)
	}
	b.open.Wait()
}

// admitNext passes the next request to admission, if one is left.
func (b *batchRun[Q, A]) admitNext() {
	if len(b.waiting) == 0 {
		return
	}
	item := &batchItem[Q, A]{b, b.waiting[0]}
	b.waiting = b.waiting[1:]
	if b.hasRoom != nil {
		if err := b.hasRoom(); err != nil {
			item.fail(err)
			return
		}
	}
	b.kv.admission.Admit(b.class, b.requests[item.index].GetKey().GetBucketType(), item)
}

// batchItem is one request of a batch.
type batchItem[Q keyed, A any] struct {
	*batchRun[Q, A]
	index int
}

// Begin implements Applicant.
func (it *batchItem[Q, A]) Begin() {
	it.group.do(func() {
		it.begin(it.ctx, &it.group, it.requests[it.index], func(answer A, err error) {
			it.kv.admission.Leave(it.class)
			it.end(answer, err)
		})
	})
}

// Refuse implements Applicant.
func (it *batchItem[Q, A]) Refuse(err *replica.Error) { it.fail(err) }

func (it *batchItem[Q, A]) fail(err error) {
	var none A
	it.end(none, err)
}

// end notes the outcome, and gives the request's turn to the next one.
func (it *batchItem[Q, A]) end(answer A, err error) {
	it.done(it.index, answer, err)
	it.group.do(it.admitNext)
	it.open.Done()
}
