package http

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
)

// failure is the body of an answer that reports an error.
type failure struct {
	Error *problem `json:"error"`
}

// problem is the JSON form of an error. It has the format that "ringctl -o json" uses.
type problem struct {
	Code             string   `json:"code" doc:"usage, denied, not_found, precondition, unavailable, unknown or failed."`
	Message          string   `json:"message"`
	Field            string   `json:"field,omitempty" doc:"The part of the request that is wrong."`
	Needed           uint32   `json:"needed,omitempty" doc:"How many owners had to answer."`
	Got              uint32   `json:"got,omitempty" doc:"How many owners did answer."`
	MaybeApplied     bool     `json:"maybe_applied" doc:"Whether the write may have been applied, or may still be. With an idempotency key or Ringd-Resent, that includes earlier attempts."`
	Lasting          bool     `json:"lasting,omitempty" doc:"Whether a retry is useless until you have done what the message says."`
	ServiceCode      string   `json:"service_code,omitempty" doc:"The code of an error that the method of a service has returned."`
	FailedConditions []uint32 `json:"failed_conditions,omitempty" doc:"The positions of a transaction's conditions that do not hold, from 0."`

	status     int
	retryAfter time.Duration
}

// statusError is an error with an explicit HTTP status, which overrides the status derived from the
// error's kind.
type statusError struct {
	error
	status int
}

func (e statusError) Unwrap() error { return e.error }

func withStatus(status int, err error) error { return statusError{err, status} }

// statusOf returns the HTTP status and the JSON error code for the code of an ErrorDetail.
func statusOf(code int32) (int, string) {
	switch code {
	case request.CodeInvalid:
		return http.StatusBadRequest, "usage"
	case request.CodeUnauthenticated:
		return http.StatusUnauthorized, "denied"
	case request.CodeDenied:
		return http.StatusForbidden, "denied"
	case request.CodeNotFound:
		return http.StatusNotFound, "not_found"
	case request.CodeAborted:
		return http.StatusConflict, "precondition"
	case request.CodePrecondition:
		return http.StatusPreconditionFailed, "precondition"
	case request.CodeOverloaded:
		return http.StatusTooManyRequests, "unavailable"
	case request.CodeUnavailable:
		return http.StatusServiceUnavailable, "unavailable"
	case request.CodeUnknownOutcome:
		return http.StatusGatewayTimeout, "unknown"
	}
	return http.StatusInternalServerError, "failed"
}

func (x *requestState) problemOf(err error) *problem {
	p := x.problemOfDetail(request.Detail(err))
	if exact, ok := errors.AsType[statusError](err); ok {
		p.status = exact.status
		if p.status == http.StatusRequestTimeout && x.mayBeRetry() {
			p.MaybeApplied = true
		}
	}
	if failed, ok := errors.AsType[conditionsError](err); ok {
		p.FailedConditions = failed.positions
	}
	return p
}

// problemOfDetail translates an error. A write that may have been applied always gets 504, whatever
// went wrong, so that every other status says that this attempt did nothing. An internal error also
// leaves a write's outcome unknown.
func (x *requestState) problemOfDetail(d *ringdv1.ErrorDetail) *problem {
	p := &problem{
		Message:    d.Message,
		Field:      d.Field,
		Needed:     d.Needed,
		Got:        d.Got,
		Lasting:    d.Lasting,
		retryAfter: d.RetryAfter.AsDuration(),
	}
	code := d.Code
	writes := x.route != nil && x.route.writes
	isInconclusive := code == request.CodeUnknownOutcome || code == request.CodeInternal
	if d.MaybeApplied || (writes && isInconclusive) {
		code = request.CodeUnknownOutcome
		p.MaybeApplied = true
	}
	p.status, p.Code = statusOf(code)
	name := x.names.bucketType
	lacksType := code == request.CodeNotFound && reasonOf(d) == replica.ReasonNoBucketType
	if lacksType && strings.Contains(p.Message, fmt.Sprintf("%.80q", name)) { // the body may name other types
		p.Message += fmt.Sprintf(": PUT /v1/types/%s creates it, and GET /v1/types lists those that exist",
			url.PathEscape(name))
	}
	switch {
	case d.Field == request.ErrKeyReused.Field:
		p.status = http.StatusUnprocessableEntity
	case x.mayBeRetry() && mayPrecedeReceipt(d), x.isResent(), x.options.isRepeated() && !d.Final:
		p.MaybeApplied = true
	}
	return p
}

// mayPrecedeReceipt reports whether the error d can occur before the member has checked whether the
// idempotency key was already used. If so, an earlier attempt of the write may have been applied.
func mayPrecedeReceipt(d *ringdv1.ErrorDetail) bool {
	switch d.Code {
	case request.CodeOverloaded, request.CodeUnavailable, request.CodeUnauthenticated, request.CodeDenied:
		return true
	}
	reason := reasonOf(d)
	return d.Field == "request_id" || reason == replica.ReasonMirror || reason == replica.ReasonQuota
}

// mayBeRetry reports whether the request is a write with an idempotency key.
func (x *requestState) mayBeRetry() bool {
	if x.hasKeyedItems {
		return true
	}
	mayWrite := x.route == nil || x.route.writes
	return mayWrite && x.r.Header.Get(paramIdempotencyKey.name) != ""
}

// fail answers with an error.
func (x *requestState) fail(p *problem) {
	if x.failAsEvent(p) {
		return
	}
	switch h := x.w.Header(); p.status {
	case http.StatusUnauthorized:
		h.Set("WWW-Authenticate", `Basic realm="ringd", charset="UTF-8"`)
	case http.StatusTooManyRequests:
		h.Set("Retry-After", strconv.Itoa(max(int((p.retryAfter+time.Second-1)/time.Second), 1)))
	}
	x.answerShare.Release()
	x.refuse(p.status, appendJSON(nil, failure{p}))
}

func reasonOf(d *ringdv1.ErrorDetail) replica.Reason {
	return replica.ReasonOf(&replica.Error{Field: d.Field})
}
