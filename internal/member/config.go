package member

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/base/bytesize"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/member/kube"
	"github.com/ringd/ringd/internal/member/stoppolicy"
	"github.com/ringd/ringd/internal/monitor"
	"github.com/ringd/ringd/internal/monitor/tracing"
	"github.com/ringd/ringd/internal/peer/wire"
	"github.com/ringd/ringd/ring"
)

// Config describes a member. Addresses are host:port.
type Config struct {
	// DataDir is the directory for all of the member's data. Start creates it if necessary.
	DataDir string
	// Name is the member's name. If it is empty, the member keeps the name stored in its data
	// directory. With a new directory, it takes the name of the host.
	Name string
	// Listen is the address at which the member serves gRPC, and Advertise the one at which other members
	// reach it.
	Listen, Advertise string
	// Gossip is the address for gossip. By default, its port is one above that of Listen.
	Gossip string
	// GossipKey is the base64-encoded key that encrypts gossip. It is used only until the cluster state
	// has a key of its own. It may be empty.
	GossipKey string
	// HTTP is the address for the HTTP API, the web page, health checks and metrics. By default,
	// its port is two above that of Listen.
	HTTP string
	// HTTPAPI is "on" (also if empty), "open" or "off". The first two differ only while
	// authentication (accounts) is disabled: "on" then serves stored data only to callers on this
	// host, and "open" serves it to anyone.
	HTTPAPI string
	// HTTPHosts are the names, besides localhost, by which callers may address the HTTP port while accounts are off.
	HTTPHosts []string
	// Redis is the address for Redis clients. If it is empty, the member serves none.
	Redis string
	// RedisSentinel is the address at which the member emulates Redis Sentinel, so that Redis clients
	// can discover a server. It may be empty.
	RedisSentinel string
	// RedisLossyChannels lists channel patterns in PSUBSCRIBE syntax. A client that subscribes only to
	// matching channels stays connected when another member fails, though it may miss messages.
	RedisLossyChannels []string
	// TLS names the member's certificate, its key and the trusted CAs. If it is zero, the member has no TLS.
	TLS certs.Files
	// TLSTransition allows connections without TLS too, while a running cluster switches to TLS.
	TLSTransition bool
	// Zone is the member's failure domain, and Weight its relative share of the replica slots.
	Zone   string
	Weight int
	// Role says whether the member stores data or is a gateway.
	Role state.Role
	// Bootstrap allows the member to create a new cluster, with the given Partitions and Replicas.
	Bootstrap            bool
	Partitions, Replicas int
	// PartitionsGiven and ReplicasGiven are true if the value was set explicitly, even to the default.
	// The member warns if an explicit value differs from its cluster's.
	PartitionsGiven, ReplicasGiven bool
	// HashSeed is the seed of the hash that assigns the keys of a new cluster to partitions. Sites
	// that share the default bucket type need the same one. If it is 0, a random seed is generated.
	HashSeed uint64
	// BootstrapExpect is how many storage members form a new cluster together. These members also
	// assign the cluster's partitions. The field is an alternative to Bootstrap; 0 turns it off.
	BootstrapExpect int
	// Join lists the gRPC addresses of members of the cluster to join.
	Join []string
	// BootstrapWait is how long the member waits for answers from the addresses in Join before it creates
	// a new cluster. Without Join, it also limits the wait for calls of a former cluster.
	BootstrapWait time.Duration
	// Memory is how many bytes the member may use. Validate replaces 0 by a share of the machine's memory.
	Memory int64
	// BlockingSyncs makes the store sync its write-ahead log with fdatasync, even where
	// asynchronous syncs are possible.
	BlockingSyncs bool
	// ClientsMax limits the number of client connections. It applies separately to gRPC, the HTTP API
	// and Redis. It is lowered if the process's open file limit is too small.
	ClientsMax int
	// ClientsPerAddress limits the client connections from any one IP address other than the member's
	// own. If it is 0, one address may use half of the allowed connections.
	ClientsPerAddress int
	// AdminPasswordFile names a file with the password of the user "admin". If it is set, a cluster
	// that this member creates has that user, and accounts are on.
	AdminPasswordFile string
	// BackupTo is the location of scheduled backups: s3://BUCKET/PREFIX or a directory. If it is empty,
	// this member makes no backups. BackupKeyFile holds the keys that encrypt the backups.
	BackupTo, BackupKeyFile string
	// BackupCredentialsFile has credentials for S3, in the format of ~/.aws/credentials. Without
	// it, they come from the environment, or else from the cloud's metadata service if
	// BackupMetadataCredentials allows that.
	BackupCredentialsFile     string
	BackupMetadataCredentials bool
	// BackupSkipBucketTypes names bucket types that the member leaves out of its backups, such as caches.
	BackupSkipBucketTypes []string
	// AuditLog is the path of the audit log, or "-" for the standard output. By default, the log is in DataDir.
	AuditLog string
	// Insecure allows the member to listen on addresses that other hosts can reach, even without TLS or accounts.
	Insecure bool
	// Logger receives the member's log messages.
	Logger *slog.Logger
	// Registry, if not nil, is where the member registers its metrics while it runs, apart from the Go
	// runtime and process metrics. The member also serves the metrics itself.
	Registry prometheus.Registerer
	// DialMember, if not nil, makes the connections to the gRPC addresses of other members. Gossip
	// does not use it. All requests of this member go through these connections, which costs a
	// little more CPU time.
	DialMember func(ctx context.Context, addr string) (net.Conn, error)
	// WireMax is the highest version of the protocol between members that this member speaks.
	// Features of later versions are disabled.
	WireMax int
	// AutoCommit makes a new member stage, plan and commit its own join, if the cluster setting
	// "elastic" allows it.
	AutoCommit bool
	// Drain makes the ringd binary decommission the member before it stops. Programs that embed a
	// member call Member.Drain instead. If Drain is set, Member.Drain gives up after DrainWithin
	// without progress.
	Drain       bool
	DrainWithin time.Duration
	// Kubernetes is true if the member runs in a pod of a StatefulSet. Name (or the hostname, if Name
	// is empty) must be the pod's name. The member then joins, leaves and stops as the StatefulSet
	// requires.
	Kubernetes bool
	// KubernetesAPI is the host:port of the API server, and KubernetesAccountDir has the files of
	// the service account. By default, both are those that Kubernetes gives to every pod.
	KubernetesAPI, KubernetesAccountDir string
	// ZoneOfNode is the name of the pod's node. If it is set, the member takes Zone from that node's label.
	ZoneOfNode string
	// pod describes the Kubernetes pod in which the member runs, or is nil if the field Kubernetes is
	// false. Validate sets it.
	pod *kube.Pod
	// supervisor is set if a Supervisor starts the member.
	supervisor *Supervisor
	// stopTimes differ from the default only in tests.
	stopTimes stoppolicy.StopDelays
	// giveUpAfter and podsEvery shorten the waits of a pod in tests.
	giveUpAfter, podsEvery time.Duration
	// removeGatewayAfter shortens the wait for a gateway that is down in tests.
	removeGatewayAfter time.Duration
	// formerClusterWait replaces the constant of that name in tests, even at a loopback address.
	formerClusterWait time.Duration
	// goAwayWithin replaces ports.GoAwayWithin in tests.
	goAwayWithin time.Duration
	// StartWithin is how long a starting member waits for the cluster state to record its start,
	// which proves that its data directory is not an outdated copy. After that time it serves without
	// this proof, so its vnodes generate new actor IDs.
	StartWithin time.Duration
	// SweepEvery is the average pause between two searches for expired keys, which are then deleted.
	SweepEvery time.Duration
	// Alarms and Traces configure monitoring and tracing.
	Alarms monitor.Config
	Traces tracing.Config
}

// DefaultConfig returns the default configuration. The caller must set DataDir.
func DefaultConfig() Config {
	return Config{
		Listen:     "127.0.0.1:7600",
		HTTPAPI:    httpAPIOn,
		Weight:     1,
		Partitions: 256,
		Replicas:   3,
		ClientsMax: clientsMax,
		Role:       state.RoleStorage,
		Logger:     slog.Default(),
		WireMax:    wire.VersionMax,
		// Members that are started together find each other within this time, even through DNS.
		// Only the first start of a cluster may take that long.
		BootstrapWait: 10 * time.Second,
		// This is long enough for a member that is receiving the drained data to restart.
		DrainWithin: 10 * time.Minute,
		// This allows for a few raft elections. Members that start together must first elect a leader.
		StartWithin: 5 * time.Second,
		// Reads never return expired values, so this only decides how long they take up space.
		SweepEvery: time.Minute,
		// These channels carry the commands and events of Celery and RQ workers. A disconnection harms
		// these workers more than a lost message.
		RedisLossyChannels: []string{"*.celery.pidbox", "*.celeryev/*", "rq:pubsub:*"},
		Alarms:             monitor.DefaultConfig(),
		Traces:             tracing.DefaultConfig(),
		stopTimes:          stoppolicy.DefaultStopDelays(),
	}
}

// clientsMax is the default of Config.ClientsMax. That many connections, each with one stream, use
// 400 MB.
const clientsMax = 10_000

// The values of Config.HTTPAPI.
const (
	httpAPIOn   = "on"
	httpAPIOpen = "open"
	httpAPIOff  = "off"
)

// NameBytesMax is how many bytes a member's name or zone may have. Both travel with every gossip message.
const NameBytesMax = 64

// Validate returns an error if a setting is wrong. The error names the setting, and says what to
// do. Validate also sets Memory, Gossip and HTTP if they are empty.
func (c *Config) Validate() error {
	switch {
	case c.DataDir == "":
		return errors.New("--data-dir is missing: name a directory for this member's data")
	case c.Logger == nil:
		return errors.New("the configuration has no Logger: begin with DefaultConfig")
	case len(c.Name) > NameBytesMax:
		return fmt.Errorf("--name has %d bytes: use 1 to %d", len(c.Name), NameBytesMax)
	case len(c.Zone) > NameBytesMax:
		return fmt.Errorf("--zone has %d bytes: use at most %d", len(c.Zone), NameBytesMax)
	case c.ZoneOfNode != "" && (!c.Kubernetes || c.Zone != ""):
		return errors.New("--zone-of-node needs --kubernetes, and can't be combined with --zone")
	case c.TLSTransition && c.TLS.IsZero():
		return errors.New("--tls-transition without certificates: name them with --tls-dir")
	case c.AdminPasswordFile != "" && !c.RequiresTLS():
		return errors.New("--admin-password-file switches user accounts on, and accounts need TLS: use --tls-dir, without --tls-transition")
	case c.RedisSentinel != "" && c.Redis == "":
		return errors.New("--redis-sentinel without --redis: Sentinel directs clients to the --redis address, so set both")
	case c.Weight < 1:
		return fmt.Errorf("--weight is %d: use 1 or more", c.Weight)
	case c.ClientsMax < 1:
		return fmt.Errorf("--clients-max is %d: use 1 or more", c.ClientsMax)
	case c.ClientsPerAddress < 0:
		return fmt.Errorf("--clients-per-address is %d: use 1 or more, or 0 for half of --clients-max",
			c.ClientsPerAddress)
	case c.WireMax < wire.VersionMin || c.WireMax > wire.VersionMax:
		return fmt.Errorf("--wire-max is %d: this ringd speaks versions %d to %d of the protocol between members",
			c.WireMax, wire.VersionMin, wire.VersionMax)
	case c.Role != state.RoleStorage && c.Role != state.RoleGateway:
		return fmt.Errorf("--role is %q: use %s or %s", c.Role, state.RoleStorage, state.RoleGateway)
	case c.Role == state.RoleGateway && c.Bootstrap:
		return errors.New("--role gateway with --bootstrap: a cluster begins with a member that stores data; start that member first, and the gateway with --join")
	case c.Role == state.RoleGateway && c.AutoCommit:
		return errors.New("--role gateway with --auto-commit: a gateway owns no slots (it stores no data), so its join needs no commit; leave out --auto-commit")
	case c.BootstrapWait < 0:
		return fmt.Errorf("--bootstrap-wait is %v: use 0 or more", c.BootstrapWait)
	case c.Drain && c.DrainWithin <= 0:
		return fmt.Errorf("--drain-timeout is %v: it has to be above 0", c.DrainWithin)
	case c.SweepEvery <= 0:
		return fmt.Errorf("SweepEvery is %v: it has to be above 0", c.SweepEvery)
	}
	if err := (ring.Config{Partitions: c.Partitions, Replicas: c.Replicas}).Validate(); err != nil {
		return fmt.Errorf("--%w", err)
	}
	if err := cmp.Or(c.checkExpect(), c.checkHTTPAPI(), c.checkBackups(), c.Alarms.Validate(), c.Traces.Validate(), c.openPod()); err != nil {
		return err
	}
	if machine := memory.OfMachine(); c.Memory == 0 {
		c.Memory = machine.Default()
	} else if err := machine.Check(c.Memory); err != nil {
		return fmt.Errorf("--memory is %s: %w", bytesize.Format(c.Memory), err)
	}
	if _, err := c.gossipKey(); err != nil {
		return err
	}
	var err error
	c.Gossip, err = defaultAddress(c.Listen, c.Gossip, 1)
	if err != nil {
		return fmt.Errorf("--listen %s: %w", c.Listen, err)
	}
	c.HTTP, err = defaultAddress(c.Listen, c.HTTP, 2)
	if err != nil {
		return fmt.Errorf("--listen %s: %w", c.Listen, err)
	}
	for _, a := range c.listened() {
		host, _, err := net.SplitHostPort(a.addr)
		if err != nil {
			return fmt.Errorf("--%s %q: use host:port", a.flag, a.addr)
		}
		if !loopback(host) && !c.Insecure && !c.RequiresTLS() {
			return fmt.Errorf("--%s %s can be reached by others, which needs TLS (--tls-dir, without --tls-transition) and accounts: set them up, use a loopback address, or allow it with --insecure", a.flag, a.addr)
		}
	}
	if c.Advertise != "" {
		if err := checkRemote(c.Advertise); err != nil {
			return fmt.Errorf("--advertise %q: %w", c.Advertise, err)
		}
	}
	for _, addr := range c.Join {
		if err := checkRemote(addr); err != nil {
			return fmt.Errorf("--join %q: %w", addr, err)
		}
	}
	return nil
}

// flagAddress is an address, and the flag that sets it.
type flagAddress struct{ flag, addr string }

// listened returns the addresses on which the member listens.
func (c *Config) listened() []flagAddress {
	all := []flagAddress{{"listen", c.Listen}, {"gossip", c.Gossip}, {"http", c.HTTP}}
	for _, optional := range []flagAddress{{"redis", c.Redis}, {"redis-sentinel", c.RedisSentinel}} {
		if optional.addr != "" {
			all = append(all, optional)
		}
	}
	return all
}

// mayCreateCluster reports whether the member may create a cluster if its data directory is empty.
func (c *Config) mayCreateCluster() bool {
	return c.Bootstrap || (c.BootstrapExpect > 0 && c.Role != state.RoleGateway)
}

// checkExpect returns an error if BootstrapExpect does not fit the other settings.
func (c *Config) checkExpect() error {
	switch n := c.BootstrapExpect; {
	case n == 0:
		return nil
	case n < 0:
		return fmt.Errorf("--bootstrap-expect is %d: use the number of members that form the cluster", n)
	case c.Bootstrap:
		return errors.New("--bootstrap with --bootstrap-expect: --bootstrap may create a cluster alone, but --bootstrap-expect waits for other members; leave out --bootstrap")
	case n < c.Replicas:
		return fmt.Errorf("--bootstrap-expect is %d, and each partition needs %d members: expect more members, or lower --replicas", n, c.Replicas)
	case n > 1 && len(c.Join) == 0:
		return fmt.Errorf("--bootstrap-expect %d without --join: name the members' addresses, or a DNS name that stands for all of them", n)
	}
	return nil
}

func (c *Config) checkHTTPAPI() error {
	if !slices.Contains([]string{"", httpAPIOn, httpAPIOpen, httpAPIOff}, c.HTTPAPI) {
		return fmt.Errorf("--http-api is %q: use on, open or off", c.HTTPAPI)
	}
	for _, host := range c.HTTPHosts {
		if _, err := netip.ParseAddr(host); err != nil && (host == "" || strings.ContainsAny(host, ":/* ")) {
			return fmt.Errorf("--http-hosts has %q: give whole names of hosts, without a scheme or a port", host)
		}
	}
	return nil
}

// checkRemote returns an error if addr is not an address that another host could dial.
func checkRemote(addr string) error {
	host, portText, err := net.SplitHostPort(addr)
	if err != nil {
		return errors.New("use host:port, such as 10.0.0.1:7600 or [fd00::1]:7600")
	}
	if port, err := strconv.ParseUint(portText, 10, 16); err != nil || port == 0 {
		return fmt.Errorf("port %q is not a number from 1 to 65535", portText)
	}
	if unspecified(host) {
		return errors.New("other members can't dial a wildcard address: name one host")
	}
	return nil
}

// defaultAddress returns addr unless it is empty. Otherwise it returns listen with offset added to
// the port. Port 0, which stands for any free port, stays 0.
func defaultAddress(listen, addr string, offset int) (string, error) {
	if addr != "" {
		return addr, nil
	}
	host, portText, err := net.SplitHostPort(listen)
	if err != nil {
		return "", errors.New("use host:port")
	}
	port, err := strconv.Atoi(portText)
	if err != nil || port < 0 || port > 65535-offset {
		return "", fmt.Errorf("port %q is not a number from 0 to %d", portText, 65535-offset)
	}
	if port > 0 {
		port += offset
	}
	return net.JoinHostPort(host, strconv.Itoa(port)), nil
}

func loopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || (ip != nil && ip.IsLoopback())
}

// gossipKey returns the decoded GossipKey, or nil if there is none.
func (c *Config) gossipKey() ([]byte, error) {
	if c.GossipKey == "" {
		return nil, nil
	}
	key, err := base64.StdEncoding.DecodeString(c.GossipKey)
	if err != nil {
		return nil, fmt.Errorf("--gossip-key is not base64: %w", err)
	}
	if n := len(key); n != 16 && n != 24 && n != 32 {
		return nil, fmt.Errorf("--gossip-key has %d bytes: use 16, 24 or 32 bytes in base64", n)
	}
	return key, nil
}
