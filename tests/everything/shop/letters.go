package main

import (
	"context"
	"errors"

	"github.com/ringd/ringd/service"
)

// Builds with a release that has no messages leave this file out.
func init() { services = append(services, letters("letters"), letters("letters-copy")) }

// mail is the argument of the method "send".
type mail struct {
	To    string
	Texts []string
}

// letters returns a service whose entities send each other texts. An entity's state is the texts that
// it has received. The text "undeliverable" always fails, and so stays in its sender's outbox.
func letters(name string) *service.Service[[]string] {
	s := service.Strict[[]string](name, service.Options{SendsMessages: true})
	letter := service.Receive(s, "letter", func(_ context.Context, e *service.Entity[[]string], _ service.Envelope, text string) error {
		if text == "undeliverable" {
			return errors.New("not now")
		}
		e.State = append(e.State, text)
		return nil
	})
	service.Handle(s, "send", func(_ context.Context, e *service.Entity[[]string], m mail) (int, error) {
		for _, text := range m.Texts {
			if err := letter.Send(e, m.To, text); err != nil {
				return 0, err
			}
		}
		return len(m.Texts), nil
	})
	service.Handle(s, "received", func(_ context.Context, e *service.Entity[[]string], _ struct{}) ([]string, error) {
		return e.State, nil
	})
	return s
}
