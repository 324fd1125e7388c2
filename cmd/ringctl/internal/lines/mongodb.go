package lines

import (
	"encoding/json"
	"fmt"
	"strconv"
	"time"
)

// unwrapMongoDB converts a value in MongoDB's Extended JSON, relaxed or canonical. Types that JSON
// has no plain form for, such as regular expressions, stay as they are.
func unwrapMongoDB(raw []byte, depth int) ([]byte, error) {
	if raw[0] != '{' && raw[0] != '[' {
		return raw, nil
	}
	switch kind, value := onlyField(raw); kind {
	case "$oid", "$uuid", "$symbol":
		return value, nil
	case "$numberInt", "$numberLong", "$numberDouble", "$numberDecimal":
		if text := string(value); text == `"NaN"` || text == `"Infinity"` || text == `"-Infinity"` {
			return value, nil
		}
		return unwrapNumber(value, depth)
	case "$date":
		return unwrapDate(value)
	case "$binary":
		return unwrapBinary(value)
	}
	return unwrapEach(raw, depth, unwrapMongoDB)
}

// unwrapDate returns a date in UTC, and always with milliseconds, so that dates sort as texts do.
func unwrapDate(raw []byte) ([]byte, error) {
	at, ok := parseDate(raw)
	if !ok {
		return nil, fmt.Errorf("%.60s is not a date", raw)
	}
	return Quote(at.UTC().Format("2006-01-02T15:04:05.000Z")), nil
}

func parseDate(raw []byte) (_ time.Time, ok bool) {
	if text, isText := Unquote(raw); isText {
		at, err := time.Parse(time.RFC3339, text)
		if err != nil {
			at, err = time.Parse("2006-01-02T15:04:05Z0700", text)
		}
		return at, err == nil
	}
	digits := string(raw)
	if kind, value := onlyField(raw); kind == "$numberLong" {
		digits, _ = Unquote(value)
	}
	unixMs, err := strconv.ParseInt(digits, 10, 64)
	return time.UnixMilli(unixMs), err == nil
}

// unwrapBinary returns a UUID in its usual form, and other bytes in base64.
func unwrapBinary(raw []byte) ([]byte, error) {
	var binary struct {
		Bytes   []byte `json:"base64"`
		SubType string `json:"subType"`
	}
	if err := json.Unmarshal(raw, &binary); err != nil || binary.Bytes == nil {
		return nil, fmt.Errorf("%.60s is not a binary value", raw)
	}
	if b := binary.Bytes; len(b) == 16 && (binary.SubType == "04" || binary.SubType == "4") {
		return fmt.Appendf(nil, `"%x-%x-%x-%x-%x"`, b[:4], b[4:6], b[6:8], b[8:10], b[10:]), nil
	}
	return json.Marshal(binary.Bytes)
}
