package site

import (
	"context"
	"sync"
	"time"
)

// Follow tells the service that the cluster state has changed. It does not block.
func (s *Service) Follow() { s.changed.raise() }

// Run keeps the member's dialers and status collection running until Close. Without links, only Follow wakes it.
func (s *Service) Run() {
	var running sync.WaitGroup
	defer running.Wait()
	dialers := make(map[connectionParams]context.CancelFunc)
	surveyDue := newWakeSignal()
	running.Go(func() { s.watch(surveyDue) })
	for {
		clusterState, wanted := s.config.Cluster.State(), make(map[connectionParams]bool)
		s.statuses.keepOnly(clusterState)
		for _, link := range clusterState.Links {
			for name := range link.Types {
				end := endOf(clusterState, link, name)
				wanted[end.params()] = true
				if link.Dials() && dialers[end.params()] == nil {
					ctx, cancel := context.WithCancel(s.ctx)
					dialers[end.params()] = cancel
					running.Go(func() { s.newDialer(end).run(ctx) })
				}
			}
		}
		for t, cancel := range dialers {
			if !wanted[t] {
				cancel()
				delete(dialers, t)
			}
		}
		surveyDue.raise()
		select {
		case <-s.changed:
		case <-s.ctx.Done():
			return
		}
	}
}

// collectStatusEvery is how often the link status is refreshed for metrics and alarms.
const collectStatusEvery = 2 * time.Second

// watch periodically collects the status of the links, while there are any and this member is a
// status collector.
func (s *Service) watch(changed wakeSignal) {
	for {
		var again <-chan time.Time
		clusterState, wake := s.config.Cluster.State(), changed
		if len(clusterState.Links) > 0 {
			again = time.After(collectStatusEvery)
			wake = nil
		}
		if rank := s.collectorRank(clusterState); len(clusterState.Links) > 0 && rank < statusCollectors {
			s.latest.Store(&collectedStatus{links: s.collectStatus(s.ctx).Links, isFirst: rank == 0})
			if rank == 0 {
				s.recordProgress()
			}
		} else {
			s.latest.Store(nil)
		}
		select {
		case <-again:
		case <-wake:
		case <-s.ctx.Done():
			return
		}
	}
}
