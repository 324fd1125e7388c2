package blocking

import (
	"context"

	"github.com/ringd/ringd/internal/feature/site/mirror"
	"github.com/ringd/ringd/internal/feature/site/mirror/mirrorpb"
	"github.com/ringd/ringd/internal/feature/site/pass"
)

// Exchange takes a request of a copier, and may later call reply.
type Exchange func(r *mirrorpb.Request, reply func(*mirrorpb.Answer))

// Without this method set, package mirror would start goroutines.
var _ mirror.Runtime = (*Process)(nil)

// Copy runs a copier, and calls ended with its error.
func (p *Process) Copy(job mirror.Job, source Exchange, report func(pass.Status), ended func(error)) {
	job.Member = p
	ask := func(ctx context.Context, r *mirrorpb.Request) (*mirrorpb.Answer, error) {
		return await(ctx, p, func(done func(*mirrorpb.Answer)) { source(r, done) })
	}
	p.spawn(func() { ended(mirror.CopyFrom(p.ctx, job, ask, report)) })
}

// Serve returns the source's end of a connection.
func (p *Process) Serve(job mirror.Job) Exchange {
	job.Member = p
	answer := mirror.Answerer(job)
	return func(r *mirrorpb.Request, reply func(*mirrorpb.Answer)) {
		p.spawn(func() {
			if a := answer(p.ctx, r); p.ctx.Err() == nil {
				reply(a)
			}
		})
	}
}

// HasTakenOver calls done with what mirror.HasTakenOver returns.
func (p *Process) HasTakenOver(job mirror.Job, demotedAt int64, done func(bool, error)) {
	p.spawn(func() { done(mirror.HasTakenOver(p.ctx, p, job.Type, job.Link, demotedAt)) })
}

// HasStopped calls done with what mirror.HasStopped returns.
func (p *Process) HasStopped(job mirror.Job, done func(bool, error)) {
	p.spawn(func() { done(mirror.HasStopped(p.ctx, p, job.Type)) })
}

// Resume calls mirror.Resume. If that fails, the mirror is still stopped.
func (p *Process) Resume(job mirror.Job) {
	job.Member = p
	p.spawn(func() { _ = mirror.Resume(p.ctx, job) })
}
