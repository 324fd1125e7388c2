package site

import (
	"google.golang.org/protobuf/types/known/timestamppb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/certs"
)

// firstExpiry returns the expiry of whichever certificate in login must be renewed first, or nil if
// there are none. All CA certificates are included, because the other site may use any of them.
func firstExpiry(login state.LinkLogin) (first *ringdv1.LinkExpiry) {
	for _, c := range certs.InPEM(login.Certificate + "\n" + login.CA) {
		if by := certs.RenewBy(c.NotBefore, c.NotAfter); first == nil || by.Before(first.RenewBy.AsTime()) {
			first = &ringdv1.LinkExpiry{IsCa: c.IsCA, EndsAt: timestamppb.New(c.NotAfter), RenewBy: timestamppb.New(by)}
		}
	}
	return first
}
