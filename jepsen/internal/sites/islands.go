package sites

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/jepsen/internal/cluster"
)

const (
	islandCount = 5
	// keptKeys is the number of keys that are never deleted. They give the hub a baseline size.
	keptKeys = 10_000
	// growthLeftMax is the share of the hub's growth that may stay.
	growthLeftMax = 0.05
)

// islandScenario is the scenario in which keys are written and deleted while one of a hub's edge sites
// (islands) is disconnected.
type islandScenario struct {
	*linkedSites
	hub, absent *site
	present     []*site // the hub, and the other islands
	// wanted is what all sites have to hold in the end.
	wanted bucketContents
	// The disconnected island holds the doomed keys. The passing keys are written and deleted while it
	// is disconnected.
	doomed, passing []string
	before, largest diskUse
}

func runIslands(ctx context.Context, w *linkedSites) error {
	shapes := []cluster.SiteConfig{{Name: "hub", Members: 3, Replicas: 3, Partitions: 64}}
	for i := range islandCount {
		shapes = append(shapes, cluster.SiteConfig{Name: fmt.Sprint("island", i+1), Members: 1, Replicas: 1, Partitions: 8})
	}
	sites, err := w.createSites(ctx, shapes...)
	if err != nil {
		return err
	}
	s := &islandScenario{
		linkedSites: w, hub: sites[0], present: sites[:islandCount], absent: sites[islandCount],
		doomed: numbered("doomed", doomedKeys), passing: numbered("passing", w.Keys),
	}
	return inOrder(ctx, s.linkAll, s.fill, s.writeWithoutIsland, s.deleteAll, s.awaitShrinking, s.reunite)
}

func (s *islandScenario) linkAll(ctx context.Context) error {
	if err := s.hub.create(ctx, new(ringdv1.BucketType)); err != nil {
		return err
	}
	for _, island := range s.sites[1:] {
		if err := inOrder(ctx, island.link(s.hub), island.forgetSoon); err != nil {
			return err
		}
	}
	return s.hub.forgetSoon(ctx)
}

// add writes keys at one site, and waits until the given sites have all expected keys.
func (s *islandScenario) add(ctx context.Context, at *site, keys []string, readers ...*site) error {
	written, err := at.load(ctx, keys)
	if err != nil {
		return err
	}
	maps.Copy(s.wanted, written)
	return s.awaitWanted(ctx, readers)
}

func (s *islandScenario) awaitWanted(ctx context.Context, readers []*site) error {
	for _, reader := range readers {
		err := await(ctx, "the wanted keys", equalWithin, func(ctx context.Context) error {
			return checkHold(ctx, s.wanted, reader)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *islandScenario) fill(ctx context.Context) (err error) {
	s.wanted = make(bucketContents)
	if err := s.add(ctx, s.absent, slices.Concat(numbered("kept", keptKeys), s.doomed), s.sites...); err != nil {
		return err
	}
	s.before, err = s.hub.diskUse(ctx)
	s.say("with %d keys, the hub has %v", len(s.wanted), s.before)
	return err
}

// writeWithoutIsland writes half of the passing keys at the hub, and half at an island.
func (s *islandScenario) writeWithoutIsland(ctx context.Context) (err error) {
	if err := s.cutOff(s.absent); err != nil {
		return err
	}
	if err := s.add(ctx, s.hub, s.passing[:s.Keys/2]); err != nil {
		return err
	}
	if err := s.add(ctx, s.present[1], s.passing[s.Keys/2:], s.present...); err != nil {
		return err
	}
	s.largest, err = s.hub.diskUse(ctx)
	s.say("with %d keys, the hub has %v", len(s.wanted), s.largest)
	return err
}

// deleteAll deletes the doomed and the passing keys, spread over the sites that are present.
func (s *islandScenario) deleteAll(ctx context.Context) error {
	keys := slices.Concat(s.passing, s.doomed)
	err := inParallel(ctx, 128, len(keys), func(i int) error {
		_, err := s.present[i%len(s.present)].bucket().Delete(ctx, keys[i])
		return err
	})
	if err != nil {
		return err
	}
	for _, key := range keys {
		delete(s.wanted, key)
	}
	s.say("%d keys are deleted", len(keys))
	for _, site := range s.present {
		if err := site.awaitForgotten(ctx, s.doomed); err != nil {
			return err
		}
	}
	s.say("no site has a tombstone of the %d keys that were deleted last, and that %s still holds",
		len(s.doomed), s.absent.Name)
	return nil
}

func (s *islandScenario) awaitShrinking(ctx context.Context) error {
	var now diskUse
	err := await(ctx, "the hub's disk to shrink", s.Time, func(ctx context.Context) (err error) {
		if now, err = s.hub.diskUse(ctx); err == nil && !now.isBackAt(s.before, s.largest) {
			err = fmt.Errorf("it has %v", now)
		}
		return err
	})
	if err != nil {
		s.fail("%v", err)
	}
	s.say("with %d keys, the hub has %v", len(s.wanted), now)
	return ctx.Err()
}

func (s *islandScenario) reunite(ctx context.Context) error {
	if err := s.add(ctx, s.absent, numbered("late", doomedKeys)); err != nil {
		return err
	}
	if err := s.heal(); err != nil {
		return err
	}
	watching, stop := context.WithCancel(ctx)
	revival := make(chan error)
	go func() { revival <- s.watchForRevival(watching) }()
	err := s.awaitWanted(ctx, s.sites)
	stop()
	if err := errors.Join(err, <-revival); err != nil {
		s.fail("%v", err)
	} else {
		s.say("all sites have the same %d keys: none is back, and the %d that %s wrote meanwhile have arrived",
			len(s.wanted), doomedKeys, s.absent.Name)
	}
	return ctx.Err()
}

// watchForRevival returns an error if the hub lists a doomed key before ctx ends. The final
// contents would hide a value that is back only for a while.
func (s *islandScenario) watchForRevival(ctx context.Context) error {
	for pause(ctx, time.Second) == nil {
		for item, err := range s.hub.bucket().Range(ctx, client.Range{Prefix: "doomed", Limit: 1}) {
			if err == nil {
				return fmt.Errorf("%s is back at the hub", item.Key)
			}
		}
	}
	return nil
}

// diskUse describes the data directories of a site's members together.
type diskUse struct {
	// fileBytes is the size of all files. Of those, logBytes are write-ahead logs.
	fileBytes, logBytes float64
	tombstones          float64
}

func (s *site) diskUse(ctx context.Context) (use diskUse, err error) {
	use.tombstones, err = s.metric(ctx, "ringd_tombstones")
	if err != nil {
		return use, err
	}
	err = filepath.WalkDir(s.Data(), func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		if info, err := entry.Info(); err == nil { // the store may have just removed the file
			use.fileBytes += float64(info.Size())
			if strings.HasSuffix(path, ".log") {
				use.logBytes += float64(info.Size())
			}
		}
		return nil
	})
	return use, err
}

func (u diskUse) isBackAt(before, largest diskUse) bool {
	return u.tombstones == 0 && u.fileBytes-before.fileBytes <= growthLeftMax*(largest.fileBytes-before.fileBytes)
}

func (u diskUse) String() string {
	return fmt.Sprintf("%.1f MB of files, %.1f MB of them write-ahead logs, and %.0f tombstones",
		u.fileBytes/1e6, u.logBytes/1e6, u.tombstones)
}
