package stores

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strconv"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/cluster"
	"github.com/asynkron/protoactor-go/cluster/identitylookup/disthash"
	"github.com/asynkron/protoactor-go/remote"
	"github.com/redis/go-redis/v9"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// The kinds of grains. A grain is proto.actor's virtual actor.
const (
	inMemoryGrain   = "memory"
	singleGrain     = "single"     // stores its count in the single Redis
	replicatedGrain = "replicated" // stores its count in the replicated Redis
)

var grainKinds = []string{inMemoryGrain, singleGrain, replicatedGrain}

// ActorCluster is a cluster of proto.actor with three members, and the Redis servers in which its
// grains keep their state.
type ActorCluster struct {
	serverProcesses
	single, replicated *redisCluster
	client             *cluster.Cluster
}

// StartActors starts the members and the Redis servers, with their data in dir.
func StartActors(ctx context.Context, dir string) (*ActorCluster, error) {
	c := &ActorCluster{}
	if err := c.startAll(ctx, dir); err != nil {
		_ = c.Close()
		return nil, fmt.Errorf("proto.actor: %w", err)
	}
	return c, nil
}

func (c *ActorCluster) startAll(ctx context.Context, dir string) (err error) {
	c.single, err = startRedisServers(ctx, dir, "single", 1, "everysec")
	if err != nil {
		return err
	}
	c.replicated, err = startRedisServers(ctx, dir, "replicated", members, "always")
	if err != nil {
		return err
	}
	ports, err := freePorts(members)
	if err != nil {
		return err
	}
	for i := range members {
		err := c.serve(dir, "actors", i, append(ports[:members:members], c.single.port, c.replicated.port))
		if err != nil {
			return err
		}
	}
	// The client starts last, because it gives up on a member that does not listen yet.
	for _, port := range ports {
		if err := c.ready(ctx, func(ctx context.Context) error { return listens(ctx, port) }); err != nil {
			return err
		}
	}
	// The client's errors are reported as failed calls. Its log would only add that the members have ended.
	c.client = newActorNode(0, ports, slog.DiscardHandler)
	c.client.StartClient()
	// These keys are enough to reach every member.
	for i := range 64 {
		err := c.ready(ctx, func(context.Context) error {
			_, err := c.add(inMemoryGrain, fmt.Sprint("ready", i), 0)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Counters returns the ways to count with proto.actor.
func (c *ActorCluster) Counters() []Counters {
	of := func(kind, name, durability string, store *redisCluster) Counters {
		counters := Counters{
			Name: name, Durability: durability, Pids: c.serverProcesses.Pids(), MayRepeat: true,
			Call:  func(_ context.Context, key string) error { _, err := c.add(kind, key, 1); return err },
			Count: func(_ context.Context, key string) (int64, error) { return c.add(kind, key, 0) },
		}
		if store != nil {
			counters.Pids = append(counters.Pids, store.Pids()...)
			counters.Count = func(ctx context.Context, key string) (int64, error) {
				return storedCount(ctx, store.client, key)
			}
		}
		return counters
	}
	return []Counters{
		of(singleGrain, ActorsWithSingleRedis,
			"one Redis has the new count in memory, and syncs within a second (appendfsync everysec); the SET has no condition", c.single),
		of(replicatedGrain, ActorsWithReplicatedRedis,
			"the primary has synced the new count (appendfsync always), and one of two replicas has received it (WAIT 1); the SET has no condition", c.replicated),
		of(inMemoryGrain, ActorsInMemory, "nothing is stored", nil),
	}
}

// add has a grain add n to its count, and returns the new count.
func (c *ActorCluster) add(kind, key string, n int64) (int64, error) {
	answer, err := c.client.Request(key, kind, wrapperspb.Int64(n))
	switch answer := answer.(type) {
	case *wrapperspb.Int64Value:
		return answer.Value, nil
	case *wrapperspb.StringValue:
		return 0, errors.New(answer.Value)
	}
	return 0, cmp.Or(err, errors.New("calling grain: the response is not a count"))
}

// Close ends all servers.
func (c *ActorCluster) Close() (err error) {
	if c.client != nil {
		c.client.Remote.Shutdown(false)
	}
	c.kill()
	for _, store := range []*redisCluster{c.single, c.replicated} {
		if store != nil {
			err = errors.Join(err, store.Close())
		}
	}
	return err
}

// serveActors runs one member. The ports are those of the members, then of the single Redis, then
// of the replicated one.
func serveActors(ctx context.Context, p serverConfig) error {
	kind := func(name string, store *redis.Client, replicas int) *cluster.Kind {
		return cluster.NewKind(name, actor.PropsFromProducer(func() actor.Actor {
			return &grain{ctx: ctx, store: store, replicas: replicas}
		}))
	}
	newActorNode(p.ports[p.self], p.ports[:members],
		slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}),
		kind(inMemoryGrain, nil, 0),
		kind(singleGrain, redisClient(p.ports[members]), 0),
		kind(replicatedGrain, redisClient(p.ports[members+1]), 1),
	).StartMember()
	<-ctx.Done()
	return nil
}

// newActorNode returns a member or a client that will listen on port, with the framework's defaults.
func newActorNode(port int, memberPorts []int, log slog.Handler, kinds ...*cluster.Kind) *cluster.Cluster {
	system := actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger {
		return slog.New(log)
	}))
	// A member's id is its port, so that the others know it without asking.
	if port != 0 {
		system.ID = strconv.Itoa(port)
	}
	return cluster.New(system, cluster.Configure("bench", staticMembers(memberPorts),
		disthash.New(), remote.Configure("127.0.0.1", port), cluster.WithKinds(kinds...)))
}

// staticMembers is a cluster.ClusterProvider whose members are at fixed ports of 127.0.0.1. The
// framework's own provider for a fixed list listens on all interfaces.
type staticMembers []int

func (ports staticMembers) StartMember(c *cluster.Cluster) error { return ports.StartClient(c) }

func (ports staticMembers) StartClient(c *cluster.Cluster) error {
	var all cluster.Members
	for _, port := range ports {
		all = append(all, &cluster.Member{
			Id:    strconv.Itoa(port),
			Host:  "127.0.0.1",
			Port:  int32(port),
			Kinds: grainKinds,
		})
	}
	c.MemberList.UpdateClusterTopology(all)
	return nil
}

func (staticMembers) Shutdown(bool) error { return nil }

// grain is a counter. It loads its count with its first call, and stores each change before it answers.
type grain struct {
	ctx      context.Context // of the member
	store    *redis.Client   // nil if nothing is stored
	replicas int             // how many replicas have to receive a change

	key    string
	count  int64
	loaded bool
}

// Receive implements actor.Actor. The answer is the count, or the text of an error.
func (g *grain) Receive(c actor.Context) {
	switch m := c.Message().(type) {
	case *cluster.ClusterInit:
		g.key = m.Identity.Identity
	case *wrapperspb.Int64Value:
		if err := g.add(m.Value); err != nil {
			g.loaded = false
			c.Respond(wrapperspb.String(err.Error()))
			return
		}
		c.Respond(wrapperspb.Int64(g.count))
	}
}

func (g *grain) add(n int64) (err error) {
	if g.store == nil {
		g.count += n
		return nil
	}
	if !g.loaded {
		g.count, err = storedCount(g.ctx, g.store, g.key)
		if err != nil {
			return err
		}
		g.loaded = true
	}
	g.count += n
	if g.replicas == 0 {
		return g.store.Set(g.ctx, g.key, g.count, 0).Err()
	}
	return setAndWait(g.ctx, g.store, g.key, g.count)
}

func storedCount(ctx context.Context, store *redis.Client, key string) (int64, error) {
	count, err := store.Get(ctx, key).Int64()
	if errors.Is(err, redis.Nil) {
		return 0, nil
	}
	return count, err
}
