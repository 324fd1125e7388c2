// Package requests tests how whole members carry out requests, also when owners fail or miss writes.
// It has only tests.
package requests
