package idempotency

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// requestReceipt is the stored state of a request that has an idempotency key. The zero value means that
// no attempt is known. The DESIGN.md of package request explains why its transitions are safe.
type requestReceipt struct {
	Format int `json:"ringd_receipt"`
	// Fingerprint is a hash of the request.
	Fingerprint []byte `json:"fingerprint"`
	// User is the user whose name is part of Fingerprint. It is empty without accounts, and if a member
	// of release 0.8 has written the receipt.
	User string `json:"user,omitempty"`
	// Expiry is when the receipt is forgotten, in Unix milliseconds. It also distinguishes the
	// receipt from a later one of the same request.
	Expiry int64 `json:"expiry"`
	// ID is the request id of all attempts.
	ID []byte `json:"id"`
	// IsStrictOnce means that all attempts run as exactly-once writes to a strict key, whatever
	// delivery the client asked for. The strict key then records the request's outcome.
	IsStrictOnce bool `json:"strict_once,omitempty"`
	// Context covers the values that a deletion without a context of its own deletes.
	Context []byte `json:"context,omitempty"`
	// Open counts the attempts that have begun, and are not known to have ended without an effect.
	//
	// Invariant: an attempt is counted in Open before it writes anything.
	Open int `json:"open,omitempty"`

	// IsApplied is true if the request has taken effect. Answer is then the encoded response. Answer is
	// also set for a transaction whose conditions failed.
	IsApplied bool   `json:"applied,omitempty"`
	Answer    []byte `json:"answer,omitempty"`
	// HasOnlyRead is true if the request is a call that has changed nothing, and whose result is not
	// stored. Further attempts read again.
	HasOnlyRead bool `json:"only_read,omitempty"`
	// Unmet is the error message if the request's condition failed. Once it is set, no attempt was or will be applied.
	Unmet string `json:"unmet,omitempty"`
	// UnmetCode and UnmetField hold ErrorDetail.Code and ErrorDetail.Field of that error. Without a code,
	// it is a failed precondition.
	UnmetCode  int32  `json:"unmet_code,omitempty"`
	UnmetField string `json:"unmet_field,omitempty"`

	// Home, if it is set, makes this a pointer to the receipt in that partition: see receipt_place.go.
	// A pointer has only an Expiry besides.
	Home *ring.PartitionID `json:"home,omitempty"`
}

const (
	receiptFormat = 1
	// pointerFormat marks a pointer: see requestReceipt.Home.
	pointerFormat = 2
)

func (r requestReceipt) encode() []byte {
	r.Format = receiptFormat
	if r.Home != nil {
		r.Format = pointerFormat
	}
	encoded, _ := json.Marshal(r) // can't fail for these field types
	return encoded
}

func decodeReceipt(value []byte) (r requestReceipt, err error) {
	err = json.Unmarshal(value, &r)
	isPointer := r.Format == pointerFormat && r.Home != nil
	if err == nil && r.Format != receiptFormat && !isPointer {
		err = fmt.Errorf("decoding idempotency receipt: unknown format %d, expected %d", r.Format, receiptFormat)
	}
	return r, err
}

// ErrKeyReused is the error for a request whose idempotency key belongs to another request. It is
// the only error whose Field is "idempotency_key".
var ErrKeyReused = replica.Invalid("idempotency_key",
	"was used for another request, or by another user: send a retry unchanged, and give each new request a key of its own")

func (r requestReceipt) hasOutcome() bool { return r.IsApplied || r.Unmet != "" }

// isVoid reports whether the request has had no effect, and can have none unless another attempt begins.
func (r requestReceipt) isVoid() bool { return !r.IsApplied && (r.Open == 0 || r.Unmet != "") }

// freesID reports whether the target key may safely forget the request id r.ID. That requires that
// no new attempt will use the id, and that no delayed attempt can be applied. A strict key rejects
// delayed attempts by itself. For any other key, the applied attempt must have been the only one in
// flight.
func (r requestReceipt) freesID() bool {
	if r.Open == 0 {
		return true
	}
	return r.hasOutcome() && (r.IsStrictOnce || r.Open == 1)
}

// continues reports whether r is a later version of the given receipt, rather than a new receipt
// that has replaced it.
func (r requestReceipt) continues(earlier requestReceipt) bool {
	return r.Expiry == earlier.Expiry && bytes.Equal(r.Fingerprint, earlier.Fingerprint)
}

// begin returns r updated for the start of another attempt. If the returned receipt already has an
// outcome, the attempt must not write. If there is no earlier attempt to continue, begin returns
// the result of first().
func (r requestReceipt) begin(fingerprint []byte, first func() (requestReceipt, error)) (requestReceipt, error) {
	switch isSame := bytes.Equal(r.Fingerprint, fingerprint); {
	case r.Home != nil:
		return r, replica.Errorf(replica.KindUnavailable, "another attempt has just moved the receipt: try again")
	case isSame && r.hasOutcome():
		return r, nil
	case r.isVoid():
		return first()
	case !isSame:
		return r, ErrKeyReused
	}
	r.Open++
	return r, nil
}

// applied returns r updated for an attempt that succeeded with the given encoded response.
func (r requestReceipt) applied(answer []byte) requestReceipt {
	if !r.hasOutcome() {
		r.IsApplied = true
		r.Answer = answer
	}
	return r
}

// refused returns r updated for an attempt that failed without taking effect. The parameter unmet
// is the error message if the request's condition failed, and empty otherwise. speaksForAll is true
// if the failure proves that no other attempt was or will be applied.
func (r requestReceipt) refused(unmet string, speaksForAll bool) requestReceipt {
	if r.hasOutcome() {
		return r
	}
	r.Open--
	if r.Open == 0 || speaksForAll {
		r.Unmet = unmet
	}
	return r
}

// refusedBy is like r.refused, for an error that the key's value has caused.
func (r requestReceipt) refusedBy(err error, speaksForAll bool) requestReceipt {
	d := checks.Detail(err)
	after := r.refused(d.Message, speaksForAll)
	if after.hasOutcome() && !r.hasOutcome() {
		after.UnmetCode = d.Code
		after.UnmetField = d.Field
	}
	return after
}

// refusal reconstructs the error with which the request was rejected, from r.Unmet and its related
// fields.
func (r requestReceipt) refusal() error {
	kind := replica.KindPrecondition
	switch r.UnmetCode {
	case checks.CodeNotFound:
		kind = replica.KindNotFound
	case checks.CodeInvalid:
		kind = replica.KindInvalid
	}
	return &replica.Error{Kind: kind, Field: r.UnmetField, Message: r.Unmet}
}

// errUnmet is the error form of a TransactResponse that reports failed conditions.
var errUnmet error = replica.Errorf(replica.KindPrecondition, "a condition does not hold")

// refusedWith is like r.refused, but for a transaction, which reports its failed conditions in an
// answer instead of an error.
func (r requestReceipt) refusedWith(answer []byte, speaksForAll bool) requestReceipt {
	after := r.refused(errUnmet.Error(), speaksForAll)
	if after.hasOutcome() && !r.hasOutcome() {
		after.Answer = answer
	}
	return after
}
