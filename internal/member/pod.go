package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/member/kube"
	"github.com/ringd/ringd/internal/member/pods"
)

// openPod sets c.pod if the member runs with --kubernetes.
func (c *Config) openPod() (err error) {
	c.pod = nil
	switch {
	case !c.Kubernetes:
		return nil
	case c.Drain:
		return errors.New("--kubernetes conflicts with --drain: the member leaves only if its StatefulSet no longer includes its pod; leave out --drain")
	case c.AutoCommit:
		return errors.New("--kubernetes conflicts with --auto-commit: the member joins by itself anyway; leave out --auto-commit")
	case c.Role == state.RoleGateway:
		return errors.New("--kubernetes conflicts with --role gateway: a gateway keeps no data, and may stop at any time; use --drain")
	}
	host, _ := os.Hostname() // on error, host is empty, which kube.Open rejects
	c.pod, err = kube.Open(cmp.Or(c.Name, host), c.KubernetesAPI, c.KubernetesAccountDir)
	if err != nil {
		return fmt.Errorf("--kubernetes: %w", err)
	}
	return nil
}

// learnZone reads the member's zone from its Kubernetes node, if --zone-of-node is set. A failure
// is fatal only for a new member. The zone of an existing member is in the cluster state, and its
// restart must not depend on the API server.
func (m *Member) learnZone(ctx context.Context) (err error) {
	if m.config.ZoneOfNode == "" {
		return nil
	}
	m.config.Zone, err = m.config.pod.ZoneOf(ctx, m.config.ZoneOfNode)
	if err != nil && m.dir.ClusterID() == "" {
		return fmt.Errorf("--zone-of-node: %w", err)
	}
	return nil
}

func (m *Member) podsConfig() pods.Config {
	return pods.Config{
		Pod:       m.config.pod,
		Self:      m.dir.ID(),
		Name:      m.config.Name,
		DataDir:   m.config.DataDir,
		PollEvery: m.config.podsEvery,
		StopTimes: m.config.stopTimes,
		Node:      m.node,
		Stops:     m.stopChecker,
		Logger:    m.config.Logger,
		Ready:     m.ready,
		Left:      m.Left,
		// These are closures, because the servers don't exist yet.
		EndKeepAlives: func() { m.servers.EndKeepAlives() },
		StopServing: func() {
			m.drainClients()
			m.stopServing()
		},
	}
}

// PrepareStop returns when a member with Config.Kubernetes may be closed, or when ctx ends. The
// member serves meanwhile. Without Config.Kubernetes, it returns immediately.
func (m *Member) PrepareStop(ctx context.Context) {
	if m.config.pod == nil {
		return
	}
	m.endJoining()
	m.terminator.PrepareStop(ctx)
}
