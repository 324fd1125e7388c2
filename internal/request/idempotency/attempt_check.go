package idempotency

import (
	"context"

	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
)

// This file validates a request before its idempotency key is recorded. No attempt can be in flight
// at that point, so a refusal is definite.

// checkForm returns an error if the request is malformed. It leaves all other errors to the
// operation, and sets a.write or a.primary.
func (a *keyedAttempt) checkForm(ctx context.Context) error {
	s := a.service
	id := checks.NewRequestID()
	w, primary, err := s.translator.Translate(ctx, a.request.copyWithID(id[:]).Message, id)
	a.primary = primary
	if t, ok := s.member.State().BucketType(w.Key.Type); ok && err == nil {
		a.write = w
		_, err = replica.Resolve(t, w.Options)
	}
	if err != nil && replica.KindOf(err) == replica.KindInvalid {
		return err
	}
	return nil
}

// neverWrites reports whether the request is a deletion that requires the key to have no value. No
// attempt of such a request has an effect.
func (a *keyedAttempt) neverWrites() bool { return a.write.Delete && a.write.IfAbsent }
