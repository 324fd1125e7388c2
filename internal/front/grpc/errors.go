package grpc

import (
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request"
)

// StatusOf translates err to a gRPC status with an ErrorDetail. If a write may have been applied, the
// status is DEADLINE_EXCEEDED, and only the detail has the code of the cause. Stock clients and proxies
// see only the status, and repeat a call after codes such as UNAVAILABLE.
func StatusOf(err error) error {
	switch e := err.(type) {
	case nil:
		return nil
	case statusError:
		return e.err
	}
	d := request.Detail(err)
	code := codes.Code(d.Code)
	if d.MaybeApplied {
		code = codes.DeadlineExceeded
	}
	s := status.New(code, request.Text(err.Error()))
	if with, err := s.WithDetails(d); err == nil {
		s = with
	}
	return s.Err()
}

// statusError wraps an error that is already a gRPC status, so that it passes through the core
// unchanged.
type statusError struct{ err error }

// ErrorOf is the reverse of StatusOf. It returns a gRPC status as an error that the core and its
// front ends understand, and for which StatusOf returns err.
func ErrorOf(err error) error {
	if err == nil {
		return nil
	}
	return statusError{err}
}

func (t statusError) Error() string { return status.Convert(t.err).Message() }

// Detail returns the status as an ErrorDetail. request.Detail calls it.
func (t statusError) Detail() *ringdv1.ErrorDetail {
	for _, d := range status.Convert(t.err).Details() {
		if detail, ok := d.(*ringdv1.ErrorDetail); ok {
			return detail
		}
	}
	code := status.Code(t.err)
	if code == codes.Canceled || code == codes.Unknown {
		code = request.CodeUnknownOutcome
	}
	return &ringdv1.ErrorDetail{Code: int32(code), Message: t.Error()}
}
