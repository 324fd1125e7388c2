package coord_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/client/coord"
)

func TestOneOwnerGetsAName(t *testing.T) {
	s := newSite(t)
	b, link := s.dial()
	link.loseAnswers(6)
	names := get(coord.NewNames(s.ctx, b))(t)
	for range 3 {
		var winners atomic.Int32
		var all sync.WaitGroup
		for i := range 6 {
			all.Go(func() {
				if err := names.Claim(s.ctx, "n", fmt.Sprint(i)); err != nil {
					is(t, err, coord.ErrTaken)
					return
				}
				winners.Add(1)
			})
		}
		all.Wait()
		equal(t, "the number of winners", winners.Load(), 1)
		owner := get(names.Owner(s.ctx, "n"))(t)
		is(t, names.Claim(s.ctx, "n", owner), nil)
		is(t, names.Release(s.ctx, "n", "another"), coord.ErrTaken)
		is(t, names.Release(s.ctx, "n", owner), nil)
		is(t, names.Release(s.ctx, "n", owner), nil)
		is(t, errOf(names.Owner(s.ctx, "n")), coord.ErrUnclaimed)
	}
	is(t, names.Claim(s.ctx, "n", ""), client.ErrInvalid)
	is(t, names.Claim(s.ctx, "", "owner"), client.ErrInvalid)
}

func TestLateWriteDoesNotClaimAReleasedName(t *testing.T) {
	s := newSite(t)
	b, link := s.dial()
	names := get(coord.NewNames(s.ctx, b))(t)
	late := make(chan func() error, 1)
	link.set(func(request any, send func() error) error {
		if isRead(request) {
			return send()
		}
		link.heal()
		late <- send
		return errBroken
	})
	is(t, names.Claim(s.ctx, "n", "a"), nil)
	is(t, names.Release(s.ctx, "n", "a"), nil)
	is(t, (<-late)(), nil)
	is(t, errOf(names.Owner(s.ctx, "n")), coord.ErrUnclaimed)
	is(t, names.Claim(s.ctx, "n", "b"), nil)
}

func TestReleaseStopsAClaimInFlight(t *testing.T) {
	s := newSite(t)
	b, link := s.dial()
	names := get(coord.NewNames(s.ctx, b))(t)
	ctx, giveUp := context.WithCancel(s.ctx)
	defer giveUp()
	late := make(chan func() error, 1)
	link.set(func(request any, send func() error) error {
		if put, _ := request.(*ringdv1.PutRequest); len(put.GetValue()) == 0 {
			return send()
		}
		select {
		case late <- send:
		default:
		}
		giveUp()
		return errBroken
	})
	is(t, names.Claim(ctx, "n", "a"), context.Canceled)
	is(t, names.Release(s.ctx, "n", "a"), nil)
	_ = (<-late)() // Owner shows whether it was applied
	is(t, errOf(names.Owner(s.ctx, "n")), coord.ErrUnclaimed)
}
