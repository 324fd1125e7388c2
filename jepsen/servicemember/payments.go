package main

import (
	"context"
	"fmt"
	"time"

	"github.com/ringd/ringd/service"
)

// account is an entity of the workload "payments". Its balance begins at 0, and may be negative.
type account struct {
	Balance int
	// Sent and Received count the payments to and from each other account.
	Sent, Received map[string]int
	// Misplaced describes the first payment that was not the next of its sender.
	Misplaced string
	// Slowest is the longest time that a payment took to arrive.
	Slowest time.Duration
}

// payment is the argument of the method "pay", which fills in Number and SentAt for the message.
type payment struct {
	To             string
	Amount, Number int
	SentAt         time.Time
}

// accounts has the shortest OnceWindow, which the nemesis partition-long outlasts.
func accounts() *service.Service[account] {
	s := service.Strict[account]("accounts", service.Options{SendsMessages: true, OnceWindow: time.Minute})
	credit := service.Receive(s, "credit", onCredit)
	service.Handle(s, "pay", func(_ context.Context, e *service.Entity[account], p payment) (int, error) {
		e.State.Balance -= p.Amount
		p.Number = increment(&e.State.Sent, p.To)
		p.SentAt = time.Now()
		return p.Number, credit.Send(e, p.To, p)
	})
	service.Handle(s, "state", func(_ context.Context, e *service.Entity[account], _ struct{}) (account, error) {
		return e.State, nil
	})
	return s
}

func onCredit(_ context.Context, e *service.Entity[account], m service.Envelope, p payment) error {
	a := &e.State
	a.Balance += p.Amount
	a.Slowest = max(a.Slowest, time.Since(p.SentAt))
	if n := increment(&a.Received, m.FromKey); n != p.Number && a.Misplaced == "" {
		a.Misplaced = fmt.Sprintf("payment %d of %s has arrived as its number %d", p.Number, m.FromKey, n)
	}
	return nil
}

func increment(counts *map[string]int, key string) int {
	if *counts == nil {
		*counts = make(map[string]int)
	}
	(*counts)[key]++
	return (*counts)[key]
}
