package main

import (
	"context"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/service"
)

type account struct {
	IsOpen  bool
	Balance int
}

type payment struct {
	To     string
	Amount int
}

var (
	errNoFunds = &client.CallError{Code: "no-funds", Message: "the balance is too low"}
	errAmount  = &client.CallError{Code: "amount", Message: "the amount must be positive"}
	errIsOpen  = &client.CallError{Code: "is-open", Message: "the account is already open"}
)

var (
	accounts = service.Strict[account]("accounts", service.Options{SendsMessages: true})

	// Clients call these methods.
	open    = service.Handle(accounts, "open", onOpen)
	pay     = service.Handle(accounts, "pay", onPay)
	balance = service.Handle(accounts, "balance", onBalance)

	// Only entities can send these messages.
	credit = service.Receive(accounts, "credit", onCredit)
	refund = service.Receive(accounts, "refund", onRefund)
)

func onOpen(_ context.Context, e *service.Entity[account], deposit int) (int, error) {
	if e.State.IsOpen {
		return 0, errIsOpen
	}
	e.State = account{IsOpen: true, Balance: deposit}
	return deposit, nil
}

// onPay takes the money out of the account. One write stores the new balance and the message.
func onPay(_ context.Context, e *service.Entity[account], p payment) (int, error) {
	switch {
	case p.Amount <= 0:
		return 0, errAmount
	case p.Amount > e.State.Balance:
		return 0, errNoFunds
	}
	e.State.Balance -= p.Amount
	return e.State.Balance, credit.Send(e, p.To, p.Amount)
}

// onCredit takes the money, or sends it back. An error would only mean "try again later".
func onCredit(_ context.Context, e *service.Entity[account], m service.Envelope, amount int) error {
	if !e.State.IsOpen {
		return refund.Send(e, m.FromKey, amount)
	}
	e.State.Balance += amount
	return nil
}

func onRefund(_ context.Context, e *service.Entity[account], _ service.Envelope, amount int) error {
	e.State.Balance += amount
	return nil
}

func onBalance(_ context.Context, e *service.Entity[account], _ struct{}) (int, error) {
	return e.State.Balance, nil
}
