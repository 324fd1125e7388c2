// Command servicemember is a ringd with services that count calls. The workloads "calls", "entities",
// "entities-in-memory" and "payments" run it as their members.
package main

import (
	"context"
	"time"

	"github.com/ringd/ringd/daemon"
	"github.com/ringd/ringd/service"
)

// counter is the state of an entity. It lists the calls that it has counted, so that the harness
// can name a call that was lost or counted twice. The count is the length of that list.
type counter struct {
	Calls []string
	// Fired has the name of a timer for each time that it has fired.
	Fired []string
}

// addition is the argument of the method "add".
type addition struct {
	// Name is different for each call.
	Name string
	// TimerAfter, if it is not 0, sets a timer with the call's name.
	TimerAfter time.Duration
}

func main() {
	stored := service.Strict[counter]("counters", service.Options{})
	stored.OnTimer(func(_ context.Context, e *service.Entity[counter], timer string) error {
		e.State.Fired = append(e.State.Fired, timer)
		return nil
	})
	// No entity is unloaded for being idle, so only faults lose a state.
	inMemory := service.InMemory[counter]("counters-in-memory", service.Options{IdleAfter: 48 * time.Hour})
	services := append(stepServices(), withMethods(stored), withMethods(inMemory), accounts())
	daemon.Run(daemon.Command("ringd", services...))
}

func withMethods(s *service.Service[counter]) *service.Service[counter] {
	service.Handle(s, "add", func(_ context.Context, e *service.Entity[counter], a addition) (int, error) {
		e.State.Calls = append(e.State.Calls, a.Name)
		if a.TimerAfter != 0 {
			e.SetTimer(a.Name, e.Now().Add(a.TimerAfter))
		}
		return len(e.State.Calls), nil
	})
	service.Handle(s, "count", func(_ context.Context, e *service.Entity[counter], _ struct{}) (int, error) {
		return len(e.State.Calls), nil
	})
	service.Handle(s, "state", func(_ context.Context, e *service.Entity[counter], _ struct{}) (counter, error) {
		return e.State, nil
	})
	return s
}
