// Command shop is a ringd with services, which TestEverything runs as its members. The test also
// builds it with earlier releases, so this file may use only what all of them have.
package main

import (
	"context"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd"
	"github.com/ringd/ringd/daemon"
	"github.com/ringd/ringd/service"
)

// account is the state of a strict entity.
type account struct {
	Balance int
	// Fired counts how often each timer has fired.
	Fired map[string]int
}

// services has each service under a second name too, for "ringctl restore --into".
var services = []ringd.Service{accounts("accounts"), accounts("accounts-copy"), carts("carts"), carts("carts-copy")}

// The variable SHOP_SERVICES may list the only services that are to run.
func main() {
	if only := strings.Fields(os.Getenv("SHOP_SERVICES")); len(only) > 0 {
		services = slices.DeleteFunc(services, func(s ringd.Service) bool { return !slices.Contains(only, s.Definition().Name) })
	}
	daemon.Run(daemon.Command("shop", services...))
}

// accounts returns a service whose entities have the timer "often", which repeats, and the timer
// "later", which is due in an hour.
func accounts(name string) *service.Service[account] {
	const often = time.Second
	s := service.Strict[account](name, service.Options{})
	service.Handle(s, "open", func(_ context.Context, e *service.Entity[account], balance int) (int, error) {
		e.State = account{Balance: balance, Fired: map[string]int{}}
		e.SetTimer("often", time.Now().Add(often))
		e.SetTimer("later", time.Now().Add(time.Hour))
		return balance, nil
	})
	service.Handle(s, "book", func(_ context.Context, e *service.Entity[account], amount int) (int, error) {
		e.State.Balance += amount
		return e.State.Balance, nil
	})
	service.Handle(s, "close", func(_ context.Context, e *service.Entity[account], _ int) (int, error) {
		e.Delete()
		return 0, nil
	})
	s.OnTimer(func(_ context.Context, e *service.Entity[account], timer string) error {
		e.State.Fired[timer]++
		if timer == "often" {
			e.SetTimer(timer, time.Now().Add(often))
		}
		return nil
	})
	return s
}

// carts returns a service whose states merge.
func carts(name string) *service.Service[service.Map] {
	s := service.Merging(name, service.Options{})
	service.Handle(s, "add", func(_ context.Context, e *service.Entity[service.Map], items []string) ([]string, error) {
		for _, item := range items {
			e.State.Add("items", item)
		}
		return e.State.Set("items"), nil
	})
	return s
}
