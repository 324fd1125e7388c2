package member

import (
	"context"
	"fmt"
)

// learnZone sets the member's zone to that of its node, if --zone-of-node asks for that. A new member can't start without its
// zone. A member that has joined can, because the agreed state has the zone, and a restart must not depend on the API server.
func (m *Member) learnZone(ctx context.Context) (err error) {
	if m.config.ZoneOfNode == "" {
		return nil
	}
	if m.config.Zone, err = m.config.pod.ZoneOf(ctx, m.config.ZoneOfNode); err != nil && m.dir.ClusterID() == "" {
		return fmt.Errorf("--zone-of-node: %w", err)
	}
	return nil
}
