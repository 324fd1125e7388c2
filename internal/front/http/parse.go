package http

import (
	"cmp"
	"encoding/base64"
	"errors"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/duration"
	"github.com/ringd/ringd/internal/format/position"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica/clientseries"
)

// This file parses the values of parameters, headers and JSON fields. It checks their form. Package
// request checks their range.

func parseBool(v string) (bool, error) {
	b, err := strconv.ParseBool(v)
	if err != nil {
		return false, errUse("true or false")
	}
	return b, nil
}

func parseUint32(v string) (uint32, error) {
	n, err := strconv.ParseUint(v, 10, 32)
	if err != nil {
		return 0, errUse("a whole number from 0 to 2^32-1")
	}
	return uint32(n), nil
}

const countForm = "a number, one, quorum, all or none"

var countSymbols = map[string]ringdv1.Count_Symbol{
	"quorum": ringdv1.Count_QUORUM,
	"all":    ringdv1.Count_ALL,
	"none":   ringdv1.Count_NONE,
}

func parseCount(v string) (*ringdv1.Count, error) {
	if v = strings.ToLower(v); v == "one" {
		v = "1"
	}
	if symbol, ok := countSymbols[v]; ok {
		return &ringdv1.Count{Count: &ringdv1.Count_Symbol_{Symbol: symbol}}, nil
	}
	n, err := parseUint32(v)
	if err != nil {
		return nil, errUse(countForm)
	}
	return &ringdv1.Count{Count: &ringdv1.Count_Number{Number: n}}, nil
}

// durationBytesMax bounds the text of a duration. duration.Parse computes exactly, which is slow
// with millions of digits.
const durationBytesMax = 100

func parseDuration(v string) (*durationpb.Duration, error) {
	if len(v) > durationBytesMax {
		return nil, errUse(duration.Form)
	}
	d, err := duration.Parse(v)
	return durationpb.New(d), err
}

// parseTTL parses a TTL. It rejects 0, which means "default" in the protocol, while a caller might
// intend "immediately" or "never".
func parseTTL(v string) (*durationpb.Duration, error) {
	d, err := parseDuration(v)
	if err == nil && d.AsDuration() == 0 {
		return nil, errUse("a time above 0; for a value that never expires, use expiry=never")
	}
	return d, err
}

// parseExpiry returns Unix milliseconds, or 0 for never.
func parseExpiry(v string) (*int64, error) {
	if v == "never" {
		return new(int64), nil
	}
	// Query decoding turns the time zone's + into a space.
	t, err := time.Parse(time.RFC3339, strings.ReplaceAll(v, " ", "+"))
	if err != nil {
		return nil, errUse("a time such as 2030-01-01T00:00:00Z, or never")
	}
	return new(max(t.UnixMilli(), 1)), nil // at least 1, because 0 means no expiry
}

func parseDelivery(v string) (ringdv1.Delivery, error) {
	switch v {
	case "at-most-once":
		return ringdv1.Delivery_DELIVERY_AT_MOST_ONCE, nil
	case "at-least-once":
		return ringdv1.Delivery_DELIVERY_AT_LEAST_ONCE, nil
	case "exactly-once":
		return ringdv1.Delivery_DELIVERY_EXACTLY_ONCE, nil
	}
	return 0, errUse("at-most-once, at-least-once or exactly-once")
}

// parseIdempotencyKey takes a key with or without quotes, and returns its request_id.
func parseIdempotencyKey(v string) ([]byte, error) {
	v = strings.Trim(v, `"`)
	if id, ok := clientseries.Parse(v); ok {
		return id[:], nil
	}
	id, ok := request.IdempotencyKey(v)
	if !ok {
		return nil, errUse("a text of 1 to 255 bytes that no other request has, such as a random UUID")
	}
	return id, nil
}

// parseContext parses a context from a JSON field or an ETag. A proxy that compresses marks an ETag
// as weak, with "W/". The result is never nil.
func parseContext(v string) ([]byte, error) {
	if strings.Contains(v, omitted) {
		return nil, errOmitted
	}
	if strings.HasPrefix(v, `W/"`) {
		v = v[len("W/"):]
	}
	context, err := base64.StdEncoding.AppendDecode([]byte{}, []byte(strings.Trim(v, `"`)))
	if err != nil {
		return nil, errUse("the ETag or the context returned by a single read of this key")
	}
	return context, nil
}

func parseMetadata(v string) (map[string]string, error) {
	if v == omitted {
		return nil, errOmitted
	}
	pairs, err := url.ParseQuery(v)
	if err != nil {
		return nil, errUse("NAME=VALUE&NAME=VALUE, percent-encoded like a query")
	}
	metadata := make(map[string]string, len(pairs))
	for name, values := range pairs {
		if len(values) > 1 {
			return nil, errUse("each name once")
		}
		if err := cmp.Or(needText(name), needText(values[0])); err != nil {
			return nil, err
		}
		metadata[name] = values[0]
	}
	return metadata, nil
}

func parsePosition(v string) ([]*ringdv1.FeedPosition, error) {
	positions, ok := position.Parse(v)
	if !ok {
		return nil, errUse("the complete id of a position event from the feed")
	}
	return positions, nil
}

var errNoText = errors.New("use text in UTF-8")

// needText returns an error if v is not valid UTF-8, as protobuf strings must be. gRPC makes this
// check itself when it decodes a request. If an invalid string were stored through HTTP, no gRPC
// client could read its key.
func needText(v string) error {
	if !utf8.ValidString(v) {
		return errNoText
	}
	return nil
}

// checkText is needText with an error that names the field.
func checkText(field, v string) error {
	if err := needText(v); err != nil {
		return wrongValue(field, v, err)
	}
	return nil
}

// parseGiven parses a JSON field unless it is empty. The error names the field.
func parseGiven[T any](field, v string, parse func(string) (T, error)) (parsed T, err error) {
	if v == "" {
		return parsed, nil
	}
	if parsed, err = parse(v); err != nil {
		err = wrongValue(field, v, err)
	}
	return parsed, err
}
