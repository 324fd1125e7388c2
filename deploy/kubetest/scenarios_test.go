//go:build box

package kubetest

import (
	"flag"
	"sync"
	"testing"
)

var atOnce = flag.Int("at-once", 3, "how many scenarios run at the same time")

type scenario struct {
	name  string
	run   func(*testing.T, *cluster)
	flags string // of helm install
}

// fromManual are the scenarios that type the commands of the manual. These name the namespace ringd, so the scenarios take turns.
var fromManual = []scenario{
	{name: "backups", run: backUpAndRestore},
	{name: "chart-to-chart", run: chartToChart},
	{name: "release-to-manifests", run: releaseToManifestsToChart},
	{name: "release-to-chart", run: releaseToChart},
}

// onChart are the scenarios that begin with three pods from the chart, under writes. The longest come first.
var onChart = []scenario{
	{name: "scale", run: scaleUpAndDown},
	{name: "upgrade-with-pod-down", run: upgradeWithPodDown},
	{name: "two-pods-at-once", run: twoPodsAtOnce},
	{name: "old-volume", run: oldVolume},
	{name: "restart", run: rolloutRestart},
	{name: "lost-volume", run: lostVolume},
	{name: "to-zero", run: toZeroAndBack},
	{name: "uninstall", run: uninstall},
	{name: "refusals", run: refusals},
	{name: "restore-from-pipe", run: restoreFromPipe},
	{name: "zones", run: zones, flags: "--set zones=true"},
}

func TestKubernetes(t *testing.T) {
	n := startNode(t)
	var running sync.WaitGroup
	slots := make(chan struct{}, max(1, *atOnce))
	begin := func(work func()) {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			work()
		})
	}
	begin(func() {
		for _, s := range fromManual {
			t.Run(s.name, func(t *testing.T) { s.run(t, newCluster(t, n, "ringd")) })
		}
	})
	for _, s := range onChart {
		begin(func() {
			t.Run(s.name, func(t *testing.T) {
				c := newCluster(t, n, s.name)
				c.install(t, s.flags)
				s.run(t, c)
			})
		})
	}
	running.Wait()
}
