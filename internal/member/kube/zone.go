package kube

import (
	"context"
	"fmt"
)

// zoneLabel is the label with which clouds mark the zone of a node.
const zoneLabel = "topology.kubernetes.io/zone"

// ZoneOf reads the zone of a node. The service account needs the right to get nodes. A node without a zone is an error.
func (p *Pod) ZoneOf(ctx context.Context, node string) (string, error) {
	o, err := p.get(ctx, "/api/v1/nodes/"+node)
	if err != nil {
		return "", fmt.Errorf("reading the node %q: %w", node, err)
	}
	zone := o.Metadata.Labels[zoneLabel]
	if zone == "" {
		return "", fmt.Errorf("the node %q has no label %s", node, zoneLabel)
	}
	return zone, nil
}
