package onewriter

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/jepsen/internal/cluster"
	"github.com/ringd/ringd/jepsen/internal/hosts"
)

// partitions is small, so that listings and repairs are cheap.
const partitions = 8

// replicasAtFirst is the number of replicas until a fault raises it.
const replicasAtFirst = 3

// member is a member, and the ways to reach it.
type member struct {
	*cluster.Member
	gateway  bool
	httpAddr string
	conn     *grpc.ClientConn
	http     *http.Client
	// isDown is set if no request is addressed to the member. The Go client and ringctl may still find it.
	isDown bool
}

func (m *member) String() string {
	if m.gateway {
		return m.Name + " (gateway)"
	}
	return m.Name
}

// form starts three or four storage members, and a gateway.
func (r *clusterRun) form(ctx context.Context, network *hosts.Network) error {
	storage := pick(r.rng, 3, 3, 3, 4)
	r.replicas = replicasAtFirst
	r.cluster = cluster.New(cluster.Config{
		Program: r.Ringd, Ringctl: r.Ringctl,
		Data: filepath.Join(r.dir, "data"), Logs: r.dir, Network: network, Since: r.now,
		Members: storage, Replicas: r.replicas, Partitions: partitions,
		Hooks: []cluster.Hook{r.mountDisk, func(_ context.Context, m *cluster.Member) (func() error, error) {
			m.Args = append(m.Args, "--http-api", "open", "--redis", m.RedisAddr(), "--memory", "512MiB")
			r.started++
			if r.isMixed() && (uint64(r.started)+r.Seed)%2 == 0 {
				m.Program = r.OtherRingd
			}
			if r.started == storage+1 {
				m.Args = append(m.Args, "--role", "gateway")
			}
			return nil, nil
		}},
	})
	if err := r.cluster.Start(ctx); err != nil {
		return err
	}
	if _, err := r.cluster.Add(ctx); err != nil {
		return err
	}
	var addrs []string
	for _, m := range r.cluster.Members() {
		added, err := r.connect(m)
		if err != nil {
			return err
		}
		addrs = append(addrs, added.Addr())
	}
	if err := r.awaitServing(ctx); err != nil {
		return err
	}
	// In most runs, an owner that has missed a write stays stale until the episode repairs it.
	r.antiEntropy = pick(r.rng, "1h", "1h", "1h", "1h", "5s")
	if err := r.administer(ctx, "settings", "set", "anti_entropy_every", r.antiEntropy); err != nil {
		return err
	}
	var err error
	r.client, err = client.Dial(ctx, addrs...)
	return err
}

// connect adds a started member to those that get requests.
func (r *clusterRun) connect(started *cluster.Member) (*member, error) {
	m := &member{
		Member: started, gateway: slices.Contains(started.Args, "gateway"), httpAddr: started.HTTPAddr(),
		http: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 256}},
	}
	var err error
	m.conn, err = grpc.NewClient(m.Addr(), grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.WaitForReady(true)),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff: backoff.Config{
				BaseDelay:  100 * time.Millisecond,
				Multiplier: 1,
				MaxDelay:   100 * time.Millisecond,
			},
			MinConnectTimeout: 5 * time.Second,
		}))
	if err == nil {
		r.members = append(r.members, m)
	}
	return m, err
}

func (r *clusterRun) disconnect(m *member) error {
	r.members = filter(r.members, func(other *member) bool { return other != m })
	m.http.CloseIdleConnections()
	return m.conn.Close()
}

func (r *clusterRun) close() error {
	for _, death := range r.cluster.Died() {
		r.failCluster("a member ended", death)
	}
	var errs []error
	if r.client != nil {
		errs = append(errs, r.client.Close())
	}
	for _, m := range r.members {
		errs = append(errs, r.disconnect(m))
	}
	return errors.Join(append(errs, r.cluster.Close(), os.RemoveAll(r.cluster.Data()))...)
}

func (r *clusterRun) present() []*member {
	return filter(r.members, func(m *member) bool { return !m.isDown })
}

func (r *clusterRun) storage() []*member {
	return filter(r.members, func(m *member) bool { return !m.gateway })
}

func (r *clusterRun) anyMember(rng *rand.Rand) *member { return pick(rng, r.present()...) }

// administer runs a command of ringctl until it succeeds.
func (r *clusterRun) administer(ctx context.Context, args ...string) error {
	return await(ctx, "ringctl "+strings.Join(args, " "), func(ctx context.Context) error {
		_, err := r.ringctl(ctx, r.present()[r.next()%len(r.present())], args...)
		return err
	})
}

// awaitServing waits until the members that are not away are ready, and see each other.
func (r *clusterRun) awaitServing(ctx context.Context) error {
	return await(ctx, "the members to serve", func(ctx context.Context) error {
		for _, m := range r.present() {
			if _, err := m.call(ctx, http.MethodGet, "/readyz", nil, nil); err != nil {
				return fmt.Errorf("%v: %w", m, err)
			}
			status, err := m.Admin().Status(ctx, &ringdv1.StatusRequest{})
			if err != nil {
				return fmt.Errorf("%v: %w", m, err)
			}
			for _, other := range r.present() {
				if !slices.ContainsFunc(status.Members, func(seen *ringdv1.Member) bool {
					return seen.Name == other.Name && seen.Liveness == ringdv1.Member_ALIVE
				}) {
					return fmt.Errorf("%v does not see %v", m, other)
				}
			}
		}
		return nil
	})
}

// repair waits until all owners agree on all keys.
func (r *clusterRun) repair(ctx context.Context) error {
	defer r.recordEvent("all owners agree")
	return await(ctx, "all owners to agree", func(ctx context.Context) error {
		if _, err := r.ringctl(ctx, r.storage()[0], "repair"); err != nil {
			return err
		}
		differ, err := r.cluster.Verify(ctx)
		if len(differ) > 0 {
			return errors.New(strings.Join(differ, "; "))
		}
		return err
	})
}

// change stages a change at one member, commits it at any other, and waits until its moves are done.
func (r *clusterRun) change(ctx context.Context, rng *rand.Rand, words ...string) error {
	stager := pick(rng, filter(r.present(), func(m *member) bool { return !m.gateway })...)
	committer := pick(rng, filter(r.present(), func(m *member) bool { return m.gateway || chance(rng, 30) })...)
	insist := func(at *member, args ...string) (out []byte, err error) {
		err = await(ctx, strings.Join(args, " "), func(ctx context.Context) error {
			out, err = r.ringctl(ctx, at, args...)
			return err
		})
		return out, err
	}
	if _, err := insist(stager, words...); err != nil {
		return err
	}
	r.recordEvent("%s is staged at %v", strings.Join(words, " "), stager)
	commit := []string{"commit", "--yes", "--wait", "--every", "200ms"}
	said, err := insist(committer, commit...)
	if err != nil {
		return err
	}
	r.recordEvent("the commit at %v has ended", committer)
	// The member that staged the change may be the last to hear of the commit.
	soon, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	staged := false
	_ = await(soon, "the commit", func(ctx context.Context) error {
		plan, err := stager.Admin().Plan(ctx, &ringdv1.PlanRequest{})
		if err != nil {
			return err
		}
		if staged = len(plan.Staged) > 0; staged {
			return errors.New("the change is still staged")
		}
		return nil
	})
	if staged {
		r.failCluster("a commit left its change staged",
			fmt.Sprintf("the change is still staged, and the commit said %q", said))
	}
	if _, err := insist(stager, commit...); err != nil {
		return err
	}
	return r.awaitMoves(ctx)
}

func (r *clusterRun) awaitMoves(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, awaitTimeout)
	defer cancel()
	return r.cluster.Settled(ctx)
}
