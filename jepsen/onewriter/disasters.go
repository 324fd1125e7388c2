package onewriter

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/jepsen/internal/cluster"
)

// RunDisasters is Run for one cluster and its operator. It uses loopback only, and ignores Network and Faults.
func RunDisasters(ctx context.Context, c Config, report *Report, out io.Writer) error {
	r := &disasterRun{sitesRun: newSitesRun(c, report, out)}
	return r.finish(r.play(ctx))
}

// disasterRun is the state of a test run on one cluster of three storage members and a gateway.
// Between two actions, all storage members run.
type disasterRun struct {
	*sitesRun
	production *site
	// others has the processes that are not the storage members of production: the gateway and the copies.
	others *cluster.Site
	// serial makes directories and settings unique, and moves counts the addresses that members have moved to.
	serial, moves int

	// kinds are the kinds of the bucket types that the run may create.
	kinds []bucketKind
	// generation is the recovery generation. Only a recovery or a restore from snapshots may change it.
	generation uint64
	// transferRate is the last value of the setting that the operator changes.
	transferRate string
	// replicated is what all members are known to hold.
	replicated *diskCopy

	snapshots *snapshotSet
	gateway   gateway
	archive   archive
}

var disasters = []operatorAction[*disasterRun]{
	{"take snapshots", "", 4, (*disasterRun).takeSnapshots},
	{"put all snapshots back", "snapshots", 6, (*disasterRun).restoreSnapshots},
	{"put one member back", "snapshots", 3, (*disasterRun).rollBackOne},
	{"start copies beside the originals", "copies", 3, (*disasterRun).startCopies},
	{"let a copy take over", "copies", 1, (*disasterRun).takeOverOne},
	{"start copies while the cluster is down", "copies", 1, (*disasterRun).takeOverAll},
	{"move members", "copies", 1, (*disasterRun).moveMembers},
	{"restart members", "", 2, (*disasterRun).restartSome},
	{"replace a member", "members", 1, (*disasterRun).replaceOne},
	{"replace a disk", "members", 2, (*disasterRun).replaceDisk},
	{"let an old disk return", "members", 2, (*disasterRun).returnOldDisk},
	{"lose two members and recover", "members", 2, (*disasterRun).loseMajority},
	{"start the gateway from an old directory", "gateway", 3, (*disasterRun).revertGateway},
	{"start the gateway", "", 20, (*disasterRun).startGateway},
	{"interrupt a restore", "restores", 2, (*disasterRun).interruptRestore},
	{"drop a bucket that is being restored", "", 8, (*disasterRun).dropRestoredBucket},
	{"delete a type that is being restored", "", 6, (*disasterRun).deleteRestoredType},
	{"resume the restore", "", 12, (*disasterRun).resumeRestore},
	{"back up during moves and transfers", "members", 2, (*disasterRun).backUpDuringMoves},
	{"change a setting", "", 3, (*disasterRun).changeSetting},
	{"create a bucket type", "", 2, (*disasterRun).createType},
	{"repair", "", 2, (*disasterRun).repair},
}

// firstMovedAddress begins the addresses that members move to. They are the last ones, because the copies
// may need more than a site has.
const firstMovedAddress = 254 - cluster.AddressesPerSite

// workTimeMax is how long the clients begin new writes after an action, if the cluster is slow to answer.
const workTimeMax = 5 * time.Second

// errExited says that a member has exited, although nothing has told it to.
var errExited = errors.New("a member has exited")

func (r *disasterRun) play(ctx context.Context) (err error) {
	defer func() { err = errors.Join(err, r.close()) }()
	if err := r.form(ctx); err != nil {
		return err
	}
	deck := weightedActions(r.sitesRun, disasters, "snapshots", "copies", "members", "snapshots", "gateway", "restores")
	for r.now() < r.Time && !r.isOver(ctx) {
		a := pick(r.rng, deck...)
		err := a.do(r, ctx)
		if errors.Is(err, errNotNow) {
			continue
		}
		r.report.increment(r.report.Actions, a.name)
		if err == nil && !r.isOver(ctx) {
			err = r.check(ctx)
		}
		if err != nil {
			return r.judgeError(ctx, a.name, err)
		}
	}
	if r.isOver(ctx) {
		return ctx.Err()
	}
	return r.judgeError(ctx, "the last check", r.conclude(ctx))
}

// judgeError reports an action that ringd has kept from ending. It returns the errors of the harness itself.
func (r *disasterRun) judgeError(ctx context.Context, action string, err error) error {
	switch exit := r.exited(); {
	case err == nil || ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, errExited), errors.Is(err, process.ErrEnded):
		r.fail(nil, errExited.Error(), fmt.Sprintf("%s: %v", action, err))
	case errors.Is(err, context.DeadlineExceeded):
		r.fail(nil, action+": the operator is stuck", errors.Join(err, exit).Error())
	default:
		return fmt.Errorf("%s: %w", action, err)
	}
	return nil
}

// form founds the cluster, and gives it a gateway, some data and its first snapshots.
func (r *disasterRun) form(ctx context.Context) error {
	r.addSite("production", 3, 3)
	r.production = r.sites[0]
	r.others = r.clusters.Add(cluster.SiteConfig{Name: "others"})
	r.kinds = []bucketKind{lww, counter, set, dataMap, register}
	r.rng.Shuffle(len(r.kinds), func(i, j int) { r.kinds[i], r.kinds[j] = r.kinds[j], r.kinds[i] })
	// Members take more care of all keys once there is a strict type, which can hide a fault.
	if chance(r.rng, 60) {
		r.kinds = slices.Insert(r.kinds, 0, strict)
	}
	r.kinds = slices.Insert(r.kinds, 0, plain)
	if err := patiently(ctx, r.production.Start); err != nil {
		return err
	}
	// In most runs, only the operator repairs.
	antiEntropy := pick(r.rng, "1h", "1h", "1h", "5s")
	r.shapes = append(r.shapes, "anti-entropy runs every "+antiEntropy)
	if _, err := r.insist(ctx, "settings", "set", "anti_entropy_every", antiEntropy); err != nil {
		return err
	}
	return inOrder(ctx, r.awaitMembers, r.createType, r.createType, r.createType, r.noteState, r.addGateway,
		r.work, r.repair, r.takeSnapshots)
}

// inOrder takes steps until one fails. It skips those that are not possible now.
func inOrder(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil && !errors.Is(err, errNotNow) {
			return err
		}
	}
	return nil
}

// sometimes joins steps into one, which the operator takes with a probability, and otherwise leaves out.
func (r *disasterRun) sometimes(percent int, steps ...func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if !chance(r.rng, percent) {
			return nil
		}
		return inOrder(ctx, steps...)
	}
}

// work has the clients write for a moment. Often they only insert, because a read can heal what a
// write would have run into.
func (r *disasterRun) work(ctx context.Context) error {
	onlyInserts, began := chance(r.rng, 60), r.now()
	for rounds := 2 + r.rng.IntN(5); rounds > 0 && r.now()-began < workTimeMax; rounds-- {
		if onlyInserts {
			r.insert(ctx, r.production)
		} else {
			r.write(ctx)
		}
	}
	return nil
}

// check follows each action. The members have to run, and to have the operator's changes and the clients' writes.
func (r *disasterRun) check(ctx context.Context) error {
	if err := inOrder(ctx, r.awaitMembers, r.awaitGateway, r.checkState, r.work); err != nil {
		return err
	}
	r.review(ctx, 100, r.types, r.production)
	return r.exited()
}

// conclude checks that the cluster survives a restart, takes changes and writes, and has lost nothing.
func (r *disasterRun) conclude(ctx context.Context) error {
	r.recordEvent(nil, "the operator puts everything in order")
	restartAll := func(ctx context.Context) error { return r.restart(ctx, r.production.Members()) }
	err := inOrder(ctx, r.resumeRestore, r.startGateway, restartAll, r.checkState, r.changeSetting, r.createType,
		r.awaitWrites, r.repair, r.awaitGateway)
	if err != nil {
		return err
	}
	r.review(ctx, 100, r.types, r.production)
	return r.exited()
}

// awaitWrites waits until each type has acknowledged a write of a new key.
func (r *disasterRun) awaitWrites(ctx context.Context) error {
	return eachOrError(r.types, func(t *sharedType) error {
		return await(ctx, "a write to "+t.String(), func(ctx context.Context) error {
			t.addKey()
			k := t.keys[len(t.keys)-1]
			r.writeKey(ctx, r.production, t, k)
			if len(k.Writes) == 0 || !k.Writes[0].IsHeldBy(r.production.Name) {
				return errors.New("it is not acknowledged")
			}
			return nil
		})
	})
}

// exited returns an errExited with the messages of the storage members that don't run, or nil.
func (r *disasterRun) exited() error {
	var errs []error
	for _, m := range r.production.Members() {
		if !m.Running() {
			errs = append(errs, fmt.Errorf("%w: %s says: %s", errExited, m.Name, m.LastMessage()))
		}
	}
	return errors.Join(errs...)
}

// insist repeats one of the operator's commands until it succeeds, and returns what it has printed.
func (r *disasterRun) insist(ctx context.Context, args ...string) (said string, err error) {
	line := strings.Join(args, " ")
	err = await(ctx, "ringctl "+line, func(ctx context.Context) (err error) {
		said, err = r.ctl(ctx, r.production, append(args, "--timeout", "30s")...)
		return err
	})
	r.recordEvent(nil, "%s: %s", line, outcomeText("ok", err))
	return said, err
}

func (r *disasterRun) changeSetting(ctx context.Context) error {
	r.serial++
	r.transferRate = fmt.Sprint(100+r.serial, "MiB")
	_, err := r.insist(ctx, "settings", "set", "transfer_rate", r.transferRate)
	return err
}

func (r *disasterRun) createType(ctx context.Context) error {
	if len(r.types) == len(r.kinds) {
		return errNotNow
	}
	k := r.kinds[len(r.types)]
	flags := k.flags()
	if k == strict {
		flags = append(flags, "--feed")
	}
	if err := r.ensureType(ctx, string(k), flags...); err != nil {
		return err
	}
	r.addType(k, r.production)
	return nil
}

// ensureType creates a bucket type, unless it exists.
func (r *disasterRun) ensureType(ctx context.Context, name string, flags ...string) error {
	defer r.recordEvent(nil, "bucket-type create %s", name)
	return await(ctx, "the bucket type "+name, func(ctx context.Context) error {
		_, refusal := r.ctl(ctx, r.production, append([]string{"bucket-type", "create", name}, flags...)...)
		if refusal == nil {
			return nil
		}
		if _, err := r.ctl(ctx, r.production, "buckets", "--bucket-type", name); err != nil {
			return errors.Join(refusal, err)
		}
		return nil
	})
}

// repair repeats "repair" and "verify" until no key differs.
func (r *disasterRun) repair(ctx context.Context) error {
	held := r.snapshot(r.production)
	err := await(ctx, "all owners to agree", func(ctx context.Context) error {
		if _, err := r.ctl(ctx, r.production, "repair"); err != nil {
			return err
		}
		_, err := r.ctl(ctx, r.production, "verify")
		return err
	})
	r.recordEvent(nil, "repair and verify: %s", outcomeText("ok", err))
	r.replicated = held
	for _, t := range r.types {
		t.Repair()
	}
	return err
}

// noteState follows an action that may lose changes of the cluster state. The operator repeats the
// last change. From then on, the state must be kept.
func (r *disasterRun) noteState(ctx context.Context) error {
	if err := inOrder(ctx, r.changeSetting, r.awaitMembers); err != nil {
		return err
	}
	var err error
	r.generation, err = r.askGeneration(ctx)
	return err
}

func (r *disasterRun) askGeneration(ctx context.Context) (generation uint64, err error) {
	err = await(ctx, "the generation", func(ctx context.Context) error {
		status, err := r.production.Members()[0].Admin().Status(ctx, &ringdv1.StatusRequest{})
		generation = status.GetEpoch().GetGeneration()
		return err
	})
	return generation, err
}

// checkState checks that the cluster has run no recovery by itself, and has kept the operator's last change.
func (r *disasterRun) checkState(ctx context.Context) error {
	generation, err := r.askGeneration(ctx)
	if err != nil {
		return err
	}
	if generation != r.generation {
		r.fail(nil, "a recovery without a cause", fmt.Sprintf("the generation was %d, and is %d", r.generation, generation))
		r.generation = generation
	}
	return await(ctx, "transfer_rate to be "+r.transferRate, func(ctx context.Context) error {
		said, err := r.ctl(ctx, r.production, "settings")
		if err == nil && !strings.Contains(strings.ReplaceAll(said, " ", ""), r.transferRate) {
			return errors.New(said)
		}
		return err
	})
}

// newDir returns the path of a directory that does not exist yet.
func (r *disasterRun) newDir(purpose string) string {
	r.serial++
	return filepath.Join(r.dir, "data", fmt.Sprint(purpose, "-", r.serial))
}
