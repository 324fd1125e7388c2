//go:build nightly

package backups

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ringd/ringd/client"
)

// interruption stops the member that makes a request. The function that it returns brings the member back.
type interruption func(w *world, r request) (undo func())

// kill lets the store carry out the request, and kills the member before it has the answer.
func kill(w *world, r request) func() {
	r.forward()
	w.Members[r.member].Kill()
	w.check(fmt.Sprint("killed at ", r.step))
	return func() { restartKilled(w.Cluster) }
}

// freeze stops the member while its request is on the way. The request arrives when the member thaws, after others have
// gone on.
func freeze(w *world, r request) func() {
	w.Members[r.member].Signal(syscall.SIGSTOP)
	w.check(fmt.Sprint("frozen at ", r.step))
	return func() {
		r.forward()
		w.Members[r.member].Signal(syscall.SIGCONT)
		w.WaitServing()
	}
}

// catch waits for the next request of a step, and holds it back until release is called. Once it is ready for the request,
// it calls the given causes.
func (w *world) catch(s step, causes ...func()) (r request, release func()) {
	w.t.Helper()
	caught, released := make(chan request, 1), make(chan struct{})
	release = sync.OnceFunc(func() { close(released) })
	w.t.Cleanup(release)
	var isCaught atomic.Bool
	w.proxy.inject(func(r request) *refusal {
		if r.step == s && isCaught.CompareAndSwap(false, true) {
			caught <- r
			<-released
		}
		return nil
	})
	for _, cause := range causes {
		cause()
	}
	select {
	case r = <-caught:
	case <-time.After(patiently.Within):
		w.t.Fatalf("no run has come to %s", s)
	}
	return r, release
}

// atEachStep interrupts a run at each step. The other members have to make the next backup.
func atEachStep(interrupt interruption) func(*world) {
	return func(w *world) {
		for _, s := range []step{firstDraft, firstPart, ownerPart, readBack, manifest, deleteManifest, deletePart} {
			r, release := w.catch(s)
			undo := interrupt(w, r)
			w.awaitBackup()
			undo()
			release()
			w.awaitRecovery(fmt.Sprint("back after ", s))
		}
	}
}

const (
	ballastBucket = "ballast"
	// The ballast fills three and a half parts. It is in one partition, because a checkpoint follows four parts of one owner.
	ballastKeys, ballastValueBytes = 224, 256 << 10
)

// resumeLargeBackups interrupts backups of several parts. Another member has to complete each, and not begin anew.
func resumeLargeBackups(w *world) {
	b := w.Client().Bucket(ballastBucket)
	for _, interrupt := range []interruption{kill, freeze} {
		// The next run waits at its beginning, so that it finds all of the new ballast. The gate also stops a repeated request.
		_, release := w.catch(firstDraft)
		w.proxy.gate.Lock()
		begin := sync.OnceFunc(w.proxy.gate.Unlock)
		w.t.Cleanup(begin)
		release()
		ballast := make(map[string]string)
		for i := 0; len(ballast) < ballastKeys; i++ {
			key := fmt.Sprint(i)
			if b.Partition(key) != b.Partition("0") {
				continue
			}
			value := make([]byte, ballastValueBytes)
			_, _ = rand.Read(value)
			patiently.For(w.t, "a put of ballast", func(ctx context.Context) error {
				_, err := b.Put(ctx, key, value, client.Overwrite())
				return err
			})
			ballast[key] = string(value)
		}
		r, release := w.catch(laterPart, begin)
		interrupted := time.Now()
		undo := interrupt(w, r)
		next := w.awaitBackup()
		if !next.Started.Before(interrupted) {
			w.t.Errorf("%v does not resume run %d, which was interrupted at %s", next, r.number, interrupted.Format(time.StampMilli))
		}
		undo()
		release()
		w.awaitRecovery("after a resumed backup")
		restored, err := w.checkNewCluster(next).read(w.t.Context(), ballastBucket)
		w.must(err)
		for key, value := range ballast {
			if !slices.Equal(restored[key], []string{value}) {
				w.t.Fatalf("the key %s of the ballast is restored with %d values, or with a wrong one", key, len(restored[key]))
			}
		}
	}
}
