package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/bench/internal/figures"
	"github.com/ringd/ringd/bench/internal/stores"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
)

// jobCluster is a running copy of a loaded cluster.
type jobCluster struct {
	ringd     *stores.RingdCluster
	megabytes int
	written   []string // the keys that the jobs have added
}

// recoveryJob is one row of the results. Only run is measured.
type recoveryJob struct {
	name         string
	prepare, run func(*jobCluster, context.Context) error
	// owners are the members that have slots afterwards.
	owners []string
	// readsAll says that the job has to read all data of all members.
	readsAll bool
}

// The members that the jobs concern, as indexes of RingdCluster.Members. The member i has the name "mi".
const (
	failingMember = 2
	addedMember   = 3
)

// The owners before and after the failing member is replaced.
var (
	firstOwners = []string{"m0", "m1", "m2"}
	laterOwners = []string{"m0", "m1", "m3"}
)

// recoveryJobs has a list for each copy of the loaded cluster. A job needs those before it in its list.
var recoveryJobs = [][]recoveryJob{
	{{name: "restart", prepare: (*jobCluster).stop, run: (*jobCluster).catchUp, owners: firstOwners}},
	{{name: "crash", prepare: (*jobCluster).crash, run: (*jobCluster).catchUp, owners: firstOwners}},
	{
		{name: "replace", prepare: (*jobCluster).stageReplace, run: (*jobCluster).commit, owners: laterOwners},
		{name: "start", prepare: (*jobCluster).stopAdded, run: (*jobCluster).startAdded, owners: laterOwners},
	},
	{
		{
			name:    "join",
			prepare: (*jobCluster).stageJoin,
			run:     (*jobCluster).commit,
			owners:  []string{"m0", "m1", "m2", "m3"},
		},
		{name: "leave", prepare: (*jobCluster).stageLeave, run: (*jobCluster).commit, owners: firstOwners},
	},
	{{
		name:     "scrub",
		prepare:  (*jobCluster).needScrub,
		run:      (*jobCluster).scrub,
		owners:   firstOwners,
		readsAll: true,
	}},
}

func recoveryJobNames() (all []string) {
	for _, job := range slices.Concat(recoveryJobs...) {
		all = append(all, job.name)
	}
	return all
}

// neededJobs returns the lists of recoveryJobs, each up to its last job that is named.
func neededJobs(names []string) (lists [][]recoveryJob) {
	for _, jobs := range recoveryJobs {
		for i, job := range slices.Backward(jobs) {
			if slices.Contains(names, job.name) {
				lists = append(lists, jobs[:i+1])
				break
			}
		}
	}
	return lists
}

const (
	missedWrites      = 100
	writesBeforeCrash = 1000
	// inspectedKeys is how many of the loaded keys are checked after each job.
	inspectedKeys = 200
)

// writeNew writes n new keys. No request reads them, so no read repairs them.
func (t *jobCluster) writeNew(ctx context.Context, n int, suffix string, options ...client.PutOption) error {
	keys := spreadKeys(t.megabytes, n, suffix)
	t.written = append(t.written, keys...)
	return retry(ctx, func() error { return putRandom(ctx, t.ringd.Bucket(loadedBucket), keys, options...) })
}

func (t *jobCluster) stop(ctx context.Context) error {
	if err := stores.Stop(t.ringd.Members[failingMember]); err != nil {
		return err
	}
	return t.writeNew(ctx, missedWrites, "-missed")
}

func (t *jobCluster) crash(ctx context.Context) error {
	if err := t.writeNew(ctx, writesBeforeCrash, "-recent", client.W(client.All)); err != nil {
		return err
	}
	t.ringd.Members[failingMember].Kill()
	return t.writeNew(ctx, missedWrites, "-missed")
}

func (t *jobCluster) catchUp(ctx context.Context) error {
	if err := stores.StartAgain(ctx, t.ringd.Members[failingMember]); err != nil {
		return err
	}
	return repairAll(ctx, t.ringd)
}

func (t *jobCluster) stageReplace(ctx context.Context) error {
	if err := t.ringd.Add(ctx, 1); err != nil {
		return err
	}
	dead := t.ringd.Members[failingMember]
	dead.Kill()
	return t.administer(ctx, "replace", dead.Name, t.ringd.Members[addedMember].Name, "--gone")
}

func (t *jobCluster) stopAdded(context.Context) error {
	return stores.Stop(t.ringd.Members[addedMember])
}

func (t *jobCluster) startAdded(ctx context.Context) error {
	return stores.StartAgain(ctx, t.ringd.Members[addedMember])
}

func (t *jobCluster) stageJoin(ctx context.Context) error {
	if err := t.ringd.Add(ctx, 1); err != nil {
		return err
	}
	return t.administer(ctx, "join", t.ringd.Members[addedMember].Name)
}

func (t *jobCluster) stageLeave(ctx context.Context) error {
	return t.administer(ctx, "leave", t.ringd.Members[addedMember].Name)
}

func (t *jobCluster) commit(ctx context.Context) error {
	return t.administer(ctx, "commit", "--yes", "--wait", "--every", "500ms")
}

// needScrub returns errors.ErrUnsupported if the build has no scrub.
func (t *jobCluster) needScrub(ctx context.Context) error {
	all, err := t.ringd.Client.Admin().GetSettings(ctx, new(ringdv1.GetSettingsRequest))
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(all.Settings, func(s *ringdv1.Setting) bool { return s.Name == "scrub_every" }) {
		return errors.ErrUnsupported
	}
	return nil
}

func (t *jobCluster) scrub(ctx context.Context) error {
	return t.ringd.Ringctl(ctx, 0, "scrub", "start", "--wait")
}

func (t *jobCluster) administer(ctx context.Context, args ...string) error {
	return retry(ctx, func() error { return t.ringd.Ringctl(ctx, 0, args...) })
}

// repairAll returns when all owners have been compared.
func repairAll(ctx context.Context, ringd *stores.RingdCluster) error {
	return retry(ctx, func() error { return ringd.Ringctl(ctx, 0, "repair") })
}

// retry calls do until it succeeds. The tries outlast an election, and the time until a killed member counts as dead.
func retry(ctx context.Context, do func() error) (err error) {
	for range 60 {
		err = do()
		if err == nil || !clock.Sleep(ctx, 500*time.Millisecond) {
			break
		}
	}
	return err
}

// check returns an error unless the job has done its work. It inspects keys, which repairs nothing.
func (t *jobCluster) check(ctx context.Context, job recoveryJob, used []memberCost) error {
	// The members' caches may have a part of the data.
	least := len(job.owners) * t.megabytes * 1e6 / 2
	if read := totalCost(used).read; job.readsAll && read < least {
		return fmt.Errorf("the members have read only %s", figures.Bytes(read))
	}
	var owners []string
	for _, key := range slices.Concat(spreadKeys(t.megabytes, inspectedKeys, ""), t.written) {
		found, err := t.ringd.Client.Admin().Inspect(ctx, &ringdv1.InspectRequest{
			Key: &ringdv1.Key{
				BucketType: t.ringd.Bucket(loadedBucket).Type(),
				Bucket:     []byte(loadedBucket),
				Key:        []byte(key),
			},
		})
		if err != nil {
			return err
		}
		for _, c := range found.Copies {
			if len(c.Siblings) == 0 || c.Siblings[0].ValueSize != loadedValueBytes {
				return fmt.Errorf("%s lacks the value of %s: %s", c.Member.GetName(), key, c.Error)
			}
			owners = append(owners, c.Member.GetName())
		}
	}
	slices.Sort(owners)
	owners = slices.Compact(owners)
	if !slices.Equal(owners, job.owners) {
		return fmt.Errorf("the owners are %v, want %v", owners, job.owners)
	}
	return nil
}
