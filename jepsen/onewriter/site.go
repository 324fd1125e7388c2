package onewriter

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/jepsen/internal/cluster"
)

// site is one of the linked clusters.
type site struct {
	// Client is nil while the site is down. It is then stopped, or frozen.
	*cluster.Site
	replicas int
	// isFull is set if its disks are full, and clients don't write there.
	isFull bool
	// mayRefuse is set while the site need not answer, because its restore is not finished.
	mayRefuse bool
	// isolatedAt is when the site lost its last connection to other sites, or 0.
	isolatedAt time.Duration
	// damagedAt is when the site last lost data, or a restarted member caught up.
	damagedAt time.Duration
	// copied is the last copy of all its disks, or nil.
	copied *diskCopy
	// status is the site's last link status, and askedAt is when it was requested.
	status  *ringdv1.ListSitesResponse
	askedAt time.Duration
}

func (s *site) isUp() bool { return s.Client != nil }

// addSite adds a site that is not founded yet.
func (r *sitesRun) addSite(name string, members, replicas int) {
	partitions := pick(r.rng, 8, 8, 16)
	added := r.clusters.Add(cluster.SiteConfig{Name: name, Members: members, Replicas: replicas, Partitions: partitions})
	r.sites = append(r.sites, &site{Site: added, replicas: replicas})
	r.shapes = append(r.shapes,
		fmt.Sprintf("%s has %d members, %d replicas, %d partitions", name, members, replicas, partitions))
}

func (r *sitesRun) found(ctx context.Context, s *site) error {
	if err := patiently(ctx, s.Start); err != nil {
		return err
	}
	err := r.retryCommand(ctx, s, "settings", "set", "once_window", onceWindow.String(),
		"anti_entropy_every", "2s", "hint_every", "1s")
	if err != nil {
		return err
	}
	return r.connect(ctx, s)
}

// connect points clients and proxies at the running members.
func (r *sitesRun) connect(ctx context.Context, s *site) error {
	for _, p := range r.pairs {
		if p.dialled == s {
			p.line.leadTo(s.Addresses())
		}
	}
	s.disconnect()
	return await(ctx, "a client of "+s.Name, func(ctx context.Context) error {
		if !r.askStatus(ctx, s) {
			return errors.New("the site reports no status")
		}
		return s.Connect(ctx, client.DefaultConfig())
	})
}

func (s *site) disconnect() {
	_ = s.Disconnect() // the site may be down
	s.status = nil
}

// kill ends all members at once.
func (s *site) kill() {
	s.disconnect()
	each(s.Members(), (*cluster.Member).Kill)
}

// start brings back the site's members that are down.
func (r *sitesRun) start(ctx context.Context, s *site) error {
	err := eachOrError(s.Members(), func(m *cluster.Member) error {
		if m.Running() {
			return m.Resume()
		}
		return m.Start(ctx)
	})
	if err != nil {
		return err
	}
	if err := patiently(ctx, s.WaitServing); err != nil {
		return err
	}
	return r.connect(ctx, s)
}

func patiently(ctx context.Context, wait func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, awaitTimeout)
	defer cancel()
	return wait(ctx)
}

// ctl runs ringctl at a site, and returns all that it has printed.
func (r *sitesRun) ctl(ctx context.Context, s *site, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, awaitTimeout)
	defer cancel()
	out, err := s.Ctl().Command(ctx, args...).CombinedOutput()
	said := strings.TrimSpace(string(out))
	if err != nil {
		err = errors.Join(err, errors.New(said))
	}
	return said, err
}

// retryCommand runs a command until it succeeds.
func (r *sitesRun) retryCommand(ctx context.Context, s *site, args ...string) error {
	return await(ctx, s.Name+": ringctl "+strings.Join(args, " "), func(ctx context.Context) error {
		_, err := r.ctl(ctx, s, append(args, "--timeout", "1m")...)
		return err
	})
}

// command runs one of the operator's commands, and adds it to the traces of a type, or of all types for nil.
func (r *sitesRun) command(ctx context.Context, s *site, t *sharedType, args ...string) (said string, isDone bool) {
	said, err := r.ctl(ctx, s, args...)
	outcome := "ok"
	if err != nil {
		outcome = "REFUSED"
	}
	sentences := filter(strings.Split(said, "\n"), func(line string) bool { return !strings.ContainsAny(line, "─│") })
	r.recordEvent(t, "%s: %s: %s: %s", s, strings.Join(args, " "), outcome, strings.Join(sentences, " "))
	return said, err == nil
}
