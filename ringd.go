// Package ringd runs a member of a cluster inside a Go program. The ringd binary itself uses it, and adds no services.
//
//	config := ringd.DefaultConfig()
//	config.DataDir, config.Join = "/var/lib/shop", []string{"10.0.0.1:7600"}
//	member, err := ringd.Start(ctx, config, carts, orders)
//	if err != nil {
//		return err
//	}
//	defer member.Close()
//	_, err = member.Client().Bucket("pages").Put(ctx, "home", page, client.Overwrite())
//
// Package [github.com/ringd/ringd/service] defines services, and
// [github.com/ringd/ringd/devcluster] starts a whole cluster in one process, for tests. The manual
// is docs/embedding.md in the repository.
package ringd

import (
	"context"
	"sync"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/entity"
	"github.com/ringd/ringd/internal/member"
)

// Config describes a member. It has a field for each flag of the program ringd, and Logger,
// Registry and DialMember. Errors name a field by its flag. Begin with [DefaultConfig], and set at
// least DataDir. The fields that most programs set are:
//
//	DataDir, Name, Listen, Advertise string
//	Join                             []string // addresses of other members
//	BootstrapExpect, Replicas        int      // for a new cluster
//	Role                                      // RoleStorage or RoleGateway
//	Memory                           int64    // in bytes
//	TLS.Dir, AdminPasswordFile       string
//	Logger                           *slog.Logger
//	Registry                         prometheus.Registerer
//
// "go doc github.com/ringd/ringd/internal/member.Config" describes all of them.
type Config = member.Config

// DefaultConfig returns the defaults of the program ringd. The log goes to slog.Default.
func DefaultConfig() Config { return member.DefaultConfig() }

// The values of Config.Role.
const (
	// RoleStorage is for a member that owns partitions.
	RoleStorage = state.RoleStorage
	// RoleGateway is for a member that stores nothing. It takes requests, and may run services.
	RoleGateway = state.RoleGateway
)

// Service is a service that was defined with package service.
type Service interface {
	Definition() *entity.Definition
}

// Endpoints has the addresses at which a member serves: GRPC, Gossip, HTTP, Redis and RedisSentinel.
type Endpoints = member.Endpoints

// Member is a running member. It is safe for concurrent use.
type Member struct {
	supervisor *member.Supervisor
	close      func() error
}

// Start starts a member that runs the given services, and returns when it serves. The context
// bounds only the start. The caller has to watch [Member.Failed], and to call [Member.Close].
//
// A member changes nothing about its process: it handles no signals, and sets no memory limit. But
// it ends the process if a write to the store's log fails, or if it finds a corrupt table. The
// store can't go on after either.
func Start(ctx context.Context, config Config, services ...Service) (*Member, error) {
	supervisor, err := member.Supervise(ctx, config, definitionsOf(services)...)
	if err != nil {
		return nil, err
	}
	return &Member{supervisor, sync.OnceValue(supervisor.Close)}, nil
}

// Check returns the error that Start would return because of config, the files that it names, or
// the services. It logs the settings that Start would ignore. It changes no file, opens no port and
// asks no member, so the member may be running.
func Check(ctx context.Context, config Config, services ...Service) error {
	return member.Check(ctx, config, definitionsOf(services)...)
}

func definitionsOf(services []Service) (all []*entity.Definition) {
	for _, s := range services {
		all = append(all, s.Definition())
	}
	return all
}

// Client returns the client that hands requests to this member without a connection. The member
// reads and writes its own replicas directly, and asks the other owners as it does for any client.
// Accounts don't apply. Don't close the client: Close does.
func (m *Member) Client() *client.Client { return m.supervisor.Client() }

// Name returns the name of the member.
func (m *Member) Name() string { return m.supervisor.Current().Name() }

// Endpoints returns the addresses at which the member serves. If Config specified port 0, they
// contain the ports that were assigned.
func (m *Member) Endpoints() Endpoints { return m.supervisor.Current().Endpoints() }

// Reaches returns the names of the other members to which this one is connected, sorted.
func (m *Member) Reaches() []string { return m.supervisor.Current().Reaches() }

// ErrLeft says that the member has left its cluster, as it was told to. Its data directory can be deleted.
var ErrLeft = cluster.ErrLeft

// IsOut reports whether a member has failed with err because it has left its cluster, or was
// removed from it. With Config.Kubernetes, the next Start then sets the old data aside, and joins
// as a new member. So does that of a gateway.
func IsOut(err error) bool { return member.IsOut(err) }

// Failed returns a channel that receives one error if the member can't go on, such as [ErrLeft].
// The caller then has to close the member.
func (m *Member) Failed() <-chan error { return m.supervisor.Failed() }

// Drain makes the member hand over its partitions and leave the cluster, if the cluster's setting
// "elastic" allows that. The member serves meanwhile. If ctx ends first, the error says what is
// left. Failed receives [ErrLeft] soon after Drain has succeeded.
//
// A gateway may leave regardless of the setting "elastic". It stops serving immediately, and must
// be closed even if Drain fails. If it is restarted with the same data directory, it joins as a new
// member.
func (m *Member) Drain(ctx context.Context) error { return m.supervisor.Drain(ctx) }

// PrepareStop returns when a member with Config.Kubernetes may be closed, or when ctx ends. Call it
// at SIGTERM. The member serves meanwhile. It leaves the cluster if its StatefulSet no longer
// includes its pod, and otherwise waits until the other members can do without it. If it has left,
// Failed receives [ErrLeft] soon. Without Config.Kubernetes, PrepareStop returns immediately.
func (m *Member) PrepareStop(ctx context.Context) { m.supervisor.Current().PrepareStop(ctx) }

// Left reports whether the member has left its cluster, or was removed from it.
func (m *Member) Left() bool { return m.supervisor.Current().Left() }

// Close stops the member. Calls of services and requests that are in flight get a few seconds to
// end. The member stays a part of its cluster, and can be started again with the same data
// directory. Further calls return the same result.
func (m *Member) Close() error { return m.close() }
