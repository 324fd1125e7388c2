package http

import (
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
)

// This file defines how stored values appear in JSON documents: as text, in base64, or as embedded
// JSON.

var paramJSON = &param{
	name:   "json",
	schema: boolean,
	doc:    "A sibling whose value is JSON has it in the field json, and not as a text in value.",
	set:    func(o *requestOptions, v string) (err error) { o.asJSON, err = parseBool(v); return err },
}

type sibling struct {
	Value       *string           `json:"value,omitempty" doc:"The value, if it is text."`
	ValueB64    []byte            `json:"value_b64,omitempty" doc:"The value, if it is not text."`
	JSON        json.RawMessage   `json:"json,omitempty" doc:"The value, if it is JSON and the request has json=true."`
	Deleted     bool              `json:"deleted,omitempty" doc:"This sibling is a deletion, and has no value."`
	ContentType string            `json:"content_type,omitempty"`
	Metadata    map[string]string `json:"metadata,omitempty"`
	Modified    string            `json:"modified" doc:"When the value was written, in RFC 3339."`
	Expiry      string            `json:"expiry,omitempty" doc:"When the value expires, in RFC 3339."`
	Version     string            `json:"version,omitempty" doc:"The version of a strict key, in decimal."`
}

func (o *requestOptions) siblingsOf(all []*ringdv1.Sibling) []sibling {
	out := make([]sibling, len(all))
	for i, s := range all {
		out[i] = sibling{
			Deleted: s.Tombstone, ContentType: s.ContentType, Metadata: s.Metadata,
			Modified: timeText(s.ModifiedUnixMs), Expiry: timeText(s.ExpiryUnixMs), Version: decimal(s.Version),
		}
		switch {
		case s.Tombstone:
		case o.asJSON && isPortableJSON(s.Value):
			out[i].JSON = s.Value
		default:
			out[i].Value, out[i].ValueB64 = textOrBytes(s.Value)
		}
	}
	return out
}

// Common parsers refuse a whole document if a part of it is nested too deeply, or has too long a
// number. The .NET parser allows 64 levels, some of which the enclosing response uses, and Jackson
// allows 1,000 digits.
const (
	portableDepthMax  = 50
	portableDigitsMax = 1000
)

// isPortableJSON reports whether a stored value is JSON that can safely be embedded in a response.
// It ignores the content type, because many clients store JSON without declaring it. Newlines are
// harmless in server-sent events, because the encoder removes the white space between tokens.
func isPortableJSON(value []byte) bool {
	if !jsontext.Value(value).IsValid(jsontext.AllowDuplicateNames(true)) {
		return false
	}
	shape := measureJSON(value)
	return shape.depth <= portableDepthMax && shape.digits <= portableDigitsMax
}

// valueFields holds the alternative JSON fields in which a request can supply a value.
type valueFields struct {
	Value    json.RawMessage `json:"value,omitempty" doc:"A string stands for its text, and any other JSON but null is taken as in the field json."`
	JSON     json.RawMessage `json:"json,omitempty" doc:"Any JSON, a string too. It is taken as it stands, and by default stored as application/json."`
	ValueB64 []byte          `json:"value_b64,omitempty"`
}

// storedValue has the fields of a request that describe a value to be stored.
type storedValue struct {
	valueFields
	valueAttributes
}

// valueAttributes has the fields of a request that say what is stored with a value.
type valueAttributes struct {
	ContentType string            `json:"content_type,omitempty"`
	Metadata    map[string]string `json:"metadata,omitempty"`
	TTL         string            `json:"ttl,omitempty" doc:"How long the value lasts, such as 30m."`
	Expiry      string            `json:"expiry,omitempty" doc:"When the value expires, in RFC 3339, or never."`
	KeepTTL     bool              `json:"keep_ttl,omitempty" doc:"A strict key that has a value keeps its expiry, so that ttl and expiry count only for a new key."`
}

// parse returns the value and its content type, and sets the metadata and the expiry in o.
func (item *storedValue) parse(o *requestOptions) (value []byte, contentType string, _ error) {
	value, isJSON, errValue := item.value()
	contentType = item.ContentType
	if isJSON && contentType == "" {
		contentType = string(anyJSON)
	}
	return value, contentType, cmp.Or(errValue, item.setOptions(o))
}

// setOptions sets the metadata and the expiry in o.
func (item *valueAttributes) setOptions(o *requestOptions) error {
	var errTTL, errExpiry error
	o.keepsTTL = item.KeepTTL
	o.metadata = item.Metadata
	o.ttl, errTTL = parseGiven("ttl", item.TTL, parseTTL)
	o.expiry, errExpiry = parseGiven("expiry", item.Expiry, parseExpiry)
	return cmp.Or(errTTL, errExpiry)
}

// isSet reports whether a field is there, and not null.
func isSet(field json.RawMessage) bool { return field != nil && string(field) != "null" }

// value returns the bytes to store, and whether they were given as JSON. A null is stored only if
// it is in the field "json" and no other field is set. That is because some clients send null for
// every unset field, and a null in "value" may be meant as a deletion.
func (item *valueFields) value() (value []byte, isJSON bool, err error) {
	switch {
	case isSet(item.Value) && item.ValueB64 != nil:
		return nil, false, replica.Invalid("value", "can't be combined with value_b64: give one of the two")
	case isSet(item.JSON) && (isSet(item.Value) || item.ValueB64 != nil):
		return nil, false, replica.Invalid("json", "can't be combined with value or value_b64: give one of the three")
	case item.ValueB64 != nil:
		return item.ValueB64, false, nil
	case item.JSON != nil && !isSet(item.Value):
		return item.JSON, true, nil
	case !isSet(item.Value):
		return nil, false, replica.Invalid("value",
			`is missing or null: give value, json or value_b64. To store a null, give "json": null`)
	case item.Value[0] != '"':
		return item.Value, true, nil
	}
	value, err = unquote(item.Value)
	return value, false, err
}
