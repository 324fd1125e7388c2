// Package grpc serves the services for data of the protocol ringd.v1, such as KV, DataTypes and
// Feeds. It only translates: package request carries out their requests, as it does those of every
// other front end.
//
// The caller makes a gRPC server with [ServerOptions], and passes it to [Register]. An [Enforcer]
// identifies the caller of each call. It also checks who may call the server's other services, such
// as those of package admin. Every service returns its errors through [StatusOf].
package grpc
