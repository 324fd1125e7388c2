// Package lines reads and writes the JSON Lines format of import and export. Each line holds one
// key, or one entry of a data type, such as a set element.
//
// What is written is read back as the same keys and values, byte for byte: JSON
// values keep the order of their keys and the text of their numbers.
package lines

import "time"

// Help is the part of "ringctl help format" that is about JSON.
const Help = `import reads and export writes JSON lines: one object for each key, in UTF-8.
For import the objects may also be in an array, or take several lines each, and
the file may be in UTF-16, as Windows saves it, or compressed with gzip.

  key           the key, as a string, or as a whole number, which stands for its digits
  key_b64       the key, in base64 (for keys that are not UTF-8)
  value         a string is stored as its bytes; any other JSON value is stored
                compact, with content type application/json, its numbers and the
                order of its fields as they stand
  value_b64     the value, in base64
  siblings      several values: a list of objects with value or value_b64,
                content_type, metadata and expiry
  content_type  of the value, a MIME type
  metadata      of the value, an object of strings
  expiry        when the value expires, counted in milliseconds: a time with its
                zone, as in RFC 3339 or as PostgreSQL writes it (2030-01-31
                12:00:00+00); Unix time in seconds (10 digits) or milliseconds
                (13); or "never" or "infinity". Without it, as the bucket type
                says when the value is imported

Exactly one of key and key_b64, and one of value, value_b64 and siblings, has to
be there. Another field is an error, and so is a field that appears twice. For
content_type, metadata and expiry, null is the same as no field.

  {"key":"alice","value":{"milk":1,"price":1.50}}
  {"key":"bob","value":"plain text","content_type":"text/plain"}
  {"key_b64":"/wA=","value_b64":"iVBORw==","metadata":{"by":"camera 3"}}
  {"key":"carol","siblings":[{"value":"one"},{"value":"two"}]}
  {"key":"dave","value":"bye","expiry":"2030-01-31T12:00:00.000Z"}

A deletion among other siblings is not exported.

An object of a data type takes a line for each element of a set and each field of a
map. In place of a value, such a line has one of element, counter, register, flag
and hll_b64 (the state of a HyperLogLog). In a map, "fields" leads to the value. For
bytes that are not UTF-8 there are element_b64, register_b64 and fields_b64.

  {"key":"alice","element":"milk"}
  {"key":"views","counter":42}
  {"key":"bob","fields":["address","city"],"register":"Oslo"}
  {"key":"bob","fields":["verified"],"flag":true,"expiry":"never"}

With --all, each line also has bucket (or bucket_b64) and bucket_type.

  {"bucket_type":"default","bucket":"carts","key":"alice","value":"milk"}

With --key, import takes any JSON objects, and stores each one whole. --key id names
the field that has the key, and --key user.id a field of a nested object. With
--key customer --key order, the key has both, as in ann/17.

With --sort-keys ordered, the default for DynamoDB and cqlsh, a number after the first
part of a key is written so that the keys sort by it. It has three digits that count
the digits before its point, and then its digits, without the point and without zeros
at the end of a fraction. Before these stands p, and after them a point. A number below
0 has n and ~ instead, and 9 minus each digit.

  9 is p0019.    12 is p00212.    0.05 is p001005.    -12 is n99787~

DynamoDB's export and mongoexport wrap values in their types, as in {"N":"7"} or
{"$oid":"..."}. --unwrap dynamodb and --unwrap mongodb store plain values instead,
which indexes can use. --unwrap dynamodb also reads the output of "aws dynamodb" scan,
query and batch-get-item, and the input of batch-write-item.`

// Entry is one line: a key and its values.
type Entry struct {
	// BucketType and Bucket are empty unless the line names them.
	BucketType, Bucket string
	// Key is not empty, and may contain arbitrary bytes.
	Key string
	// Values has one element, or several if the key has siblings.
	Values []Value
	// Part is set instead of Values if the line holds an entry of a data type, such as a set element.
	Part *DataTypeEntry
}

// Value is a value with its content type, metadata and expiry.
type Value struct {
	// Data may contain arbitrary bytes.
	Data        []byte
	ContentType string
	Metadata    map[string]string
	Expiry      Expiry
}

// Expiry is the time at which a value expires, in Unix milliseconds. 0 means that the bucket type's
// default TTL applies.
type Expiry int64

// Never is the Expiry of a value that never expires, regardless of the bucket type's default TTL.
const Never Expiry = -1

// Time converts e to a time.Time, which is zero for [Never]. It must not be called if e is 0.
func (e Expiry) Time() time.Time {
	if e == Never {
		return time.Time{}
	}
	return time.UnixMilli(int64(e)).UTC()
}

// String formats e for a line. It returns "" for 0.
func (e Expiry) String() string {
	switch e {
	case 0:
		return ""
	case Never:
		return never
	}
	return e.Time().Format(timeForm)
}

// Past reports whether e is at or before the given time. It is false for 0 and for [Never].
func (e Expiry) Past(now time.Time) bool { return e > 0 && int64(e) <= now.UnixMilli() }

// never is the value of the JSON field "expiry" for a value that does not expire.
const never = "never"

// timeForm is the layout in which expiry times are written. The parser also accepts other zones and
// precisions.
const timeForm = "2006-01-02T15:04:05.000Z"

// jsonType is the content type of values that are written as inline JSON in a line.
const jsonType = "application/json"

// Error describes an invalid line.
type Error struct {
	// Field is the field that is wrong, such as "value_b64" or "siblings[1].metadata". It is empty
	// if the line as a whole is wrong.
	Field   string
	Message string
}

// Error returns the field and what is wrong with it.
func (e *Error) Error() string {
	if e.Field == "" {
		return e.Message
	}
	return e.Field + ": " + e.Message
}
