package pods

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/member/kube"
)

// This file holds the startup rules for a member in a pod. See cluster/DESIGN.md for the reasons.

// founderPods is how many pods, from ordinal 0 on, may create a cluster.
const founderPods = 3

// WithJoinRules returns c with the rules by which a pod enters its cluster. If pod is nil, it changes nothing.
func WithJoinRules(c cluster.Config, pod *kube.Pod, giveUpAfter time.Duration) cluster.Config {
	if pod == nil {
		return c
	}
	c.Succeeds = true
	c.GiveUpAfter = giveUpAfter
	c.NeverFounds = pod.Ordinal >= founderPods
	c.Hosts = func(ctx context.Context) ([]string, error) {
		set, err := pod.StatefulSet(ctx)
		if err == nil && !set.HasPlace(pod.Ordinal) {
			err = fmt.Errorf("the StatefulSet %s does not include this pod's ordinal", pod.Set)
		}
		return podNames(pod.Set, set), err
	}
	return c
}

// podsMax limits the number of pods that a member looks for, so that a mistyped replica count can't
// exhaust its memory.
const podsMax = 10_000

// podNames returns the names of the pods that the given StatefulSet should have.
func podNames(name string, set kube.StatefulSet) (names []string) {
	for i := range min(set.Replicas, podsMax) {
		names = append(names, fmt.Sprintf("%s-%d", name, set.First+i))
	}
	return names
}

// SetAside prepares a pod's data directory for a new member, after the old member has left the
// cluster or was removed.
func SetAside(dataDir, name string, log *slog.Logger) error {
	dir, err := datadir.Open(dataDir, name)
	if err != nil {
		return err
	}
	kept, err := datadir.SetAside(dataDir, dir.ID())
	err = errors.Join(err, dir.Close())
	switch {
	case err != nil:
		return err
	case kept == "":
		event.DirectoryRenewed.Report(log, "directory", dataDir)
	default:
		event.DirectorySetAside.Report(log, "directory", kept)
	}
	return nil
}

// DeleteIfSalvaged deletes the data directory that a former member left on the pod's volume, once a
// salvage has copied all of its data into the cluster. It keeps the directory if a strict key has a
// different value in the cluster: after a loss of data, the directory may have the newer value.
func DeleteIfSalvaged(dataDir, directory string, p reports.SalvageProgress) error {
	unrecovered := len(p.PartitionsLeft) + p.ObjectsLeft + p.RecordsDamaged + p.StrictKeysMissing +
		p.StrictKeysDiffering + p.StrictKeysUnfinished
	if p.PartitionsDone < p.PartitionsTotal || p.LastError != nil || unrecovered > 0 {
		return nil
	}
	for _, former := range datadir.FormerDirs(dataDir) {
		if former.Path == filepath.Clean(directory) {
			return former.Delete()
		}
	}
	return nil
}
