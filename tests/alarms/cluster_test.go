package alarms

import (
	"context"
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
	"syscall"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/faultfs"
	"github.com/ringd/ringd/internal/testing/proctest"
)

func lostMajority(t *trial) {
	t.start(3)
	kv := proctest.KV(t.T, t.Members[0])
	startLoad(t.T, 10, 10, func(ctx context.Context, i int) error {
		_, err := kv.Put(ctx, &ringdv1.PutRequest{Key: keyOf(i), Value: noise(10)})
		return err
	})
	t.show(problem{
		what:  "two of three members are killed",
		cause: func() { t.Members[1].Kill(); t.Members[2].Kill() },
		mend:  func() { t.Members[1].Start(); t.Members[2].Start() },
		raises: []alarm{
			{"member_unreachable", "m1", "there is no connection"},
			{"member_unreachable", "m2", "there is no connection"},
			{"copies_missing", "", "8 of 8 partitions .* m1.* m2"},
			{"no_leader", "", "among 3 voters.* m1.* m2"},
			{"requests_failing", "m0", "requests have failed.* m1.* m2"},
		},
		restarts: true,
	})
}

func lostForGood(t *trial) {
	t.start(3)
	t.put("k", []byte("v"), client.W(client.All))
	t.show(problem{
		what:  "two of three members are lost for good",
		cause: func() { t.Members[1].Kill(); t.Members[2].Kill() },
		mend: func() {
			if refusal := t.ctl().Run(within(t.T), "remove", "m1"); !strings.Contains(refusal.Stderr, "ringctl recover") {
				t.Errorf("without a leader, remove says: %s", refusal.Output())
			}
			t.awaitAdvice("copies_missing", "m1, m2 .* ringctl recover")
			t.follow("no_leader", "m1, m2 .* ringctl recover")
			const startMore = "start 2 more with `ringd --join (\\S+)`"
			address := regexp.MustCompile(startMore).FindStringSubmatch(t.awaitAdvice("copies_missing", startMore).condition)[1]
			for _, name := range []string{"m3", "m4"} {
				m := proctest.New(t.T, name, t.TempDir(), t.flags())
				m.Start("--join", address)
				t.Members = append(t.Members, m)
			}
			t.follow("copies_missing", "ringctl replace m1 m3 .* ringctl commit")
		},
		raises: []alarm{
			{"member_unreachable", "m1", "there is no connection"},
			{"member_unreachable", "m2", "there is no connection"},
			{"copies_missing", "", "8 of 8 partitions"},
			{"no_leader", "", "among 3 voters"},
		},
		restarts: true,
	})
	t.ctl().Must(t.T, "status", "--wait", "1m")
	if got := t.ctl().Must(t.T, "get", bucket, "k", "--r", "all").Stdout; got != "v" {
		t.Errorf("the value is now %q", got)
	}
}

func lostDisk(t *trial) {
	t.start(3)
	m := t.Members[2]
	t.show(problem{
		what: "one of three members loses its disk",
		cause: func() {
			m.Kill()
			// With the real waits, gossip has given the member up before the alarm is raised.
			slowly(time.Minute).For(t.T, "m2 to be listed as dead", func(context.Context) error {
				if liveness := proctest.Status(t.T, t.Members[0]).Members[2].Liveness; liveness != ringdv1.Member_DEAD {
					return fmt.Errorf("it is %v", liveness)
				}
				return nil
			})
		},
		mend: func() {
			t.follow("member_unreachable", "ringctl replace-disk m2")
			t.awaitAdvice("member_unreachable", "^Start m2 with an empty data directory")
			m.Dir = t.TempDir()
			m.Start("--join", t.Members[0].At.GRPC)
		},
		raises:   []alarm{{"member_unreachable", "m2", "there is no connection"}},
		restarts: true,
	})
}

func lostOneOfFour(t *trial) {
	t.start(4)
	t.show(problem{
		what:     "one of four members is lost for good",
		cause:    t.Members[3].Kill,
		mend:     func() { t.follow("member_unreachable", "replace-disk.* m3 .* ringctl remove m3 ringctl commit$") },
		raises:   []alarm{{"member_unreachable", "m3", "there is no connection"}},
		restarts: true,
	})
}

func noCommit(t *trial) {
	m := proctest.New(t.T, "m0", t.TempDir(), t.flags())
	m.Start("--bootstrap", "--replicas", "1", "--partitions", fmt.Sprint(partitions))
	t.Cluster = proctest.Of(t.T, m)
	t.client = t.Client()
	t.show(problem{
		what:   "nobody commits the first plan",
		cause:  func() {},
		mend:   func() { t.follow("no_owners", "ringctl commit") },
		raises: []alarm{{"no_owners", "", "no plan was committed yet; members: 1"}},
	})
}

func wrongGossipKey(t *trial) {
	key := func(text string) string { return "--gossip-key=" + base64.StdEncoding.EncodeToString([]byte(text)) }
	t.start(3, proctest.Args(key("the original key")))
	m := t.Members[2]
	t.show(problem{
		what:     "a member is restarted with another gossip key",
		cause:    func() { m.Stop(); m.Start(key("a mistaken key..")) },
		mend:     func() { m.Stop(); m.Start() },
		raises:   []alarm{{"gossip_broken", "m2", "refused because of their key"}},
		restarts: true, witness: "m0",
	})
}

func unwritableLog(t *trial) {
	disk := t.startOnFaultyDisk(3)
	var heal func()
	t.show(problem{
		what: "a follower can't write its raft log, and a setting changes",
		cause: func() {
			heal = t.inject(disk, faultfs.Fault{Ops: faultfs.Write, Path: "log.db", Errno: syscall.ENOSPC})
			t.set("siblings_max", "99")
		},
		mend:   func() { heal() },
		raises: []alarm{{"log_behind", "m2", "its raft log has stood still for"}},
	})
}

func unfinishedUpgrade(t *trial) {
	t.patience = min(t.patience, t.patience*t.patience) // the alarm waits far longer than all others
	t.start(2, proctest.Args("--wire-max", "11"))
	upgrade := func(m *proctest.Process) {
		m.Stop()
		m.Args = nil
		t.flags()(m)
		m.Start()
	}
	t.show(problem{
		what:     "only one of two members is restarted without `--wire-max`",
		cause:    func() { upgrade(t.Members[0]) },
		mend:     func() { upgrade(t.Members[1]) },
		raises:   []alarm{{"mixed_versions", "", `protocol 11 at m1`}},
		restarts: true, witness: "m0", longestWait: 30 * time.Minute,
	})
}
