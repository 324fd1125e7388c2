package everything

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// operation is something that happens to a cluster in which all features are in use.
type operation struct {
	name string
	run  func(*world)
	// beginsAt is the earlier release that the cluster runs at first, if any.
	beginsAt string
}

var operations = []operation{
	{name: "backup", run: func(w *world) { w.backUp() }},
	{name: "restore, nothing is missing", run: func(w *world) { w.ctl("restore", w.backUp()) }},
	{name: "restore into a new cluster", run: restoreLostCluster},
	{name: "restore of a scheduled backup", run: restoreScheduled},
	{name: "restore --stream", run: restoreFromPipe},
	{name: "restore --resume", run: resumeRestore},
	{name: "restore --overwrite", run: undoMistakes},
	{name: "restore --bucket", run: restoreDeleted("--bucket")},
	{name: "restore --bucket-type", run: restoreDeleted("--bucket-type")},
	{name: "restore --into", run: restoreAsCopies},
	{name: "move to a new site", run: moveToNewSite},
	{name: "restart", run: restartAll},
	{name: "join", run: join},
	{name: "leave", run: leave},
	{name: "rebuild", run: rebuild},
	{name: "clock ahead", run: wrongClock(2 * time.Hour)},
	{name: "clock behind", run: wrongClock(-2 * time.Hour)},
	{name: "revoked grant", run: revokeGrants},
}

// backUp returns a directory with a full backup and one of changes. The features are in use between the two and
// afterwards, so the backup is older than the last fencing token and the last position of a feed.
func (w *world) backUp() string {
	dir := w.t.TempDir()
	for range 2 {
		w.ctl("backup", dir)
		if w.canBeChecked() {
			w.mustAll("after a backup", usage.check)
		} else {
			w.ctl("put", "changes", rand.Text(), "for the next backup")
		}
	}
	return dir
}

// lose kills all members, and starts an empty cluster of the present release with other partitions. Its services run at
// once, so their background work meets the restore.
func (w *world) lose() {
	for _, m := range w.Members {
		m.Kill()
	}
	w.release, w.isAnotherCluster = w.present, true
	w.startCluster(3, 16)
}

func restoreLostCluster(w *world) {
	dir := w.backUp()
	w.lose()
	w.ctl("restore", dir)
	w.connect()
}

// restoreScheduled has the members make encrypted backups themselves: a full one by their schedule, and one of changes on
// request. As in backUp, the features are in use between the two and afterwards.
func restoreScheduled(w *world) {
	dir, keyFile := w.t.TempDir(), filepath.Join(w.t.TempDir(), "key")
	w.ctl("backup", "init", dir, "--key-file", keyFile)
	for _, m := range w.Members {
		m.Args = append(m.Args, "--backup-to", dir, "--backup-key-file", keyFile)
	}
	restartAll(w)
	monitor := ringdv1.NewMonitorClient(w.admin.Conn())
	wait.For(w.t, "the first scheduled backup", func(ctx context.Context) error {
		health, err := monitor.Health(ctx, new(ringdv1.HealthRequest))
		if err == nil && health.Backups.GetLast() == nil {
			err = fmt.Errorf("the backups' status is {%v}", health.Backups)
		}
		return err
	})
	w.mustAll("after the full backup", usage.check)
	w.ctl("backup", "now")
	w.mustAll("after the backup of changes", usage.check)
	w.lose()
	w.ctl("restore", dir, "--key-file", keyFile)
	w.connect()
}

func restoreFromPipe(w *world) {
	backup := w.pipe(nil, "backup", "-")
	w.mustAll("after the backup", usage.check)
	w.lose()
	w.pipe(backup, "restore", "--stream", "-")
	w.connect()
}

// resumeRestore holds a restore up with the rate limit of one bucket type, and kills it there. A backup is sorted by bucket
// type, so some features are restored by then, and others are not.
func resumeRestore(w *world) {
	const slowType = "middle"
	w.agree("bucket-type", "create", slowType)
	var ballast strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&ballast, `{"key":"%d","value":"v"}`+"\n", i)
	}
	w.pipe([]byte(ballast.String()), "import", "-", "--bucket-type", slowType, "--bucket", "ballast")
	dir := w.backUp()
	w.lose()
	w.agree("bucket-type", "create", slowType, "--request-rate", "1")
	restore := w.release.ctl(w.Cluster).Command(w.t.Context(), "restore", dir)
	w.must(restore.Start())
	wait.For(w.t, "the restore to record its progress", func(context.Context) error {
		_, err := os.Stat(filepath.Join(dir, ".ringctl-restore"))
		return err
	})
	w.must(restore.Process.Kill())
	if restore.Wait() == nil {
		w.t.Fatal("the restore had ended before it was killed")
	}
	w.agree("bucket-type", "update", slowType, "--request-rate", "0")
	w.ctl("restore", dir, "--resume")
	w.connect()
}

func undoMistakes(w *world) {
	dir := w.backUp()
	w.mustAll("making a mistake", usage.spoil)
	w.ctl("restore", dir, "--overwrite", "--users")
}

// restoreDeleted deletes the bucket of each feature, and restores them one by one. The flag chooses how much each restore
// covers.
func restoreDeleted(flag string) func(*world) {
	return func(w *world) {
		dir := w.backUp()
		for _, f := range features {
			w.ctl("bucket", "delete", f.bucket, "--bucket-type", f.bucketType, "--yes")
		}
		for _, f := range features {
			args := []string{"restore", dir, "--bucket-type", f.bucketType}
			if flag == "--bucket" {
				args = append(args, flag, f.bucket)
			}
			w.ctl(args...)
		}
	}
}

// restoreAsCopies restores each bucket under another name. The features go on with the copies.
func restoreAsCopies(w *world) {
	dir := w.backUp()
	for _, f := range features {
		w.ctl("restore", dir, "--bucket-type", f.bucketType, "--bucket", f.bucket, "--into", f.copyName())
	}
	w.mustAll("in the original bucket", usage.check)
	w.usesCopies = true
}

// restart starts stopped members again. Their ports are new, so they are told where another member is.
func (w *world) restart(members ...*proctest.Process) {
	for _, m := range members {
		if others := w.Addrs(); len(others) > 0 {
			m.Start("--join", strings.Join(others, ","))
		} else {
			m.Start()
		}
	}
	w.WaitServing()
	w.connect()
}

func restartAll(w *world) {
	for _, m := range w.Members {
		m.Kill()
	}
	w.restart(w.Members...)
}

// commit carries out the staged changes, and waits until all data has moved.
func (w *world) commit() {
	w.agree("commit", "--yes", "--wait")
}

// addMember starts a further member, which has no partitions yet.
func (w *world) addMember() string {
	m := w.newMember()
	w.restart(m)
	return m.Name
}

func join(w *world) {
	w.agree("join", w.addMember())
	w.commit()
}

func leave(w *world) {
	join(w)
	leaving := w.Members[0]
	w.Members = slices.Clone(w.Members[1:])
	w.agree("leave", leaving.Name)
	w.commit()
	leaving.Ended()
	w.connect()
}

// rebuild replaces a member that is permanently lost. Then it stops another one, so that every majority needs the rebuilt data.
func rebuild(w *world) {
	gone := w.Members[0]
	gone.Kill()
	w.agree("replace", gone.Name, w.addMember(), "--gone")
	w.commit()
	w.Members[1].Stop()
	w.connect()
}

// upgrade follows docs/upgrading.md. The features have to behave after each member.
func upgrade(w *world) {
	w.release = w.present
	for _, m := range w.Members {
		w.mustAll("before "+m.Name+" is upgraded", usage.check)
		m.Stop()
		m.Program = w.present.program("shop")
		w.restart(m)
	}
}

// wrongClock starts a member with a wrong clock. At first only one other member runs, so that no majority of the clocks
// agrees, and clients read. Then the third member is back, and the features have to behave although the clock is still wrong.
func wrongClock(ahead time.Duration) func(*world) {
	return func(w *world) {
		wrong, third := w.Members[0], w.Members[2]
		third.Stop()
		wrong.Stop()
		w.clocks[wrong.Name].Set(ahead)
		w.restart(wrong)
		w.all(func(u usage, ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
			defer cancel()
			return u.look(ctx) // it may fail while nobody knows the time, but it must do no harm
		})
		w.restart(third)
		wait.For(w.t, "the member to notice its wrong clock", func(context.Context) error {
			if warnings := fmt.Sprint(proctest.Status(w.t, wrong).Warnings); !strings.Contains(warnings, "clock") {
				return fmt.Errorf("its warnings are %s", warnings)
			}
			return nil
		})
		w.mustAll("while the clock is wrong", usage.check)
		w.clocks[wrong.Name].Set(0)
	}
}

// revokeGrants takes away the grants of the user who uses the features, and gives them back. Meanwhile every feature has to
// refuse that user, on the connections and streams that are open.
func revokeGrants(w *world) {
	ctx, cancel := context.WithTimeout(w.t.Context(), 2*proctest.Within)
	defer cancel()
	var streams []<-chan error
	for _, u := range w.usages {
		if r, ok := u.(follower); ok {
			streams = append(streams, r.follow(ctx))
		}
	}
	for i, f := range features {
		if !slices.ContainsFunc(features[:i], func(earlier feature) bool { return slices.Equal(earlier.grant(), f.grant()) }) {
			w.agree(append([]string{"revoke", "--from-role", appRole}, f.grant()...)...)
		}
	}
	for _, ended := range streams {
		w.must(refused(<-ended, client.ErrDenied))
	}
	w.mustAll("without a grant", func(u usage, ctx context.Context) error {
		return wait.Poll(ctx, askEvery, func() error { return refused(u.look(ctx), client.ErrDenied) })
	})
	for _, f := range features {
		w.agree(append([]string{"grant", "--to-role", appRole}, f.grant()...)...)
	}
}

// refused returns an error unless err is the wanted one.
func refused(err, want error) error {
	if !errors.Is(err, want) {
		return fmt.Errorf("got %v, want %q", err, want)
	}
	return nil
}
