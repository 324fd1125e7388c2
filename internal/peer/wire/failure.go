package wire

import (
	"fmt"
	"time"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
)

func sizeOfFailure(m replica.Failure) int {
	n := nameBytes + len(m.State)
	if m.Err != nil {
		n += len(m.Err.Message) + len(m.Err.Field)
	}
	return n
}

func packFailure(m replica.Failure) (*peerpb.Failure, error) {
	if m.Err == nil {
		return nil, fmt.Errorf("%w: invalid Failure message: it has no error", ErrUnsendable)
	}
	return &peerpb.Failure{Error: PackError(m.Err), State: m.State}, nil
}

func unpackFailure(m *peerpb.Failure) (replica.Failure, error) {
	if m.GetError() == nil {
		return replica.Failure{}, fmt.Errorf("%w: invalid Failure message: it has no error", ErrMalformed)
	}
	return replica.Failure{Err: UnpackError(m.GetError()), State: nilIfEmpty(m.GetState())}, nil
}

// PackError converts an error to its protobuf form.
func PackError(e *replica.Error) *peerpb.Error {
	return &peerpb.Error{
		Kind:         peerpb.Kind(e.Kind),
		Field:        []byte(e.Field),
		Text:         []byte(e.Message),
		Needed:       uint32(e.Needed),
		Got:          uint32(e.Got),
		MaybeApplied: e.MaybeApplied,
		RetryAfterNs: int64(e.RetryAfter),
		Lasting:      e.Lasting,
		Final:        e.Final,
		HadNoEffect:  e.HadNoEffect,
		IsAdvised:    e.IsAdvised,
	}
}

// UnpackError is the inverse of PackError. A kind of error that only later releases know becomes
// KindInternal, and keeps its text.
func UnpackError(e *peerpb.Error) *replica.Error {
	kind := e.GetKind()
	if kind < 0 || int(kind) >= len(peerpb.Kind_name) {
		kind = peerpb.Kind_INTERNAL
	}
	return &replica.Error{
		Kind:         replica.Kind(kind),
		Field:        string(e.GetField()),
		Message:      string(e.GetText()),
		Needed:       int(e.GetNeeded()),
		Got:          int(e.GetGot()),
		MaybeApplied: e.GetMaybeApplied(),
		RetryAfter:   time.Duration(e.GetRetryAfterNs()),
		Lasting:      e.GetLasting(),
		Final:        e.GetFinal(),
		HadNoEffect:  e.GetHadNoEffect(),
		IsAdvised:    e.GetIsAdvised(),
	}
}
