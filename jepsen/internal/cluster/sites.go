package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/process"
)

// AddressesPerSite is how many loopback addresses a site has. It is more than the members that a site
// gets in a run.
const AddressesPerSite = 64

// Sites is the clusters of a run that has several. The run links them itself, and decides what lies
// between them. Only one goroutine at a time may use it.
type Sites struct {
	common Config
	all    []*Site
}

// NewSites returns a set without sites. Common is what all sites have in common. Each gets directories
// of its own below Data and Logs.
func NewSites(common Config) *Sites { return &Sites{common: common} }

// SiteConfig is how a site differs from the others. The fields are those of [Config].
type SiteConfig struct {
	Name                          string
	Members, Replicas, Partitions int
}

// Site is one of the clusters, and its client.
type Site struct {
	*Cluster
	Name string
	// Client is nil before Connect, and after Disconnect.
	Client *client.Client
}

// Add adds a site, whose members are not started yet. It may have the name of an earlier site that
// it replaces.
func (s *Sites) Add(site SiteConfig, hooks ...Hook) *Site {
	dir := fmt.Sprintf("%d-%s", len(s.all), site.Name)
	config := s.common
	config.Data = filepath.Join(config.Data, dir)
	config.Logs = filepath.Join(config.Logs, dir)
	config.FirstAddress += len(s.all) * AddressesPerSite
	config.Members = site.Members
	config.Replicas = site.Replicas
	config.Partitions = site.Partitions
	config.Hooks = slices.Concat(config.Hooks, hooks)
	added := &Site{Cluster: New(config), Name: site.Name}
	s.all = append(s.all, added)
	return added
}

// Died returns which members of which sites ended by themselves, when, and how.
func (s *Sites) Died() (deaths []string) {
	for _, site := range s.all {
		for _, death := range site.Died() {
			deaths = append(deaths, site.Name+": "+death)
		}
	}
	return deaths
}

// Close closes all sites and their clients.
func (s *Sites) Close() error {
	var errs []error
	for _, site := range s.all {
		errs = append(errs, site.Disconnect(), site.Close())
	}
	return errors.Join(errs...)
}

func (s *Site) String() string { return s.Name }

// Addresses returns the addresses at which clients and other sites reach the site: those of
// [Cluster.Clients], without the members that were removed.
func (s *Site) Addresses() (all []string) {
	members := s.Members()
	for _, c := range s.Clients() {
		if slices.ContainsFunc(members, func(m *Member) bool { return m.Name == c.Name }) {
			all = append(all, c.Addr)
		}
	}
	return all
}

// Connect sets Client to a client of the site's present addresses.
func (s *Site) Connect(ctx context.Context, config client.Config) (err error) {
	s.Client, err = client.DialConfig(ctx, config, s.Addresses()...)
	return err
}

// Disconnect closes Client, if there is one.
func (s *Site) Disconnect() error {
	if s.Client == nil {
		return nil
	}
	err := s.Client.Close()
	s.Client = nil
	return err
}

// Ctl returns a ringctl that asks the first of the site's addresses.
func (s *Site) Ctl() process.Ctl { return s.CtlAt(s.Addresses()[0]) }
