package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/service"
)

// This file has the services of the workload "calls". The method "step" records a number, and "steps"
// lists each recorded number as often as it was recorded.

// step is the argument of the method "step".
type step struct {
	N int
	// Takes is how long the handler runs.
	Takes time.Duration
}

// stepsMax is the highest number of a step.
const stepsMax = 9

func stepServices() []ringd.Service {
	return []ringd.Service{
		withSteps(service.Strict[[]string]("strict", service.Options{})),
		withSteps(service.InMemory[[]string]("in-memory", service.Options{IdleAfter: 48 * time.Hour})),
		withMergingSteps(service.Merging("merging", service.Options{})),
		withMergingSteps(service.Merging("merging-quorum", service.Options{BucketType: "quorum-maps"})),
		relays(),
	}
}

func withSteps(s *service.Service[[]string]) ringd.Service {
	service.Handle(s, "step", func(_ context.Context, e *service.Entity[[]string], a step) (int, error) {
		time.Sleep(a.Takes)
		e.State = append(e.State, fmt.Sprint(a.N))
		return a.N, nil
	})
	service.Handle(s, "steps", func(_ context.Context, e *service.Entity[[]string], _ struct{}) ([]string, error) {
		return e.State, nil
	})
	service.HandleAll(s, "partition", func(_ context.Context, p *service.Partition[[]string], _ struct{}) (int, error) {
		return p.ID(), nil
	}, func(a, b int) int { return max(a, b) })
	return s
}

// withMergingSteps counts the steps, because a map has no order. Each step also replaces the previous
// one in a set, whose elements "steps" lists too.
func withMergingSteps(s *service.Service[service.Map]) ringd.Service {
	service.Handle(s, "step", func(_ context.Context, e *service.Entity[service.Map], a step) (int, error) {
		time.Sleep(a.Takes)
		e.State.Increment(fmt.Sprint(a.N), 1)
		e.State.Remove("latest", fmt.Sprint("latest ", a.N-1))
		e.State.Add("latest", fmt.Sprint("latest ", a.N))
		return a.N, nil
	})
	service.Handle(s, "steps", func(_ context.Context, e *service.Entity[service.Map], _ struct{}) ([]string, error) {
		list := e.State.Set("latest")
		for n := range stepsMax + 1 {
			name := fmt.Sprint(n)
			list = append(list, slices.Repeat([]string{name}, int(e.State.Counter(name)))...)
		}
		return list, nil
	})
	return s
}

// relays returns a service whose handler makes a step at the entity with the same key in another
// service. The result is false if that call has lost a race.
func relays() ringd.Service {
	type relayed struct {
		step
		Service  string
		Delivery client.Delivery
	}
	s := service.InMemory[struct{}]("relays", service.Options{})
	service.Handle(s, "relay", func(ctx context.Context, e *service.Entity[struct{}], a relayed) (bool, error) {
		_, err := service.NewMethod[step, int](a.Service, "step").Call(ctx, e.Client(), e.Key(), a.step, client.Deliver(a.Delivery))
		if errors.Is(err, client.ErrAborted) {
			return false, nil
		}
		return true, err
	})
	return s
}
