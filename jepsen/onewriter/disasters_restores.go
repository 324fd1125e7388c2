package onewriter

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"
)

const (
	// archiveType is the bucket type that is restored. No client writes it, so a restore has to bring
	// back exactly what was imported.
	archiveType = "archive"
	// archiveKeys is the number of keys in each of its buckets.
	archiveKeys = 1200
	// archiveRate limits the type's requests per second, so that there is time to interrupt a restore.
	archiveRate = "400"
)

var archiveBuckets = []string{"first", "second"}

// archive is the state of the backup of archiveType, and of its restore.
type archive struct {
	// backup is the directory of the backup, once it was made.
	backup string
	// flags are the options of the type.
	flags []string
	// interrupted is the command of the restore that was interrupted, or nil.
	interrupted []string
}

// backUpArchive fills the archive, and makes a backup of the cluster.
func (r *disasterRun) backUpArchive(ctx context.Context) error {
	var lines bytes.Buffer
	for i := range archiveKeys {
		fmt.Fprintf(&lines, "{\"key\":\"k%d\",\"value\":\"v\"}\n", i)
	}
	file := r.newDir("lines")
	if err := os.WriteFile(file, lines.Bytes(), 0o644); err != nil {
		return err
	}
	for _, bucket := range archiveBuckets {
		if _, err := r.insist(ctx, "import", "-q", file, "--bucket-type", archiveType, "--bucket", bucket); err != nil {
			return err
		}
	}
	r.archive.backup = r.newDir("backup")
	_, err := r.insist(ctx, "backup", r.archive.backup)
	return err
}

// interruptRestore drops the archive's buckets, begins to restore them, and ends ringctl with a signal.
func (r *disasterRun) interruptRestore(ctx context.Context) error {
	a := &r.archive
	if a.interrupted != nil {
		return errNotNow
	}
	if a.backup == "" {
		a.flags = pick(r.rng, plain, lww).flags()
	}
	if err := r.ensureType(ctx, archiveType, a.flags...); err != nil {
		return err
	}
	if a.backup == "" {
		if err := r.backUpArchive(ctx); err != nil {
			return err
		}
	}
	for _, bucket := range archiveBuckets {
		if err := r.dropBucket(ctx, bucket); err != nil {
			return err
		}
	}
	if _, err := r.insist(ctx, "bucket-type", "update", archiveType, "--request-rate", archiveRate); err != nil {
		return err
	}
	a.interrupted = []string{"restore", "-q", a.backup, "--bucket-type", archiveType, "--state", r.newDir("state")}
	a.interrupted = append(a.interrupted, pick(r.rng, nil, nil, []string{"--overwrite"})...)
	if err := r.runAndInterrupt(ctx, append(a.interrupted, "--workers", "1")); err != nil {
		return err
	}
	_, err := r.insist(ctx, "bucket-type", "update", archiveType, "--request-rate", "0")
	return err
}

// runAndInterrupt runs a restore, and sends it a signal after a random time.
func (r *disasterRun) runAndInterrupt(ctx context.Context, args []string) error {
	ctx, cancel := context.WithTimeout(ctx, awaitTimeout)
	defer cancel()
	var said bytes.Buffer
	cmd := r.production.Ctl().Command(ctx, args...)
	cmd.Stdout = &said
	cmd.Stderr = &said
	if err := cmd.Start(); err != nil {
		return err
	}
	signal := pick(r.rng, syscall.SIGINT, syscall.SIGTERM, syscall.SIGKILL)
	after := time.Duration(500+r.rng.IntN(3000)) * time.Millisecond
	timer := time.AfterFunc(after, func() { _ = cmd.Process.Signal(signal) }) // it may have ended
	defer timer.Stop()
	err := cmd.Wait()
	r.recordEvent(nil, "a restore gets %q after %v, and ends with %v: %s", signal, after, err, strings.TrimSpace(said.String()))
	if err == nil {
		return r.checkArchive(ctx)
	}
	return ctx.Err()
}

func (r *disasterRun) dropBucket(ctx context.Context, bucket string) error {
	_, err := r.insist(ctx, "bucket", "drop", bucket, "--bucket-type", archiveType, "--yes")
	return err
}

// isBeingRestored reports whether a restore was interrupted, and the archive's type still exists.
func (r *disasterRun) isBeingRestored(ctx context.Context) bool {
	if r.archive.interrupted == nil {
		return false
	}
	_, err := r.ctl(ctx, r.production, "buckets", "--bucket-type", archiveType)
	return err == nil
}

func (r *disasterRun) dropRestoredBucket(ctx context.Context) error {
	if !r.isBeingRestored(ctx) {
		return errNotNow
	}
	return r.dropBucket(ctx, pick(r.rng, archiveBuckets...))
}

func (r *disasterRun) deleteRestoredType(ctx context.Context) error {
	if !r.isBeingRestored(ctx) {
		return errNotNow
	}
	_, isDone := r.command(ctx, r.production, nil, "bucket-type", "delete", archiveType, "--yes")
	return doneIf(isDone)
}

// resumeRestore repeats the interrupted restore with --resume. If that is refused, the operator starts over.
func (r *disasterRun) resumeRestore(ctx context.Context) error {
	command := r.archive.interrupted
	if command == nil {
		return errNotNow
	}
	r.archive.interrupted = nil
	if _, isDone := r.command(ctx, r.production, nil, append(command, "--resume")...); !isDone {
		if _, err := r.insist(ctx, command...); err != nil {
			return err
		}
	}
	return r.checkArchive(ctx)
}

// checkArchive follows a restore that has exited with 0. All keys have to be there.
func (r *disasterRun) checkArchive(ctx context.Context) error {
	r.report.increment(r.report.Promises, "a restore that exits with 0 has restored everything")
	for _, name := range archiveBuckets {
		var keys int
		err := await(ctx, "the keys of the archive", func(ctx context.Context) error {
			keys = 0
			for _, err := range r.production.Client.BucketType(archiveType).Bucket(name).Keys(ctx) {
				if err != nil {
					return err
				}
				keys++
			}
			return nil
		})
		if err != nil {
			return err
		}
		if keys != archiveKeys {
			r.fail(nil, "a restore exits with 0, and keys are missing",
				fmt.Sprintf("bucket %s has %d of %d keys", name, keys, archiveKeys))
		}
	}
	return nil
}
