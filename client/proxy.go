package client

import (
	"context"

	"google.golang.org/grpc/metadata"

	"github.com/ringd/ringd/internal/format/knownerror"
	"github.com/ringd/ringd/internal/format/memberheader"
)

// This file deals with an address of Dial that is a proxy, which may send each call to another member.

// forMember returns the context for a call that only the given member may serve.
func forMember(ctx context.Context, id string) context.Context {
	if id == "" {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, memberheader.Key, id)
}

// isFromOtherMember reports whether the call was refused because it was for another member.
func (e *Error) isFromOtherMember() bool {
	return e.Code == CodeUnavailable && !e.MaybeApplied && knownerror.OtherMember.Matches(e.Field, e.Message)
}

// markProxy records that one connection to e has led to two members.
func (e *endpoint) markProxy() {
	if e.c.local == nil && e.expectedID == "" && !e.isProxy.Swap(true) {
		e.c.topology.requestRefresh()
	}
}

// hasMetProxy reports whether a call for one member has failed with err because e is a proxy. The
// next attempt goes to the address that the member advertises.
func (f failoverConn) hasMetProxy(e *endpoint, err *Error) bool {
	return f.only != "" && e.isProxy.Load() && err.isFromOtherMember()
}
