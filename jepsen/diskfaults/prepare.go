package diskfaults

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/internal/cluster"
)

const (
	// ledgerFile holds the ledger of a prepared cluster. It is written last.
	ledgerFile = "ledger.json"
	// Raft makes a snapshot after snapshotEntries, but looks at their number only every two to four minutes.
	snapshotEntries = 256
	snapshotWithin  = 10 * time.Minute
)

// prepare makes the cluster that the trials copy. Its last member is the stale one. The two others
// have tables, blob files and write-ahead logs with writes that it lacks.
func (c Config) prepare(ctx context.Context) error {
	if err := os.Mkdir(c.Prepared, 0o755); err != nil {
		return err
	}
	// No trial has the number 0, so the copies find nobody at the addresses that they remember.
	w := c.newWorld(ctx, c.Prepared, 0, randomOf("prepared"))
	w.do("forming the cluster", w.cluster.Start)
	if w.err == nil {
		w.fill(w.cluster.Members())
	}
	if err := errors.Join(w.err, w.cluster.Close()); err != nil {
		return err
	}
	encoded, err := json.Marshal(w.ledger)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(c.Prepared, ledgerFile), encoded, 0o644)
}

func (w *world) fill(all []*cluster.Member) {
	current, stale := all[:2], all[2]
	types := []*ringdv1.BucketType{
		{Name: strictType, Strict: true},
		{Name: indexedType, Indexes: []string{versionIndex}, Ordered: new(true)},
	}
	for _, t := range append(types, objectTypes...) {
		w.do("creating the type "+t.Name, func(ctx context.Context) error {
			_, err := all[0].Admin().CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: t})
			return err
		})
	}
	w.ledger.Objects = newObjects()
	w.write(all...)
	w.awaitSnapshots(current)
	w.write(all...)
	w.awaitAgreement()
	w.stop(stale)
	w.serve(current...)
	for _, m := range current {
		w.stop(m)
	}
	w.start(current...)
	w.awaitLeader(current...)
	w.serve(current...)
}

// awaitSnapshots fills the raft log, and waits until the given members have a snapshot.
func (w *world) awaitSnapshots(some []*cluster.Member) {
	for i := range snapshotEntries {
		w.await("changing a setting", doneWithin, func(ctx context.Context) error {
			values := map[string]string{"siblings_max": fmt.Sprint(101 - i%2)} // ends with the default
			_, err := some[0].Admin().UpdateSettings(ctx, &ringdv1.UpdateSettingsRequest{Values: values})
			return err
		})
	}
	for _, m := range some {
		w.await("waiting for a raft snapshot", snapshotWithin, func(context.Context) error {
			found, err := filepath.Glob(filepath.Join(m.Dir, "raft", "snapshots", "*[0-9]"))
			if err == nil && len(found) == 0 {
				return fmt.Errorf("%s has none", m.Name)
			}
			return err
		})
	}
}

// copyPrepared gives the world the ledger and the stopped members of a prepared cluster.
func (w *world) copyPrepared(dir string) (all []*cluster.Member, err error) {
	var join []string
	for range members {
		m, err := w.cluster.AddStopped(w.ctx)
		if err != nil {
			return nil, err
		}
		if err := os.CopyFS(m.Dir, os.DirFS(filepath.Join(dir, "data", m.Name))); err != nil {
			return nil, err
		}
		all = append(all, m)
		join = append(join, "--join", m.Addr())
	}
	for _, m := range all {
		m.Args = append(m.Args, join...)
	}
	encoded, err := os.ReadFile(filepath.Join(dir, ledgerFile))
	if err != nil {
		return nil, err
	}
	return all, json.Unmarshal(encoded, &w.ledger)
}
