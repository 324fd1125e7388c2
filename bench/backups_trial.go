package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/ringd/ringd/bench/internal/stores"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/seaweed"
)

// changedKeys is how many keys are modified before the job "changes" runs.
const changedKeys = 5000

// backupTrial is a cluster with its own backup location in the object store.
type backupTrial struct {
	*backupsRun
	name    string // of its folder, and of its prefix in the store
	row     jobRow
	config  stores.RingdConfig
	running *stores.RingdCluster
	// location is the arguments with which ringctl reaches the backups.
	location []string
}

// backupSample is what was measured of one backup or restore.
type backupSample struct {
	took    time.Duration
	used    []memberCost
	ringctl time.Duration // its CPU time
	objects int           // the number of objects added to the store
	// printed is ringctl's output.
	printed struct {
		Kind                   string
		Number, Written, Equal int
		Bytes                  int `json:"size_bytes,string"`
	}
}

func (r *backupsRun) newTrial(name, program string) *backupTrial {
	t := &backupTrial{backupsRun: r, name: name, config: r.cluster}
	t.config.Program = program
	return t
}

func (t *backupTrial) folder() string { return filepath.Join(t.home, t.name) }

// startEmpty starts a new cluster.
func (t *backupTrial) startEmpty(ctx context.Context) (err error) {
	if err := os.MkdirAll(t.folder(), 0o700); err != nil {
		return err
	}
	t.running, err = stores.StartRingd(ctx, t.folder(), t.config)
	return err
}

// close ends the cluster. Only its logs stay.
func (t *backupTrial) close() {
	if t.running != nil {
		_ = t.running.Close()
		t.running = nil
	}
	removeFolders(t.folder())
}

// measureJobs measures the jobs on a copy of a loaded cluster.
func (t *backupTrial) measureJobs(ctx context.Context, loaded string) (err error) {
	defer t.close()
	t.running, err = stores.StartCopy(ctx, loaded, t.folder(), t.config)
	if err != nil {
		return err
	}
	if t.data == "" && t.row.build == base {
		_ = os.RemoveAll(loaded) // this was its last copy
	}
	if err := t.enableBackups(ctx); err != nil {
		return err
	}
	full, err := t.backUp(ctx, fullJob)
	if err != nil {
		return err
	}
	t.results.addCosts(t.row, fullJob, full)
	if err := t.set(ctx, "backup_every", "1h"); err != nil {
		return err
	}
	for _, job := range t.jobs {
		switch {
		case job == changesJob:
			err = t.measureChanges(ctx, job, changedKeys)
		case job == idleJob && t.row.build == base:
			err = t.measureChanges(ctx, job, 0)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", job, err)
		}
	}
	if !slices.Contains(t.jobs, restoreJob) {
		return nil
	}
	t.close()
	return t.measureRestore(ctx, full.printed.Number)
}

func (t *backupTrial) set(ctx context.Context, setting, value string) error {
	return retry(ctx, func() error { return changeSettings(ctx, t.running, map[string]string{setting: value}) })
}

// enableBackups configures the backup location at all members, and waits until they are idle. They
// make backups only on request.
func (t *backupTrial) enableBackups(ctx context.Context) error {
	url := seaweed.URL(t.store.Addr, t.name)
	keyFile := filepath.Join(t.folder(), "key")
	t.location = []string{url, "--key-file", keyFile, "--credentials-file", t.store.CredentialsFile}
	if err := t.running.Ringctl(ctx, 0, slices.Concat([]string{"backup", "init"}, t.location)...); err != nil {
		return err
	}
	if err := t.set(ctx, "backup_every", "0"); err != nil {
		return err
	}
	return t.restart(ctx, "--backup-to", url, "--backup-key-file", keyFile,
		"--backup-credentials-file", t.store.CredentialsFile)
}

// restart gives the members the settings and further arguments, and waits until they are idle.
func (t *backupTrial) restart(ctx context.Context, args ...string) error {
	if err := changeSettings(ctx, t.running, t.settings); err != nil {
		return err
	}
	if err := t.running.RestartWith(ctx, args...); err != nil {
		return err
	}
	if err := repairAll(ctx, t.running); err != nil {
		return err
	}
	return settleFully(ctx, t.running.Pids())
}

// runRingctl runs a command, and records its times and its output in s.
func (t *backupTrial) runRingctl(ctx context.Context, s *backupSample, args ...string) error {
	began := time.Now()
	out, used, err := t.running.MeasureRingctl(ctx, 0, append(args, "--output", "json")...)
	if err != nil {
		return err
	}
	s.took = time.Since(began)
	s.ringctl = used
	return json.Unmarshal(out, &s.printed)
}

// backUp measures a backup of the given kind.
func (t *backupTrial) backUp(ctx context.Context, kind string) (s backupSample, _ error) {
	fullEvery := map[string]string{fullJob: "1ms", changesJob: "24h"}
	if err := t.set(ctx, "backup_full_every", fullEvery[kind]); err != nil {
		return s, err
	}
	before, err := t.store.Find(ctx, t.name, "*/*")
	if err != nil {
		return s, err
	}
	s.used, err = costsDuring(ctx, t.running.Members, func() error { return t.runRingctl(ctx, &s, "backup", "now") })
	if err != nil {
		return s, err
	}
	if s.printed.Kind != kind {
		return s, fmt.Errorf("the cluster has made a backup of the kind %q, not %q", s.printed.Kind, kind)
	}
	after, err := t.store.Find(ctx, t.name, "*/*")
	s.objects = len(after) - len(before)
	return s, err
}

func (t *backupTrial) measureChanges(ctx context.Context, job string, changed int) error {
	for keys := range slices.Chunk(spreadKeys(t.row.megabytes, changed, ""), orderedBatch) {
		err := retry(ctx, func() error {
			return putRandom(ctx, t.running.Bucket(loadedBucket), keys, client.W(client.All))
		})
		if err != nil {
			return err
		}
	}
	if err := settleFully(ctx, t.running.Pids()); err != nil {
		return err
	}
	s, err := t.backUp(ctx, changesJob)
	if err != nil {
		return err
	}
	t.results.addCosts(t.row, job, s)
	return nil
}

// measureRestore restores a backup into a new cluster. The costs include the compactions after it,
// but its time does not.
func (t *backupTrial) measureRestore(ctx context.Context, number int) (err error) {
	t.name += "-restored"
	if err := t.startEmpty(ctx); err != nil {
		return err
	}
	args := slices.Concat([]string{
		"restore", "--quiet", "--number", fmt.Sprint(number), "--state", filepath.Join(t.folder(), "state"),
	}, t.location)
	var s backupSample
	s.used, err = costsDuring(ctx, t.running.Members, func() error {
		if err := t.runRingctl(ctx, &s, args...); err != nil {
			return err
		}
		return settleFully(ctx, t.running.Pids())
	})
	if err != nil {
		return err
	}
	t.results.addCosts(t.row, restoreJob, s)
	if restored := s.printed.Written + s.printed.Equal; restored < t.row.megabytes*keysPerMegabyte {
		return fmt.Errorf("only %d records were restored", restored)
	}
	for _, r := range t.running.Bucket(loadedBucket).BatchGet(ctx, spreadKeys(t.row.megabytes, orderedBatch, "")) {
		if r.Err != nil {
			return fmt.Errorf("after the restore: %w", r.Err)
		}
	}
	return nil
}
