package ports

import (
	"context"

	"google.golang.org/grpc/metadata"

	"github.com/ringd/ringd/internal/format/memberheader"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/replica"
)

// admitClient runs after the login of a client's gRPC call. It refuses a call that is for another
// member, or that exceeds the limit of connections.
func (s *Servers) admitClient(ctx context.Context) error {
	for _, id := range metadata.ValueFromIncomingContext(ctx, memberheader.Key) {
		if id != memberheader.Any && id != s.config.ID.String() {
			return grpcfront.StatusOf(replica.ReasonOtherMember.Errorf(
				"the call is for another member (%.40q), and has reached %s: use the member's own address", id, s.config.Name))
		}
	}
	return s.conns.admitClient(ctx)
}
