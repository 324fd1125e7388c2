package member

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/entity"
	"github.com/ringd/ringd/internal/member/elastic"
	"github.com/ringd/ringd/replica"
)

// Supervisor runs a member for a program. If the member is a gateway that the cluster has removed during
// its isolation, or whose state is not the cluster's, the Supervisor starts a new one in its place. The
// program keeps its client, and gets no error from Failed.
type Supervisor struct {
	config  Config
	own     []*entity.Definition
	current atomic.Pointer[Member]

	// These fields are set only for a gateway.
	client *client.Client
	failed chan error // capacity 1
	cancel context.CancelFunc
	done   chan struct{} // closed when supervise has returned
	// token is a semaphore that keeps Drain and a restart apart. It guards the fields below.
	token chan struct{}
	// isClosed is true if the current member was closed, and no new one has started.
	isClosed bool
	// isDrained is true once Drain was called. The gateway then never restarts.
	isDrained bool
}

// Supervise starts a member as Start does, and supervises it until Close.
func Supervise(ctx context.Context, config Config, own ...*entity.Definition) (*Supervisor, error) {
	s := &Supervisor{config: config, own: own}
	s.config.supervisor = s
	m, err := Start(ctx, s.config, own...)
	if err != nil {
		if s.client != nil {
			err = errors.Join(err, s.client.Close())
		}
		return nil, err
	}
	if !m.isGateway() {
		s.current.Store(m)
		return s, nil
	}
	s.failed = make(chan error, 1)
	s.done = make(chan struct{})
	s.token = make(chan struct{}, 1)
	ctx, s.cancel = context.WithCancel(context.WithoutCancel(ctx))
	go s.supervise(ctx)
	return s, nil
}

// switchClientTo makes the starting gateway m the current member, and returns the client that all of
// the Supervisor's gateways share.
func (s *Supervisor) switchClientTo(ctx context.Context, m *Member) (_ *client.Client, err error) {
	s.current.Store(m)
	if s.client == nil {
		s.client, err = client.DialLocal(ctx, currentLocal{s})
	}
	return s.client, err
}

// Current returns the member that was started last.
func (s *Supervisor) Current() *Member { return s.current.Load() }

// Client returns an in-process client of the current member.
func (s *Supervisor) Client() *client.Client {
	if s.client == nil {
		return s.Current().Client()
	}
	return s.client
}

// Failed returns a channel that receives one error if the member can't go on.
func (s *Supervisor) Failed() <-chan error {
	if s.failed == nil {
		return s.Current().Failed()
	}
	return s.failed
}

// Drain makes the member leave its cluster: see [Member.Drain]. It waits for a restart that has begun.
func (s *Supervisor) Drain(ctx context.Context) error {
	if s.client == nil {
		return s.Current().Drain(ctx)
	}
	select {
	case s.token <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("waiting for this gateway to restart: %w", context.Cause(ctx))
	}
	defer func() { <-s.token }()
	s.isDrained = true
	if s.isClosed {
		return nil // it was removed, and has not joined again
	}
	return s.Current().Drain(ctx)
}

// Close stops the member. Call it once.
func (s *Supervisor) Close() error {
	if s.client == nil {
		return s.Current().Close()
	}
	s.cancel()
	<-s.done
	var err error
	if !s.isClosed {
		err = s.Current().Close()
	}
	return errors.Join(err, s.client.Close())
}

// supervise restarts the gateway until it fails with an error that a new join does not fix, or until ctx ends.
func (s *Supervisor) supervise(ctx context.Context) {
	defer close(s.done)
	for {
		err := awaitFailure(ctx, s.Current())
		if err == nil {
			return
		}
		if mustRejoin(err) {
			err = s.restart(ctx, err)
		}
		if err != nil {
			s.failed <- err
			return
		}
	}
}

// awaitFailure returns the error with which m fails. It returns nil if ctx ends before.
func awaitFailure(ctx context.Context, m *Member) error {
	select {
	case err := <-m.Failed():
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-m.Failed():
		return err
	default:
		return nil
	}
}

// restart closes the current member, which has failed with cause, and starts a new one with the same
// directory. It goes on trying while the cluster can't be reached.
func (s *Supervisor) restart(ctx context.Context, cause error) error {
	s.token <- struct{}{}
	defer func() { <-s.token }()
	if s.isDrained {
		return cluster.ErrLeft
	}
	s.isClosed = true
	removed := s.Current()
	if err := removed.Close(); err != nil {
		return fmt.Errorf("stopping this gateway, which has to join again: %w", err)
	}
	if err := removed.resetGateway(cause); err != nil {
		return err
	}
	for {
		_, err := Start(ctx, s.config, s.own...)
		if err == nil {
			s.isClosed = false
			return nil
		}
		kind := replica.KindOf(err)
		mayPass := kind == replica.KindUnavailable || kind == replica.KindUnknown
		if !mayPass || !clock.Sleep(ctx, elastic.RetryEvery) {
			return fmt.Errorf("this gateway could not join again: %w", err)
		}
	}
}

// currentLocal is the client.Local of whichever member a Supervisor runs.
type currentLocal struct{ supervisor *Supervisor }

func (l currentLocal) Invoke(ctx context.Context, method string, request, response any) error {
	return l.supervisor.Current().servers.Local().Invoke(ctx, method, request, response)
}

func (l currentLocal) Dial(ctx context.Context) (net.Conn, error) {
	return l.supervisor.Current().servers.Local().Dial(ctx)
}
