package sites

import (
	"context"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/jepsen/internal/cluster"
	"github.com/ringd/ringd/jepsen/internal/hosts"
)

// The sites share one bucket type, and use one bucket of it.
const sharedType, bucketName = "shared", "b"

// siteConfig is the configuration with which a site is created.
type siteConfig struct {
	name                          string
	members, replicas, partitions int
}

// site is one cluster. A wiped site is followed by another one with the same configuration.
type site struct {
	siteConfig
	*cluster.Cluster
	hosts   []*hosts.Host
	client  *client.Client
	isWiped atomic.Bool
}

// createSites starts a site for each configuration.
func (w *linkedSites) createSites(ctx context.Context, shapes ...siteConfig) ([]*site, error) {
	ctx, cancel := context.WithTimeout(ctx, waitWithin)
	defer cancel()
	var founded []*site
	for _, shape := range shapes {
		s, dir := &site{siteConfig: shape}, fmt.Sprintf("%d-%s", len(w.sites), shape.name)
		s.Cluster = cluster.New(cluster.Config{
			Program:    w.Ringd,
			Data:       filepath.Join(w.Dir, "data", dir),
			Logs:       filepath.Join(w.Dir, "logs", dir),
			Network:    w.network,
			Members:    s.members,
			Replicas:   s.replicas,
			Partitions: s.partitions,
			Since:      w.since,
			Hooks: []cluster.Hook{func(_ context.Context, m *cluster.Member) (func() error, error) {
				m.Args = append(m.Args, "--memory", "1GiB") // all members share one machine
				if cores, ok := w.cores[s.name]; ok {
					m.Wrap = append(m.Wrap, "taskset", "--cpu-list", cores)
				}
				return nil, w.place(s, m.Host)
			}},
		})
		w.sites, founded = append(w.sites, s), append(founded, s)
		if err := inOrder(ctx, s.Start, s.connect); err != nil {
			return nil, fmt.Errorf("site %s: %w", s.name, err)
		}
		w.say("%s is founded: members %d, n %d, partitions %d", s.name, s.members, s.replicas, s.partitions)
	}
	return founded, nil
}

func (s *site) connect(ctx context.Context) (err error) {
	config := client.DefaultConfig()
	config.Timeout = time.Minute
	s.client, err = client.DialConfig(ctx, config, s.addresses()...)
	return err
}

func (s *site) addresses() (all []string) {
	for _, m := range s.Clients() {
		all = append(all, m.Addr)
	}
	return all
}

func (s *site) bucket() *client.Bucket { return s.client.BucketType(sharedType).Bucket(bucketName) }

// create creates the shared type with the properties of t.
func (s *site) create(ctx context.Context, t *ringdv1.BucketType) error {
	t.Name = sharedType
	if _, err := s.client.Admin().CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: t}); err != nil {
		return err
	}
	return s.awaitType(ctx)
}

func (s *site) awaitType(ctx context.Context) error {
	return await(ctx, "all members of "+s.name+
		" to know the bucket type", time.Minute, func(ctx context.Context) error {
		for _, m := range s.Clients() {
			_, err := m.Admin.DescribeBucketType(ctx, &ringdv1.DescribeBucketTypeRequest{Name: sharedType})
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// forgetSoon gives the shared type the shortest retention, so that the site removes tombstones after two minutes.
func (s *site) forgetSoon(ctx context.Context) error {
	return await(ctx, "the retention at "+s.name, time.Minute, func(ctx context.Context) error {
		_, err := s.client.Admin().UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{
			BucketType: &ringdv1.BucketType{Name: sharedType, FeedRetention: durationpb.New(time.Minute)},
		})
		return err
	})
}

// metric returns the sum of a metric over the members.
func (s *site) metric(ctx context.Context, name string) (sum float64, _ error) {
	for _, m := range s.Clients() {
		value, err := process.Metric(ctx, m.HTTPAddr, name)
		if err != nil {
			return 0, err
		}
		sum += value
	}
	return sum, nil
}

// cpu returns the CPU time that the members have used. All of them have to run.
func (s *site) cpu() (sum time.Duration) {
	for _, m := range s.Members() {
		used, _ := m.CPU() // a member that has died fails the run
		sum += used
	}
	return sum
}
