// Package pipe carries records of any size over a stream of small messages, compressed.
//
// A record is a byte for its kind, the length of its body as a varint, and the body. All records of
// one direction form one Zstandard frame, which is flushed whenever the send queue is empty. So a small
// record is compressed with the help of earlier ones: the version vectors that every page repeats
// cost a few bytes.
//
// The caller must run [Pipe.Write] and [Pipe.Read] in a goroutine each, and close the stream when
// either returns.
package pipe
