package everything

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/clockshift"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/released"
	"github.com/ringd/ringd/internal/testing/wait"
)

const (
	// appUser uses the features. It logs in with a certificate, and has its grants through appRole.
	appUser = "app"
	appRole = "apps"
	// clerk logs in with a password, and may only read the bucket of the feature "users".
	clerk    = "clerk"
	password = "correct horse"
)

// world is a cluster, and the features that are in use on it. An operation may replace the cluster.
type world struct {
	t *testing.T
	*proctest.Cluster
	// release is what new members and ringctl run. Present is the release that is being tested.
	release, present release
	ca               *proctest.CA
	passwordFile     string
	clocks           map[string]*clockshift.Clock // by the member's name
	admin, app       *client.Client

	// places and usages are in the order of features. They are nil for a feature that is not set up yet.
	places []*place
	usages []usage
	// usesCopies says that the features use the copies of their buckets.
	usesCopies bool
	// isAnotherCluster says that the first cluster was lost. Readers of feeds may then be told to begin anew.
	isAnotherCluster bool
	// beganAt is the earlier release that the cluster ran at first, if any.
	beganAt string
}

// newWorld starts three members, and creates the bucket types and accounts for their features. They run the release
// beginsAt, or the present source if that is empty.
func newWorld(t *testing.T, programs programs, beginsAt string) *world {
	w := emptyWorld(t, programs.present)
	w.beganAt = beginsAt
	if beginsAt != "" {
		w.release = programs.of(t, beginsAt)
	}
	w.startCluster(3, 8)
	if w.isSecured() {
		w.createAccounts()
	}
	w.setUpFeatures()
	return w
}

// isSecured reports whether the cluster has TLS and accounts. Only release 0.1 lacks them.
func (w *world) isSecured() bool { return w.beganAt != released.Quorums }

// setUpFeatures begins the use of all features that the cluster's first release has.
func (w *world) setUpFeatures() {
	w.places, w.usages = make([]*place, len(features)), make([]usage, len(features))
	for i, f := range features {
		if f.since == "" || !w.beganBefore(f.since) {
			w.setUp(i)
		}
	}
	w.connect()
}

// emptyWorld returns a world that has no cluster yet.
func emptyWorld(t *testing.T, r release) *world {
	w := &world{t: t, release: r, present: r, ca: proctest.NewCA(t), clocks: map[string]*clockshift.Clock{}}
	w.passwordFile = filepath.Join(t.TempDir(), "password")
	w.must(os.WriteFile(w.passwordFile, []byte(password), 0o600))
	return w
}

func (w *world) createAccounts() {
	w.agree("role", "create", appRole)
	w.agree("user", "create", appUser, "--no-password", "--role", appRole)
	w.agree("user", "create", clerk, "--new-password-file", w.passwordFile)
	w.agree("grant", "--action", "read", "--prefix", usersBucket, "--to", clerk)
}

// setUp begins the use of features[i].
func (w *world) setUp(i int) {
	w.places[i] = w.newPlace(features[i])
	w.usages[i] = features[i].use(w.places[i])
}

// newPlace creates the bucket type of a feature, and allows its use.
func (w *world) newPlace(f feature) *place {
	if f.create != "" {
		w.agree(append([]string{"bucket-type", "create", f.bucketType}, strings.Fields(f.create)...)...)
	}
	if w.isSecured() {
		w.allow(f)
	}
	return &place{w: w, feature: f}
}

// allow sets the grant and the limits of a feature.
func (w *world) allow(f feature) {
	w.agree(append([]string{"grant", "--to-role", appRole}, f.grant()...)...)
	for _, command := range f.limits {
		w.agree(strings.Fields(command)...)
	}
}

// beginNewFeatures sets up the features that the first release has lacked, and stores their data. They need accounts.
func (w *world) beginNewFeatures() {
	if !w.isSecured() {
		return
	}
	for i := range features {
		if w.usages[i] == nil {
			w.setUp(i)
			w.connect()
			w.must(w.usages[i].store(w.t.Context()))
		}
	}
}

// beganBefore reports whether the cluster at first ran a release that is older than the given one.
func (w *world) beganBefore(commit string) bool {
	return w.beganAt != "" && released.Before(w.beganAt, commit)
}

// canBeChecked reports whether the members have the RPCs that usage.check calls. Before release 0.4, the client can only
// fill a cluster.
func (w *world) canBeChecked() bool {
	return w.release == w.present || !w.beganBefore(released.Transactions)
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// startCluster starts a new, empty cluster. The flags are for its founder.
func (w *world) startCluster(members, partitions int, flags ...string) {
	w.Cluster = proctest.Of(w.t)
	for range members {
		w.newMember()
	}
	if w.isSecured() {
		flags = append(flags, "--admin-password-file", w.passwordFile)
	}
	w.Bootstrap(partitions, flags...)
}

// newMember adds a member with a clock of its own, and does not start it.
func (w *world) newMember() *proctest.Process {
	name, dir := fmt.Sprint("m", len(w.clocks)), w.t.TempDir()
	clock, err := clockshift.New(filepath.Join(dir, "offset"))
	w.must(err)
	w.t.Cleanup(func() { _ = clock.Close() })
	w.clocks[name] = clock
	options := []proctest.Option{proctest.Program(w.release.program("shop")), proctest.Wrap(clock.Wrap()...)}
	if w.isSecured() {
		options = append(options, proctest.TLS(w.ca), proctest.Args("--memory", "512MiB"))
	}
	m := proctest.New(w.t, name, filepath.Join(dir, "data"), options...)
	w.Members = append(w.Members, m)
	return m
}

// connect replaces the clients with ones of the members that run now. A member gets other ports with each start.
func (w *world) connect() {
	w.t.Helper()
	for user, c := range map[string]**client.Client{"admin": &w.admin, appUser: &w.app} {
		config := client.DefaultConfig()
		if w.isSecured() {
			config.TLSDir = w.ca.ClientDir(user)
		}
		config.Timeout = proctest.Within // it limits the pages of ranges and queries, whatever their deadline
		wait.For(w.t, user+" to log in", func(ctx context.Context) error {
			connected, err := client.DialConfig(ctx, config, w.Addrs()...)
			if err == nil {
				w.t.Cleanup(func() { _ = connected.Close() })
				*c = connected
			}
			return err
		})
	}
}

// pipe runs ringctl with an input, and returns its output.
func (w *world) pipe(stdin []byte, args ...string) []byte {
	w.t.Helper()
	ctl := w.release.ctl(w.Cluster)
	ctl.Stdin = string(stdin)
	return []byte(ctl.Must(w.t, args...).Stdout)
}

func (w *world) ctl(args ...string) {
	w.t.Helper()
	w.pipe(nil, args...)
}

// agree runs a command of ringctl that changes the cluster state. It repeats the command, because an election can leave its
// outcome unknown. A failed precondition then says that an earlier attempt has taken effect.
func (w *world) agree(args ...string) {
	w.t.Helper()
	isRepeated := false
	wait.For(w.t, "a change to be agreed on", func(context.Context) error {
		r := w.release.ctl(w.Cluster).Run(w.t.Context(), args...)
		if isRepeated && r.Code == exitPrecondition {
			return nil
		}
		isRepeated = true
		return r.Err
	})
}
