// Package mirrorpb has the messages between a mirror and its source.
package mirrorpb
