//go:build nightly

package backups

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
)

// failStore stops the store in the middle of a run, fills it, and has it refuse deletions.
func failStore(w *world) {
	_, release := w.catch(readBack)
	w.store.Kill()
	release()
	w.awaitAlarm("s3://")
	w.must(w.store.Start(w.t.Context()))
	w.awaitRecovery("after the store has stopped")

	// Drafts are small, and still fit.
	w.proxy.inject(func(r request) *refusal {
		if r.step == firstPart || r.step == laterPart || r.step == ownerPart {
			return &refusal{http.StatusInsufficientStorage, "StorageFull"}
		}
		return nil
	})
	w.awaitAlarm("StorageFull")
	w.check("while the store is full")
	w.proxy.inject(nil)
	w.awaitRecovery("after the store was full")

	for _, refused := range []step{deletePart, deleteManifest} {
		var refusals atomic.Int64
		var number atomic.Int64
		w.proxy.inject(func(r request) *refusal {
			if r.step != refused {
				return nil
			}
			refusals.Add(1)
			number.Store(int64(r.number))
			return &refusal{http.StatusForbidden, "AccessDenied"}
		})
		patiently.Until(w.t, "retention has been refused several times", func() bool { return refusals.Load() >= 3 })
		w.awaitRecovery(fmt.Sprint("while the store refuses ", refused))
		// Parts that have lost their manifest stay until they are a day old, but those of further backups have to go.
		_, release := w.catch(deletePart)
		release()
		patiently.For(w.t, "retention to catch up", func(ctx context.Context) error {
			left, err := w.store.Find(ctx, w.prefix, fmt.Sprintf("backups/%06d-*", number.Load()))
			if len(left) > 0 {
				return fmt.Errorf("%v are left", left)
			}
			return err
		})
	}
}

// damageParts spoils the second backup of a chain of three. The first must stay usable, and the members must begin a new
// chain by themselves.
func damageParts(w *world) {
	rewrite := func(change func([]byte) []byte) func(context.Context, string) error {
		return func(ctx context.Context, part string) error {
			content, err := w.store.Get(ctx, part)
			if err != nil {
				return err
			}
			return w.store.Put(ctx, part, change(content))
		}
	}
	for _, damage := range []struct {
		name string
		do   func(ctx context.Context, part string) error
	}{
		{"has a wrong bit", rewrite(func(b []byte) []byte { b[len(b)-20] ^= 1; return b })},
		{"is cut off", rewrite(func(b []byte) []byte { return b[:len(b)-1] })},
		{"is deleted", w.store.Delete},
	} {
		w.awaitBackup()
		w.awaitBackup()
		r, release := w.catch(firstDraft)
		w.check("before the damage")
		before, err := w.list("list")
		w.must(err)
		spoiled := before.Backups[len(before.Backups)-2:]
		parts, err := w.store.Find(w.t.Context(), w.prefix, fmt.Sprintf("parts/%06d-*", spoiled[0].Number))
		w.must(err)
		w.must(damage.do(w.t.Context(), parts[0]))
		for _, b := range spoiled {
			w.spoiled[b.Number] = true
			if restored, err := w.restore(b.Cluster, "--number", fmt.Sprint(b.Number)); err == nil || len(restored) > 0 {
				w.t.Errorf("a part %s, and %v restores %d keys: %v", damage.name, b, len(restored), err)
			}
		}
		w.check("a part " + damage.name)
		release()
		w.awaitRecovery("after a part " + damage.name)
		after, err := w.list("verify")
		w.must(err)
		if i := slices.IndexFunc(after.Backups, func(b *backup) bool { return b.Number >= r.number }); i < 0 || after.Backups[i].Kind != "full" {
			w.t.Fatalf("a part %s, and no full backup follows: %v", damage.name, after.Backups)
		}
	}
}
