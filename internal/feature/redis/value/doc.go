// Package value implements the Redis data types and their stored encoding.
//
// Values never change. A method that changes a collection returns a new one, which shares most of
// its memory with the old one, and takes logarithmic time. So a caller undoes a command by keeping
// the old value. The zero value of each type is empty.
//
// [Settle] moves most of a large value into separately stored pages. The value's methods then load
// pages on demand, and panic if that fails; see [paged.Catch]. Only values without pages may be
// shared between goroutines.
package value
