package command

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd"
	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/feature/backup/backingup"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/backup/cut"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
	"github.com/ringd/ringd/internal/testing/clustertest"
	"github.com/ringd/ringd/internal/testing/redistest"
	"github.com/ringd/ringd/internal/testing/wait"
)

const (
	inPart           = "may have transactions in part"
	unfinishedBackup = "unfinished.part"
)

var twinKeys = []string{"a", "b", "c", "d", "e", "f"}

// twins is a cluster in which each transaction gives all twinKeys the same new value. All requests go through a gateway.
type twins struct {
	*session
	members *devcluster.Cluster
	client  *client.Client
	redis   *redistest.Conn
	vault   []string
	serial  atomic.Int64
	// restores counts the buckets that were restored into.
	restores int
}

// startTwins starts a gateway and the given number of other members.
func startTwins(t *testing.T, members int) *twins {
	w := &twins{session: &session{t: t, env: map[string]string{}}, vault: []string{t.TempDir(), "--key-file", filepath.Join(t.TempDir(), "key")}}
	w.ok(append(words("backup init"), w.vault...)...)
	w.members = clustertest.Start(t, devcluster.Config{
		Members: append(devcluster.Alike(members), devcluster.Member{Name: "gateway", Gateway: true}), Partitions: 8,
		Configure: func(c *ringd.Config) {
			c.Redis = "127.0.0.1:0"
			c.BackupTo = w.vault[0]
			c.BackupKeyFile = w.vault[2]
		},
	})
	gateway := w.members.Member("gateway")
	w.env[addrVariable] = gateway.Endpoints().GRPC
	w.client = gateway.Client()
	w.redis = redistest.Dial(t, gateway.Endpoints().Redis)
	w.ok(words("bucket-type create twins --strict")...)
	addMany(t, w.redis, "RPUSH large", "%01000d", 1500)
	w.writeBoth()
	return w
}

// writeStrict also creates and deletes the key "odd".
func (w *twins) writeStrict(ctx context.Context) error {
	n := w.serial.Add(1)
	b := w.client.BucketType("twins").Bucket("0")
	ops := []client.Operation{b.DeleteOp("odd")}
	if n%2 == 1 {
		ops[0] = b.PutOp("odd", []byte("yes"))
	}
	for _, key := range twinKeys {
		ops = append(ops, b.PutOp(key, fmt.Append(nil, n)))
	}
	_, err := w.client.Transact(ctx, client.Transaction{Then: ops})
	return err
}

// writeRedis also sets the last element of a list that takes several pages of a scan.
func (w *twins) writeRedis(ctx context.Context) error {
	n := w.serial.Add(2)
	multi := []*ringdv1.RedisCommand{{Arguments: bytes.Fields(fmt.Append(nil, "LSET large -1 ", n))}}
	for _, key := range twinKeys {
		multi = append(multi, &ringdv1.RedisCommand{Arguments: bytes.Fields(fmt.Appendf(nil, "SET %s %d", key, n))})
	}
	got, err := ringdv1.NewRedisClient(w.client.Conn()).Execute(ctx, &ringdv1.RedisRequest{Transactions: []*ringdv1.RedisTransaction{{Commands: multi}}})
	if err == nil && got.Results[0].Error != nil {
		return fmt.Errorf("%v", got.Results[0].Error)
	}
	return err
}

func (w *twins) writeBoth() {
	wait.For(w.t, "a transaction", w.writeStrict)
	wait.For(w.t, "MULTI", w.writeRedis)
}

// backUp makes a full backup in a directory of its own, and calls meanwhile in the middle of each strict type.
func (w *twins) backUp(meanwhile func(bucketType string)) (dir string) {
	h, err := backingup.NewHeader(w.t.Context(), w.client)
	must(err)
	backingup.LeaveOut(&h, nil)
	var out bytes.Buffer
	writer, err := backupfile.NewWriter(&out, h)
	must(err)
	source := records.BulkClient{Client: w.client, RetryPolicy: retry.Policy{RetryFor: time.Minute}, Workers: 1}
	must(backingup.Run(w.t.Context(), cut.Config{Cluster: source}, nil, writer, func(p records.Page) error {
		if name := p.Section.BucketType; p.Last && p.Section.Partition == 3 && (name == "twins" || name == "redis") {
			meanwhile(name)
		}
		return nil
	}))
	return w.dirWith("000001-full.ringbackup", out.Bytes())
}

func (w *twins) dirWith(name string, content []byte) (dir string) {
	dir = w.t.TempDir()
	must(os.WriteFile(filepath.Join(dir, name), content, 0o600))
	return dir
}

// slowPipe calls meanwhile when it gets a backup's first checkpoint.
type slowPipe struct {
	bytes.Buffer
	meanwhile func()
}

func (p *slowPipe) Write(frame []byte) (int, error) {
	if bytes.HasPrefix(frame, []byte("C\x00\x00")) {
		p.meanwhile()
	}
	return p.Buffer.Write(frame)
}

// backUpToPipe runs "ringctl backup -", and calls meanwhile once the backup has begun to read.
func (w *twins) backUpToPipe(meanwhile func()) (code exit.Code, said string, backup []byte) {
	pipe := &slowPipe{meanwhile: sync.OnceFunc(meanwhile)}
	operator := &session{t: w.t, env: w.env, out: pipe}
	code, _, said = operator.run(words("backup - --workers 1")...)
	return code, said, pipe.Bytes()
}

// whyNotWhole returns the mark of the newest backup at a place.
func (w *twins) whyNotWhole(place []string) string {
	all := parse(w.t, w.ok(append(words("backup list -o json"), place...)...))["backups"].([]any)
	last := all[len(all)-1].(map[string]any)
	if last["whole_transactions"] == true {
		return ""
	}
	return last["not_whole_because"].(string)
}

// wantWhole makes a backup and restores it.
func (w *twins) wantWhole(what string, backUp func() (place []string)) (place []string) {
	w.t.Helper()
	place = backUp()
	if why := w.whyNotWhole(place); why != "" {
		w.t.Errorf("%s is marked: %s", what, why)
	}
	w.restores++
	into := fmt.Sprint(w.restores)
	for _, bucketType := range []string{"twins", "redis"} {
		w.ok(append([]string{"restore", "--bucket-type", bucketType, "--bucket", "0", "--into", into}, place...)...)
	}
	get := func(key string) string {
		_, out, _ := w.run("get", "--bucket-type", "twins", into, key)
		return strings.TrimSpace(out)
	}
	w.redis.Do("SELECT " + into)
	var strict []string
	redis := []string{w.redis.Do("LINDEX large 1499")}
	for _, key := range twinKeys {
		strict = append(strict, get(key))
		redis = append(redis, w.redis.Do("GET "+key))
	}
	isOdd := strings.TrimRight(strict[0], "13579") != strict[0]
	strict = slices.Compact(strict)
	redis = slices.Compact(redis)
	if len(strict) > 1 || strict[0] == "" || len(redis) > 1 || isOdd != (get("odd") == "yes") {
		w.t.Errorf("%s restores %q with odd=%q, and %.20q", what, strict, get("odd"), redis)
	}
	return place
}

func (w *twins) wantMarked(dir, why string) {
	w.t.Helper()
	hasAll(w.t, w.whyNotWhole([]string{dir}), why)
	for _, command := range []string{"backup list", "restore --bucket-type twins --bucket 0 --into marked"} {
		_, _, notes := w.run(append(words(command), dir)...)
		hasAll(w.t, notes, inPart, why)
	}
}

// keepWriting sends transactions without a pause, until stop is called.
func (w *twins) keepWriting() (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var writers sync.WaitGroup
	for _, write := range []func(context.Context) error{w.writeStrict, w.writeRedis} {
		writers.Go(func() {
			for ctx.Err() == nil {
				_ = write(context.WithoutCancel(ctx)) // any outcome is whole
			}
		})
	}
	return func() {
		cancel()
		writers.Wait()
	}
}

// The test is not parallel, because transactions have to end within a hold.
func TestBackupsKeepTransactionsWhole(t *testing.T) {
	w := startTwins(t, 4)
	betweenPages := func() []string { return []string{w.backUp(func(string) { w.writeBoth() })} }
	dir := w.wantWhole("a backup with transactions between its pages", betweenPages)[0]

	file, err := os.ReadFile(filepath.Join(dir, "000001-full.ringbackup"))
	must(err)
	w.in = bytes.NewReader(file)
	_, _, notes := w.run(words("restore - --stream --bucket-type twins --bucket 0 --into streamed")...)
	hasAll(t, notes, inPart, "--stream")

	w.wantWhole("a manual backup of changes", func() []string {
		defer w.keepWriting()()
		w.ok("backup", dir)
		return []string{dir}
	})
	w.wantWhole("a scheduled backup", func() []string {
		defer w.keepWriting()()
		w.ok("backup", "now")
		return w.vault
	})

	w.ok(words("settings set backup_whole_transactions off")...)
	w.wantMarked(w.backUp(func(string) {}), "backup_whole_transactions")
	w.ok(words("settings set backup_whole_transactions on")...)

	// The second attempt reads no section for the first time. One of the two transactions deletes "odd".
	for range 2 {
		w.wantWhole("a resumed backup", func() []string {
			first, err := os.ReadFile(filepath.Join(betweenPages()[0], "000001-full.ringbackup"))
			must(err)
			dir := w.dirWith(unfinishedBackup, first)
			wait.For(t, "a transaction", w.writeStrict)
			w.writeBoth()
			wait.For(t, "a transaction", w.writeStrict)
			w.ok("backup", dir, "--resume")
			return []string{dir}
		})
		hasAll(t, w.ok("get", "--bucket-type", "twins", fmt.Sprint(w.restores), "a"), fmt.Sprint(w.serial.Load()))
	}

	code, said, backup := w.backUpToPipe(func() {
		w.ok(words("bucket-type create late --strict")...)
		wait.For(t, "a transaction", func(ctx context.Context) error {
			_, err := w.client.Transact(ctx, client.Transaction{Then: []client.Operation{
				w.client.BucketType("late").Bucket("0").PutOp("a", nil), w.client.BucketType("twins").Bucket("other").PutOp("a", nil),
			}})
			return err
		})
	})
	if code != exit.Failed {
		t.Errorf("a backup that lacks a part of a transaction exits with %d", code)
	}
	hasAll(t, said, "can't keep transactions whole", "bucket type late")
	w.fails(exit.Failed, "", "restore", w.dirWith("000001-full.ringbackup", backup))

	w.wantWhole("a backup during which most owners restart", func() []string {
		return []string{w.backUp(func(bucketType string) {
			if bucketType == "twins" {
				must(w.members.Stop("m2"))
				must(w.members.Restart(t.Context(), "m2"))
				w.writeBoth()
				must(w.members.Stop("m3"))
			}
		})}
	})
	w.wantWhole("a backup while a member is down", betweenPages)
	must(w.members.Restart(t.Context(), "m3"))

	w.wantWhole("a backup during moves", func() []string {
		defer w.keepWriting()()
		code, said, backup := w.backUpToPipe(func() {
			w.ok(words("leave m4")...)
			w.ok(words("commit --yes --wait --every 100ms")...)
		})
		if code != exit.OK {
			t.Fatal(said)
		}
		return []string{w.dirWith("000001-full.ringbackup", backup)}
	})
}
