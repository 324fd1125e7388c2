package cluster

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

// Transport carries calls and raft connections between members.
type Transport interface {
	// Lookup returns the addresses that a host:port stands for at this moment. A host name may have several.
	Lookup(ctx context.Context, addr string) ([]string, error)
	// Call sends a call to the member whose gRPC listener is at addr, and returns the answer of its
	// Node.HandleCall.
	Call(ctx context.Context, addr, kind string, body []byte) ([]byte, error)
	// DialRaft opens a connection to the member id at addr. The parameter log is the name of the
	// caller's raft log. DialRaft fails if a different member now has that address. If the member uses
	// a different log, the error wraps ErrOtherLog.
	DialRaft(ctx context.Context, id ring.MemberID, addr, log string) (net.Conn, error)
	// RaftConns returns a listener for the connections that other members open with DialRaft for the
	// named raft log. From then on, connections for other logs are refused.
	RaftConns(log string) net.Listener
	// LastStart returns the highest start count seen in messages from the given member, or 0 if there
	// were no messages.
	LastStart(id ring.MemberID) uint64
}

// Config describes a Node.
type Config struct {
	// Dir is the data directory. If it is from datadir.Read, the Node supports only Check and State.
	Dir  *datadir.Dir
	Name string
	// GRPC and HTTP are the addresses at which others reach this member. Gossip is the address on which
	// gossip listens. GossipAdvertise is the host that gossip advertises; it defaults to the host in
	// the field Gossip.
	GRPC, HTTP, Gossip, GossipAdvertise string
	// Sentinel is the address at which this member serves the Redis Sentinel protocol. It may be empty.
	Sentinel string
	// CheckCaller, if set, is called with the context passed to HandleCall. It returns an error unless
	// the caller is authenticated as the named member, or as any member if name is empty.
	CheckCaller func(ctx context.Context, name string) error
	// CallerCertificate, if set, returns the certificate of the same caller.
	CallerCertificate func(ctx context.Context) state.Certificate
	// CertificateTime returns a time by which all certificates so far were issued. If it is nil, as
	// without TLS, removals revoke no certificates.
	CertificateTime func() time.Time
	// GossipKey encrypts gossip until the cluster state has a key. It may be empty.
	GossipKey []byte
	// GossipConn is called with each connection that gossip accepts, and may close it at any time.
	// With nil, nothing limits the connections.
	GossipConn func(net.Conn)
	Zone       string
	Weight     int
	// Role says whether the member stores data or is a gateway.
	Role state.Role
	// WireVersion is the highest version of the protocol between members that this member speaks.
	// Capabilities lists the features that it supports.
	WireVersion  uint32
	Capabilities state.Capabilities
	// Release is the version of the member's program. It is gossiped to the other members.
	Release string
	// AnswerQuery answers the query of another member's Node.Query. It may be nil.
	AnswerQuery func(query []byte) ([]byte, error)
	// RebuildSources returns the members that are up, and have all their data of the partitions that
	// they share with a lost member. With nil, all members that are up count.
	RebuildSources func(ctx context.Context, lost ring.MemberID) map[ring.MemberID]bool
	// Seen returns the last Node.Position that another member has told this process. It may be nil.
	Seen func(ring.MemberID) (store uint64, log string)
	// Bootstrap makes the member create a cluster, if its data directory belongs to none and none is
	// found at the Join addresses. The fields Partitions and Replicas configure that cluster.
	Bootstrap            bool
	Partitions, Replicas int
	// HashSeed is the seed for hashing keys, used if this member creates the cluster. If it is 0, a
	// random seed is generated.
	HashSeed uint64
	// Expect is how many storage members must find each other before one of them creates a cluster. If it
	// is above 0, it takes the place of Bootstrap, and the member waits for its cluster without a
	// time limit.
	Expect int
	// NeverFounds prevents the member from creating a cluster, regardless of the fields Bootstrap and
	// Expect.
	NeverFounds bool
	// Hosts, if set, returns the names of all expected storage members. This member creates a cluster
	// only after each of them has answered that it belongs to no cluster.
	Hosts func(context.Context) ([]string, error)
	// Succeeds lets this member replace a lost member of the same name. It asserts that no other
	// process runs under this name: if the data directory is empty and the cluster already has such a
	// member, that member must have lost its data. The new member then waits until it can take over.
	Succeeds bool
	// GiveUpAfter is how long a member must be down before Node.GiveUp, or a new member of the same
	// name, may remove it. 0 means 30 seconds.
	GiveUpAfter time.Duration
	// RemoveGatewayAfter is how long a gateway must be down before the leader removes it. 0 means five
	// minutes. All members need the same value.
	RemoveGatewayAfter time.Duration
	// reopenTypeAfter, if not 0, replaces the constant of that name in tests.
	reopenTypeAfter time.Duration
	// Accounts are the initial accounts if this member creates a cluster. They may be nil.
	Accounts *account.Set
	// BootstrapWait is how long a member waits for addresses of Join that don't answer, before it creates
	// a cluster without them.
	BootstrapWait time.Duration
	// Join lists gRPC addresses of members. A new member joins their cluster. A returning member
	// uses them to find its own cluster again. A host name may stand for several members.
	Join   []string
	Logger *slog.Logger

	// The fields below are for tests. Zero values select the defaults.
	heartbeat     time.Duration
	commitTimeout time.Duration
	hangsAfter    time.Duration
	snapshotAfter uint64
	tuneGossip    func(*memberlist.Config)
	wrapLogs      func(raft.LogStore) raft.LogStore
}

const (
	// callTimeout limits one call to another member.
	callTimeout = 2 * time.Second
	// retryEvery is the pause between attempts.
	retryEvery = 200 * time.Millisecond
)

// Node runs raft and gossip for one member, and holds the member's copy of the cluster state.
type Node struct {
	*nodeBase

	// The components of the node. Each has its own state, and depends only on nodeBase and the
	// components listed before it.
	peers        *peerDirectory
	consensus    *consensus
	bootstrapper *bootstrapper
	starts       *startRecorder
	follower     *gatewayFollower
	departure    *removalWatcher
	keys         *keyRotation
	lag          *logLagMonitor
	comparer     *stateComparer
	recovery     *quorumRecovery
	absent       *downtimeTracker
	polls        *gatewayPolls

	conflict atomic.Pointer[addressConflict] // nil until a member is refused because of its address

	closing sync.Once
	closed  error // the result of the first Close
}

// New returns a Node with the cluster state saved in its data directory. The Node answers calls
// immediately, but runs raft and gossip only after Start.
func New(config Config, transport Transport) (*Node, error) {
	b := newNodeBase(withRejoinAddress(config), transport)
	if err := b.member().Validate(); err != nil {
		return nil, err
	}
	if err := b.loadState(); err != nil {
		return nil, err
	}
	n := &Node{nodeBase: b, peers: &peerDirectory{nodeBase: b}, absent: new(downtimeTracker), polls: new(gatewayPolls)}
	n.consensus = newConsensus(b, n.peers, n.WaitStarted)
	n.consensus.stuck = n.Behind
	n.peers.roles = n.consensus.roles
	n.bootstrapper = &bootstrapper{nodeBase: b, peers: n.peers, consensus: n.consensus}
	n.starts = newStartRecorder(b, n.peers, n.consensus)
	n.follower = &gatewayFollower{nodeBase: b, peers: n.peers, consensus: n.consensus}
	n.departure = &removalWatcher{b, n.consensus}
	n.keys = &keyRotation{b, n.peers, n.consensus}
	n.lag = &logLagMonitor{nodeBase: b, peers: n.peers, consensus: n.consensus}
	n.comparer = &stateComparer{b, n.peers, n.consensus}
	n.recovery = &quorumRecovery{nodeBase: b, peers: n.peers, consensus: n.consensus}
	return n, nil
}

// Start joins a cluster, creates a cluster, or rejoins the member's own cluster. It returns an
// error if the member is refused. It does not wait for the log to have a leader.
func (n *Node) Start(ctx context.Context) error {
	var err error
	switch {
	case n.config.Dir.ClusterID() != "":
		err = n.starts.returnToCluster(ctx)
	case n.mayCreateCluster() || len(n.config.Join) > 0:
		err = n.bootstrapper.enterCluster(ctx)
	default:
		err = errNoCluster
	}
	if err != nil {
		return err
	}
	if err := n.checkReleasesOfOthers(ctx); err != nil {
		return err
	}
	if err := n.checkFits(); err != nil {
		return err
	}
	if err := n.peers.open(n.Starts()); err != nil {
		return err
	}
	n.logKeySource()
	if n.isGateway() {
		n.follower.start()
	} else {
		if err := n.consensus.start(); err != nil {
			return err
		}
		n.departure.start()
		n.keys.start()
		n.comparer.start()
		n.running.Go(n.removeDeadGateways)
		n.running.Go(n.reopenClosedTypes)
		n.running.Go(n.withdrawConfirmations)
	}
	n.peers.start()
	n.lag.start()
	n.starts.start()
	return nil
}

// Close stops the node and waits for its goroutines. Further calls return the same result.
func (n *Node) Close() error {
	n.closing.Do(func() {
		n.cancel()
		n.peers.stop()
		n.closed = n.consensus.stop()
		n.running.Wait()
	})
	return n.closed
}
