package ports

import (
	"context"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/access/connlimit"
	"github.com/ringd/ringd/internal/base/clock"
)

// removedUsersEvery is how often a member looks for connections of removed users. It is longer
// than the heartbeats at which idle streams check their logins.
const removedUsersEvery = 10 * time.Second

// DisconnectRemovedUsers closes the connections of removed users, until ctx ends. It spares them
// for one round, so that calls in flight get their answers, and streams learn why they end.
func (s *Servers) DisconnectRemovedUsers(ctx context.Context) {
	var spared []string
	clock.Every(ctx, removedUsersEvery, func() {
		var removed []string
		for _, l := range []*connlimit.Limiter{s.conns.grpc, s.conns.http, s.conns.redis, s.conns.sentinel} {
			for _, user := range l.Users() {
				if !s.access.guard.IsRemoved(user) {
					continue
				}
				removed = append(removed, user)
				if slices.Contains(spared, user) {
					l.CloseUser(user)
				}
			}
		}
		spared = removed
	})
}
