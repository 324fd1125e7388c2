// Package admin implements the services Admin, Accounts, UserLimits and GossipKeys of the protocol
// ringd.v1. They access the member through a [Backend], and their errors are gRPC statuses.
//
// The services don't enforce the access rules of their RPCs. The caller has to serve them behind the
// Enforcer of internal/front/grpc, or through a request.Core.
package admin
