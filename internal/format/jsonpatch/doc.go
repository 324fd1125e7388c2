// Package jsonpatch applies JSON Patches (RFC 6902), with these further operations:
//
//	increment                           adds to a number; a missing field counts as 0
//	default                             is an add that does nothing if the path has a value
//	test-gt, test-ge, test-lt, test-le  compare the number at the path with the operation's value
//
// It edits the text of a document. So whatever a patch does not name stays byte for byte: numbers
// of any size, escapes, white space and the order of fields. Arithmetic is decimal and exact.
package jsonpatch
