// Command faultymember is a ringd with a service whose handlers hang, panic or refuse a message on request.
package main

import (
	"context"
	"errors"
	"time"

	"github.com/ringd/ringd/daemon"
	"github.com/ringd/ringd/service"
)

type none = struct{}

func main() {
	released, release := context.WithCancel(context.Background())
	jobs := service.Strict[int]("jobs", service.Options{Timeout: 5 * time.Second, SendsMessages: true})
	handle := func(method string, do func(*service.Entity[int])) {
		service.Handle(jobs, method, func(_ context.Context, e *service.Entity[int], _ none) (none, error) {
			do(e)
			return none{}, nil
		})
	}
	handle("tick", tick)
	handle("hang", func(*service.Entity[int]) { <-released.Done() })
	handle("release", func(*service.Entity[int]) { release() })
	handle("panic", func(*service.Entity[int]) { panic("on request") })
	note := service.Receive(jobs, "note", func(context.Context, *service.Entity[int], service.Envelope, none) error {
		if released.Err() == nil {
			return errors.New("not before the release")
		}
		return nil
	})
	service.Handle(jobs, "send", func(_ context.Context, e *service.Entity[int], _ none) (none, error) {
		return none{}, note.Send(e, "carol", none{})
	})
	jobs.OnTimer(func(_ context.Context, e *service.Entity[int], _ string) error {
		tick(e)
		return nil
	})
	daemon.Run(daemon.Command("ringd", jobs))
}

func tick(e *service.Entity[int]) { e.SetTimer("tick", e.Now().Add(time.Second)) }
