// Member is ringd with one service, which the tests of the client libraries call.
package main

import (
	"context"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/daemon"
	"github.com/ringd/ringd/service"
)

func book(_ context.Context, e *service.Entity[int64], amount int64) (int64, error) {
	if e.State+amount < 0 {
		return 0, &client.CallError{Code: "no-funds", Message: "the balance is too low"}
	}
	e.State += amount
	return e.State, nil
}

func main() {
	accounts := service.Strict[int64]("accounts", service.Options{})
	service.Handle(accounts, "book", book)
	daemon.Run(daemon.Command("member", accounts))
}
