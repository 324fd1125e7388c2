package stores

import (
	"context"
	"fmt"
	"os"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/ringd/ringd"
	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/daemon"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/service"
)

// These arguments of Serve run a member of ringd with the services below. The second adds the relays,
// whose polls of the timer index would count in other measurements.
const (
	memberWithServices = "ringd"
	memberWithRelays   = "ringd-relays"
)

// EntitiesMax is how many entities of each service a member keeps in memory.
const EntitiesMax = 10_000_000

type counter struct{ Count int64 }

// Answer is what an entity answers to SetEntity and ReadEntity.
type Answer struct {
	Count int64
	Pid   int // of the member that runs the entity
}

var (
	// keepInMemory keeps entities from being unloaded during a run.
	keepInMemory = service.Options{EntitiesMax: EntitiesMax, IdleAfter: 24 * time.Hour}

	strictCounters = service.Strict[counter]("counters", keepInMemory)
	memoryCounters = service.InMemory[counter]("memory-counters", keepInMemory)

	addStrict   = service.Handle(strictCounters, "add", add)
	addInMemory = service.Handle(memoryCounters, "add", add)
	setStrict   = service.Handle(strictCounters, "set", func(
		_ context.Context, e *service.Entity[counter], n int64,
	) (Answer, error) {
		e.State.Count = n
		return Answer{n, os.Getpid()}, nil
	})
	readStrict = service.Handle(strictCounters, "read",
		func(_ context.Context, e *service.Entity[counter], _ struct{}) (Answer, error) {
			return Answer{e.State.Count, os.Getpid()}, nil
		})
)

func add(_ context.Context, e *service.Entity[counter], n int64) (int64, error) {
	e.State.Count += n
	return e.State.Count, nil
}

// serveMember runs a member with the services. Args are the flags of ringd.
func serveMember(ctx context.Context, args []string, further ...ringd.Service) error {
	cmd := daemon.Command(memberWithServices, append(further, strictCounters, memoryCounters)...)
	cmd.SetArgs(args)
	return cmd.ExecuteContext(ctx)
}

// StartRingdWithServices starts three members that are part of this program, with their data in
// dir. It returns when each of them runs entities.
func StartRingdWithServices(ctx context.Context, dir string) (*RingdCluster, error) {
	return startOwnMembers(ctx, dir, memberWithServices)
}

// StartRingdWithRelays is StartRingdWithServices, for StartRelays.
func StartRingdWithRelays(ctx context.Context, dir string) (*RingdCluster, error) {
	return startOwnMembers(ctx, dir, memberWithRelays)
}

func startOwnMembers(ctx context.Context, dir, program string) (*RingdCluster, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	return startMembersOf(ctx, dir, self, program)
}

// StartBaselineWithServices is StartRingdWithServices for the members in another build of this program.
func StartBaselineWithServices(ctx context.Context, dir, bench string) (*RingdCluster, error) {
	return startMembersOf(ctx, dir, bench, memberWithServices)
}

func startMembersOf(ctx context.Context, dir, bench, program string) (*RingdCluster, error) {
	c, err := StartRingd(ctx, dir, RingdConfig{
		Wrap:    []string{bench, "serve"},
		Program: program,
		Members: members,
	})
	if err != nil {
		return nil, err
	}
	if err := c.awaitServices(ctx); err != nil {
		_ = c.Close()
		return nil, fmt.Errorf("ringd (its logs are in %s): %w", dir, err)
	}
	return c, nil
}

func (c *RingdCluster) awaitServices(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startWithin)
	defer cancel()
	answered, tries := make(map[int]bool), 0
	err := Wait(ctx, func(ctx context.Context) error {
		tries++
		a, err := c.ReadEntity(ctx, fmt.Sprint("ready", tries))
		if err != nil {
			return err
		}
		answered[a.Pid] = true
		if len(answered) < members {
			return fmt.Errorf("waiting for services: only %d members run entities", len(answered))
		}
		return nil
	})
	if err != nil {
		return err
	}
	// A new client knows the services at once, and sends each call to the member that runs its entity.
	informed, err := c.dial(ctx)
	if err != nil {
		return err
	}
	_ = c.Client.Close()
	c.Client = informed
	return nil
}

// Counters returns the counter implementations of a cluster of StartRingdWithServices.
func (c *RingdCluster) Counters() []Counters {
	// Each implementation has entities of its own, whose keys begin with prefix.
	of := func(
		name, durability string, method service.Method[int64, int64], prefix string, opts ...client.WriteOption,
	) Counters {
		return Counters{
			Name: name, Durability: durability, Pids: c.Pids(), MayRepeat: len(opts) > 0,
			Call: func(ctx context.Context, key string) error {
				_, err := method.Call(ctx, c.Client, prefix+key, 1, opts...)
				return err
			},
			Count: func(ctx context.Context, key string) (int64, error) {
				return method.Call(ctx, c.Client, prefix+key, 0)
			},
		}
	}
	stored := of(RingdAtLeastOnce,
		"two of three members have synced the new count; the write is conditional, so a second copy of the entity can't overwrite it",
		addStrict, "a", client.Deliver(client.AtLeastOnce))
	// The read-only calls go to entities that have a state.
	reading := stored
	reading.Name = RingdReadOnly
	reading.Durability = "nothing changes; a linearizable read has confirmed the count"
	reading.ReadOnly = true
	reading.Call = func(ctx context.Context, key string) error { _, err := stored.Count(ctx, key); return err }
	return []Counters{
		stored,
		of(RingdExactlyOnce, "as at least once, and the same write has the call's id and answer",
			addStrict, "e"),
		reading,
		of(RingdInMemory, "nothing is stored", addInMemory, "m"),
	}
}

// SetEntity gives a strict entity its count.
func (c *RingdCluster) SetEntity(ctx context.Context, key string, count int64) (Answer, error) {
	return setStrict.Call(ctx, c.Client, key, count)
}

// ReadEntity asks a strict entity for its count.
func (c *RingdCluster) ReadEntity(ctx context.Context, key string) (Answer, error) {
	return readStrict.Call(ctx, c.Client, key, struct{}{})
}

// Memory is what one member holds.
type Memory struct {
	Entities int // strict entities in memory
	Resident int // bytes of the process
	LiveHeap int // bytes of Go's heap after a collection
}

// MemoryOf has a member collect its garbage, and returns what it holds. The resident memory is that
// before the collection.
func MemoryOf(ctx context.Context, m *process.Process) (Memory, error) {
	resident, err := memory.Resident(m.Pid())
	if err != nil {
		return Memory{}, err
	}
	entities, err := process.Metric(ctx, m.At.HTTP,
		fmt.Sprintf("ringd_service_entities{service=%q}", strictCounters.Name()))
	if err != nil {
		return Memory{}, err
	}
	// The second collection frees what the first one has taken out of the sync.Pools.
	for range 2 {
		if err := download(ctx, "http://"+m.At.HTTP+"/debug/pprof/heap?gc=1", os.DevNull); err != nil {
			return Memory{}, err
		}
	}
	heap, err := process.Metric(ctx, m.At.HTTP, "go_memstats_heap_alloc_bytes")
	return Memory{Entities: int(entities), Resident: resident, LiveHeap: int(heap)}, err
}

// CreateBucket returns an empty bucket in which the last write wins. Its type keeps a feed if
// retention is above zero. The separator may be empty. CreateBucket can be called once for a
// cluster.
func (c *RingdCluster) CreateBucket(
	ctx context.Context, retention time.Duration, separator string,
) (*client.Bucket, error) {
	ctx, cancel := context.WithTimeout(ctx, startWithin)
	defer cancel()
	kind := &ringdv1.BucketType{Name: "written", LastWriteWins: new(true), Separator: separator}
	if retention > 0 {
		kind.FeedRetention = durationpb.New(retention)
	}
	_, err := c.Client.Admin().CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: kind})
	if err != nil {
		return nil, err
	}
	b := c.Client.BucketType(kind.Name).Bucket("bench")
	return b, Wait(ctx, func(ctx context.Context) error {
		_, err := c.Client.BucketType(kind.Name).Bucket("ready").Put(ctx, "0", nil, client.W(client.All))
		return err
	})
}
