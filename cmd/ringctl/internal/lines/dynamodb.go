package lines

import (
	"bytes"
	"errors"
	"fmt"
)

// unwrapDynamoDBItem converts a line of DynamoDB's export, {"Item":{...}}, a request of a batch,
// or an item by itself.
func unwrapDynamoDBItem(raw []byte, depth int) ([]byte, error) {
	switch name, item := onlyField(raw); {
	case name == "Item" && item[0] == '{':
		return unwrapEach(item, depth, unwrapDynamoDB)
	case name == "PutRequest" && bytes.HasPrefix(item, []byte(`{"Item":`)):
		return unwrapDynamoDBItem(item, depth)
	case name == "DeleteRequest":
		return nil, errors.New("is a DeleteRequest, but an import deletes nothing: remove it from the file")
	case isIncremental(raw):
		return nil, errors.New("the line is from an incremental export, which has changes instead of items: make a full export")
	}
	return unwrapEach(raw, depth, unwrapDynamoDB)
}

func isIncremental(raw []byte) bool {
	fields, _ := object(raw)
	_, err := lookUp(fields, "Metadata.WriteTimestampMicros")
	return err == nil
}

// unwrapDynamoDB converts the value of an attribute. Sets become lists, and binary values stay in base64.
func unwrapDynamoDB(raw []byte, depth int) ([]byte, error) {
	switch kind, value := onlyField(raw); {
	case kind == "S", kind == "B", kind == "SS", kind == "BS", kind == "BOOL":
		return value, nil
	case kind == "NULL":
		return []byte("null"), nil
	case kind == "N":
		return unwrapNumber(value, depth)
	case kind == "NS" && value[0] == '[':
		return unwrapEach(value, depth, unwrapNumber)
	case kind == "L" && value[0] == '[', kind == "M" && value[0] == '{':
		return unwrapEach(value, depth, unwrapDynamoDB)
	}
	return nil, fmt.Errorf(`%.60s is not a value of DynamoDB, such as {"S":"text"}`, raw)
}

// refuseBinary returns an error if one of the named sort keys of an item is binary. A key would have
// it in base64, which sorts in another order.
func refuseBinary(row []byte, sortKeys []string) error {
	if !bytes.Contains(row, []byte(`"B"`)) {
		return nil
	}
	fields, _ := object(row) // Unwrap has checked the row
	for _, name := range sortKeys {
		for _, wrapper := range []string{"", "Item.", "PutRequest.Item."} {
			if _, err := lookUp(fields, wrapper+name+".B"); err == nil {
				return &Error{name, "is binary, and base64 does not keep its order: give --sort-keys plain if the order does not matter"}
			}
		}
	}
	return nil
}
