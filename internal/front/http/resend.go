package http

import (
	"encoding/hex"
	"strings"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
)

// This file offers WriteOptions.resent, with which the Go client makes a second attempt of a simple
// write. That client knows for which writes this is safe. Here, all others are refused.

var (
	paramRequestID = &param{
		name:     "Ringd-Request-Id",
		isHeader: true,
		schema:   text,
		doc:      "A new UUID of version 7, under which the write can be resent once.",
		set: func(o *requestOptions, v string) error {
			id, err := hex.DecodeString(strings.ReplaceAll(v, "-", ""))
			if err != nil || len(id) != 16 || id[6]>>4 != 7 {
				return errUse("a new UUID of version 7")
			}
			o.requestID = id
			o.isResendable = true
			return nil
		},
	}
	paramResent = &param{
		name:     "Ringd-Resent",
		isHeader: true,
		schema:   boolean,
		doc:      "The first attempt with this Ringd-Request-Id has an unknown outcome. Not for strict bucket types.",
		set:      func(o *requestOptions, v string) (err error) { o.isResent, err = parseBool(v); return err },
	}
	resendableParams = with(writeParams, paramRequestID, paramResent, paramFirstAttempt)
)

func errNotResendable(write string) error {
	return replica.Invalid(paramRequestID.name, "can't make it safe to resend %s: send only an Idempotency-Key", write)
}

var errResendableWithKey = replica.Invalid(paramRequestID.name,
	"can't be combined with an idempotency key: send one of the two")

// isResent reports whether the request is a second attempt, even before its headers are parsed.
func (x *requestState) isResent() bool {
	isResent, _ := parseBool(x.r.Header.Get(paramResent.name))
	return isResent
}

// checkResendHeaders returns an error if Ringd-Request-Id or Ringd-Resent does not fit the request's
// other headers, or its bucket type.
func (x *requestState) checkResendHeaders() error {
	switch o := &x.options; {
	case o.isResendable && x.r.Header.Get(paramIdempotencyKey.name) != "":
		return errResendableWithKey
	case !o.isResent:
		return nil
	case !o.isResendable:
		return replica.Invalid(paramResent.name, "needs the Ringd-Request-Id of the first attempt")
	}
	isStrict, err := x.isStrict()
	if isStrict { // a strict key ignores the option, and could apply the write twice
		return replica.Invalid(paramResent.name,
			"is not for strict bucket types: send their writes with an Idempotency-Key, from the first attempt on")
	}
	return err
}

// checkResendable returns an error if a write with these options can't be resent.
func (o *requestOptions) checkResendable() error {
	switch {
	case o.delivery == ringdv1.Delivery_DELIVERY_AT_MOST_ONCE, o.delivery == ringdv1.Delivery_DELIVERY_EXACTLY_ONCE:
		return errNotResendable("a write whose delivery is not at-least-once")
	case o.ifMatch != nil, o.ifAbsent, o.keepsTTL:
		return errNotResendable("a write with a condition or with keep_ttl")
	}
	return nil
}

// checkResendableChanges returns an error if an update of a data type can't be resent.
func checkResendableChanges(changes []*ringdv1.Change) error {
	if len(changes) == 1 {
		c := changes[0]
		if c.GetAdd() != nil || c.GetAssign() != nil || (c.GetRemove() != nil && len(c.Context) > 0) {
			return nil
		}
	}
	return errNotResendable("an update other than a single add, assign, or remove with a context")
}
