package api

import (
	"context"
	"errors"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
)

// codeOf returns the gRPC code for a kind of failure.
func codeOf(k replica.Kind) codes.Code {
	switch k {
	case replica.KindInvalid:
		return codes.InvalidArgument
	case replica.KindNotFound:
		return codes.NotFound
	case replica.KindPrecondition:
		return codes.FailedPrecondition
	case replica.KindAborted:
		return codes.Aborted
	case replica.KindUnavailable, replica.KindStaleRing, replica.KindNotOwner, replica.KindStorage, replica.KindCorrupt:
		return codes.Unavailable
	case replica.KindUnknown:
		return codes.DeadlineExceeded
	case replica.KindOverloaded:
		return codes.ResourceExhausted
	case replica.KindUnauthenticated:
		return codes.Unauthenticated
	case replica.KindDenied:
		return codes.PermissionDenied
	}
	return codes.Internal
}

// text returns s as protobuf can encode it. Error messages may quote bytes of requests and files that are not
// UTF-8.
func text(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }

// detail translates err to the form in which clients get it.
func detail(err error) *ringdv1.ErrorDetail {
	var e *replica.Error
	if !errors.As(err, &e) {
		e = replica.Errorf(replica.KindInternal, "%v", err)
		if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
			e.Kind = replica.KindUnknown
		}
	}
	plain := *e
	plain.MaybeApplied = false // the detail has a field for it
	d := &ringdv1.ErrorDetail{
		Code: int32(codeOf(e.Kind)), Message: text(plain.Error()), Field: text(e.Field),
		Needed: uint32(e.Needed), Got: uint32(e.Got), MaybeApplied: e.MaybeApplied, Lasting: e.Lasting,
		TooLarge: e.Field == replica.AnswerField,
	}
	if e.RetryAfter > 0 {
		d.RetryAfter = durationpb.New(e.RetryAfter)
	}
	return d
}

// StatusOf translates err to a gRPC status with an ErrorDetail. The services do the same with their errors.
func StatusOf(err error) error { return statusOf(err) }

// statusOf translates err to a gRPC status with an ErrorDetail.
func statusOf(err error) error {
	if err == nil {
		return nil
	}
	d := detail(err)
	s := status.New(codes.Code(d.Code), text(err.Error()))
	if with, err := s.WithDetails(d); err == nil {
		s = with
	}
	return s.Err()
}
