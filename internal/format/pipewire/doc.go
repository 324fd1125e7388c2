// Package pipewire encodes and decodes the frames of KV.Pipeline, for members and for the Go client.
//
// Most elements of a frame are gets and puts with few options, and their answers. This package calls them plain, and writes
// and reads them by hand. The library of protobuf would go through each message twice to encode it, and would allocate each
// nested message and each field of bytes by itself to decode it: eleven times for a put. Here a plain element takes one
// allocation for its messages, and one or two for its bytes.
//
// An element with any other field, or with a mistake, is left to the library. The tests hold that the outcome is the same either
// way, and fail if the protocol gets a field that a plain element would lose.
package pipewire
