package sites

import (
	"context"
	"fmt"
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

// site is one cluster. A wiped site is followed by another one with the same configuration.
type site struct {
	*cluster.Site
	config  cluster.SiteConfig
	hosts   []*hosts.Host
	isWiped atomic.Bool
}

// createSites starts a site for each configuration.
func (w *linkedSites) createSites(ctx context.Context, configs ...cluster.SiteConfig) ([]*site, error) {
	ctx, cancel := context.WithTimeout(ctx, waitWithin)
	defer cancel()
	var founded []*site
	for _, config := range configs {
		s := &site{config: config}
		s.Site = w.clusters.Add(config, func(_ context.Context, m *cluster.Member) (func() error, error) {
			if cores, ok := w.cores[s.Name]; ok {
				m.Wrap = append(m.Wrap, "taskset", "--cpu-list", cores)
			}
			return nil, w.place(s, m.Host)
		})
		w.sites = append(w.sites, s)
		founded = append(founded, s)
		if err := inOrder(ctx, s.Start, s.connect); err != nil {
			return nil, fmt.Errorf("site %s: %w", s.Name, err)
		}
		w.say("%s is founded: members %d, n %d, partitions %d", s.Name, config.Members, config.Replicas, config.Partitions)
	}
	return founded, nil
}

func (s *site) connect(ctx context.Context) error {
	config := client.DefaultConfig()
	config.Timeout = time.Minute
	return s.Connect(ctx, config)
}

func (s *site) bucket() *client.Bucket { return s.Client.BucketType(sharedType).Bucket(bucketName) }

// create creates the shared type with the properties of t.
func (s *site) create(ctx context.Context, t *ringdv1.BucketType) error {
	t.Name = sharedType
	if _, err := s.Client.Admin().CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: t}); err != nil {
		return err
	}
	return s.awaitType(ctx)
}

func (s *site) awaitType(ctx context.Context) error {
	return await(ctx, "all members of "+s.Name+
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
	return await(ctx, "the retention at "+s.Name, time.Minute, func(ctx context.Context) error {
		_, err := s.Client.Admin().UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{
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
		used, _ := process.CPU(m.Pid()) // a member that has died fails the run
		sum += used
	}
	return sum
}
