package request

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/feeds"
	"github.com/ringd/ringd/internal/request/idempotency"
)

// This file re-exports the names that front ends need from subpackages. Front ends may import only
// this package, so they can't bypass the permission checks.

type (
	// Caller is the sender of requests.
	Caller = checks.Caller
	// PositionShortener compacts a change stream's resume positions, one per partition, into a
	// single token.
	PositionShortener = feeds.PositionShortener
)

// AnswerBytesMax bounds the size of one answer.
const AnswerBytesMax = checks.AnswerBytesMax

// The values of ErrorDetail.Code. They are the numbers of gRPC's status codes.
const (
	CodeInvalid         = checks.CodeInvalid
	CodeUnknownOutcome  = checks.CodeUnknownOutcome
	CodeNotFound        = checks.CodeNotFound
	CodeDenied          = checks.CodeDenied
	CodeOverloaded      = checks.CodeOverloaded
	CodePrecondition    = checks.CodePrecondition
	CodeAborted         = checks.CodeAborted
	CodeInternal        = checks.CodeInternal
	CodeUnavailable     = checks.CodeUnavailable
	CodeUnauthenticated = checks.CodeUnauthenticated
)

// Program is the caller for the program that embeds the member. Accounts don't apply to it.
var Program = checks.Program

// ErrKeyReused is the error for a request whose idempotency key belongs to another request.
var ErrKeyReused = idempotency.ErrKeyReused

// WithCaller returns a copy of ctx that carries the given Caller. Use CallerOf to retrieve it.
func WithCaller(ctx context.Context, caller Caller) context.Context {
	return checks.WithCaller(ctx, caller)
}

// CallerOf returns the Caller that ctx carries, or Program if ctx carries none.
func CallerOf(ctx context.Context) Caller { return checks.CallerOf(ctx) }

// Detail translates err to the form in which clients get it.
func Detail(err error) *ringdv1.ErrorDetail { return checks.Detail(err) }

// Text returns s as valid UTF-8, which protobuf requires.
func Text(s string) string { return checks.Text(s) }

// IdempotencyKey returns the request_id for an idempotency key. It reports false if text is empty, or
// has more than 255 bytes.
func IdempotencyKey(text string) ([]byte, bool) { return idempotency.EncodeKey(text) }

// OwnWork returns a context for background reads and writes, whose failures don't count as failed
// requests.
func OwnWork(ctx context.Context) context.Context { return checks.OwnWork(ctx) }

// IsOwnWork reports whether OwnWork has marked ctx as background work.
func IsOwnWork(ctx context.Context) bool { return checks.IsOwnWork(ctx) }
