package idempotency

import (
	"bytes"
	"encoding/hex"
	"math"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// EncodeKey returns the request_id that carries text as an idempotency key. It reports false if
// the text is empty, or has more than 255 bytes.
func EncodeKey(text string) ([]byte, bool) {
	padding := strings.Repeat(" ", max(checks.IdempotencyKeyBytesMin-len(text), 0))
	return []byte(text + padding), strings.TrimSpace(text) != "" && len(text) <= checks.IdempotencyKeyBytesMax
}

// requestWithID is a request that has a request_id.
type requestWithID interface{ GetRequestId() []byte }

// HasKey reports whether the request_id of a request is an idempotency key.
func HasKey(request any) bool {
	r, ok := request.(requestWithID)
	return ok && len(r.GetRequestId()) >= checks.IdempotencyKeyBytesMin &&
		len(r.GetRequestId()) <= checks.IdempotencyKeyBytesMax
}

// idempotencyKey is the name that a caller gives to all attempts of one request.
type idempotencyKey struct {
	// text is the key in canonical form, so that all spellings of a UUID are equal.
	text string
	// id is the request id encoded in the key, if the key is a version 7 UUID or 32 hex digits. Earlier
	// releases accept only such keys, and use this id. It is zero for all other keys.
	id causal.RequestID
	// ageMax is the maximum age at which the timestamp in id is trusted as the key's creation time. An
	// older timestamp is assumed to be random digits.
	ageMax time.Duration
}

// An idempotency key of 32 hex digits without dashes may start with a timestamp, or be entirely
// random. Its start counts as a timestamp only up to these ages; the longer one is for keys shaped
// like a version 7 UUID. About two in a million random keys are mistaken for timestamped ones, but
// a version 4 UUID never is.
const (
	hexAgeMax      = 7 * 24 * time.Hour
	version7AgeMax = 365 * 24 * time.Hour
)

func idempotencyKeyFrom(requestID []byte) idempotencyKey {
	text := string(bytes.TrimRight(requestID, " "))
	b, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	if err != nil || len(b) != len(causal.RequestID{}) {
		return idempotencyKey{text: text}
	}
	k := idempotencyKey{text: hex.EncodeToString(b), id: causal.RequestID(b)}
	version := b[6] >> 4
	hasDashes := strings.Count(text, "-") == 4
	hasVariant := b[8]>>6 == 0b10
	switch {
	case hasDashes && version == 7:
		k.ageMax = math.MaxInt64
	case hasDashes:
		k.id = causal.RequestID{}
	case hasVariant && version == 7:
		k.ageMax = version7AgeMax
	case !hasVariant || version != 4:
		k.ageMax = hexAgeMax
	}
	return k
}

// at returns the idempotency key to use for a request to storedKey. That is k, unless storedKey was
// created by an insert with the same idempotency key. The stored object would then mistake this
// request for a retry of the insert, so the returned key has another id with the same timestamp.
func (k idempotencyKey) at(storedKey string) idempotencyKey {
	if k.id != (causal.RequestID{}) && strings.HasSuffix(storedKey, string(checks.InsertKey(nil, k.id))) {
		k.id = causal.NewRequestID(k.id.Time(), [10]byte(hashOf(k.text)))
	}
	return k
}

// ClockSkewMax is how far in the future owners accept the time in a request id.
const ClockSkewMax = time.Minute

// isCurrent reports whether the timestamp in k.id is close enough to now for owners to accept k.id
// for an exactly-once write.
func (k idempotencyKey) isCurrent(now time.Time, window time.Duration) bool {
	age := now.Sub(k.id.Time())
	return k.id != (causal.RequestID{}) && -ClockSkewMax <= age && age < window
}

// checkAge returns an error if k is older than the deduplication window, because an earlier attempt
// may then have been applied and forgotten.
func (k idempotencyKey) checkAge(now time.Time, window time.Duration) error {
	if age := now.Sub(k.id.Time()); age < window || age-window >= k.ageMax {
		return nil
	}
	return replica.Invalid("request_id",
		"the idempotency key begins with a time more than %v ago (the once_window for that time), so nobody can tell whether it was used before. Nothing was done now. For a new request, use a random UUID", window)
}
