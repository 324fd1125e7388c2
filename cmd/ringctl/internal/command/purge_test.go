package command

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringd/ringd"
	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/clustertest"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/redistest"
	"github.com/ringd/ringd/internal/testing/remains"
	"github.com/ringd/ringd/internal/testing/wait"
)

// purged is a cluster whose files a test searches. Its members don't look for expired keys by themselves.
type purged struct {
	embedded
	cluster *devcluster.Cluster
	dir     string
}

func startPurged(t *testing.T, members int) purged {
	var p purged
	p.cluster = clustertest.Start(t, devcluster.Config{
		Members: devcluster.Alike(members), Partitions: 8,
		Configure: func(c *ringd.Config) {
			c.Redis = "127.0.0.1:0"
			c.SweepEvery = time.Hour
			if c.Name == "m1" {
				p.dir = filepath.Dir(c.DataDir)
			}
		},
	})
	p.embedded = embedded{&session{t: t, env: map[string]string{addrVariable: p.cluster.Addresses()[0]}}}
	return p
}

// secret returns a text that only the data with the given name has.
func secret(name string) string {
	sum := sha256.Sum256([]byte(name))
	return hex.EncodeToString(sum[:20])
}

// onDisk returns the files that have each of the named secrets, at any member.
func (p purged) onDisk(names ...string) map[string][]string {
	var texts []string
	for _, name := range names {
		texts = append(texts, secret(name))
	}
	found, byName := remains.Find(p.t, vfs.Default, p.dir, texts...), make(map[string][]string)
	for _, name := range names {
		for _, path := range found[secret(name)] {
			relative, _ := filepath.Rel(p.dir, path)
			byName[name] = append(byName[name], relative)
		}
	}
	return byName
}

func (p purged) wantOnDisk(names ...string) {
	p.t.Helper()
	if found := slices.Sorted(maps.Keys(p.onDisk(names...))); len(found) < len(names) {
		p.t.Fatalf("of %q, the search finds only %q", names, found)
	}
}

// wantPurgeOf checks that the named secrets are on a disk before a purge, and on none after it.
func (p purged) wantPurgeOf(names ...string) {
	p.t.Helper()
	p.wantOnDisk(names...)
	mentions(p.t, p.ok(words("purge --wait")...), "purged up to 20")
	for name, files := range p.onDisk(names...) {
		p.t.Errorf("%s is still in %q", name, files)
	}
}

// awaitGone waits until a command finds nothing.
func (p purged) awaitGone(line string) {
	wait.Until(p.t, "nothing is found by "+line, func() bool { return p.answerTo(line) == "nothing" })
}

func TestPurgeLeavesNoErasedValue(t *testing.T) {
	t.Parallel()
	p := startPurged(t, 4)
	p.runAll(`settings set hint_every 100ms anti_entropy_every 0; bucket-type create strict --strict --index email;
		bucket-type create indexed --index email --ordered --feed; bucket-type create everywhere --n all;
		bucket-type create registers --data register`)
	large := func(name string) string { return strings.Repeat("padding ", 2000) + secret(name) }
	document := func(name string) string { return `{"email":"` + secret(name) + `"}` }
	p.ok(words("put b kept", large("kept"))...)
	for _, put := range [][2]string{
		{"put b deleted --w all", secret("deleted")},
		{"put b overwritten --w all", secret("overwritten")},
		{"put b large --w all", large("large")},
		{"put dropped k --w all", secret("dropped")},
		{"put b k --bucket-type strict", document("strict")},
		{"put b replaced --bucket-type strict", document("strict, overwritten")},
		{"put b k --bucket-type indexed", document("indexed")},
		{"put b k --bucket-type everywhere --w all", secret("n=all")},
		{"register assign b k --bucket-type registers", secret("register")},
	} {
		p.ok(words(put[0], put[1])...)
	}
	const eightKeys = "1 2 3 4 5 6 7 8" // each member owns some of them
	for key := range strings.FieldsSeq(eightKeys) {
		p.ok(words("put missed --w all "+key, secret("missed deletion"))...)
	}
	redis := redistest.Dial(t, p.cluster.Member("m1").Endpoints().Redis)
	redis.Talk("SET session " + secret("redis") + " => OK")
	p.ok(words("purge --wait")...) // moves the values into tables and blob files
	if files := p.onDisk("large")["large"]; len(files) != 3 || filepath.Ext(files[0]) != ".blob" {
		t.Errorf("the large value is in %q", files)
	}

	p.runAll("bucket drop dropped --yes")
	expect.NoError(t, p.cluster.Stop("m4"))
	for key := range strings.FieldsSeq(eightKeys) {
		p.ok(words("put hinted "+key, secret("hinted"))...)
	}
	mentions(t, p.ok(words("status")...), "purged      not known: 1 of 4 storage members report no purge")
	expect.NoError(t, p.cluster.Restart(t.Context(), "m4"))
	p.runAll("delete hinted " + eightKeys)
	expect.NoError(t, p.cluster.Stop("m2"))
	p.runAll("settings set hint_bytes_max 0; delete missed " + eightKeys + " --no-sloppy")
	expect.NoError(t, p.cluster.Restart(t.Context(), "m2"))
	p.ok(words("put b recent", secret("recent"))...)
	p.ok(words("put b expired --ttl 1s", secret("expired"))...)
	p.ok(words("put b expired --ttl 1s --bucket-type strict", document("strict, expired"))...)
	p.ok(words("put b siblings", "kept")...)
	p.ok(words("put b siblings --overwrite=false --ttl 1s", secret("expired sibling"))...)
	p.runAll(`delete b deleted large recent; put b overwritten new; delete b k --bucket-type strict;
		put b replaced new --bucket-type strict; delete b k --bucket-type indexed; delete b k --bucket-type everywhere;
		register assign b k new --bucket-type registers`)
	redis.Talk("DEL session => 1")
	p.awaitGone("get b expired")
	p.awaitGone("get b expired --bucket-type strict")
	wait.Until(t, "a sibling has expired", func() bool {
		code, _, _ := p.run(words("get b siblings")...)
		return code == exit.OK
	})

	p.wantPurgeOf("deleted", "overwritten", "large", "missed deletion", "dropped", "strict", "strict, overwritten", "indexed",
		"n=all", "register", "redis", "hinted", "recent", "expired", "strict, expired", "expired sibling")
	p.prints("kept", "get b siblings")
	p.prints(large("kept"), "get b kept")
	mentions(t, p.ok(words("status")...), "purged      up to 20")
}

// A receipt stays for once_window, a Redis reply for 30 seconds, and the name of a key until its tombstone is removed.
func TestPurgeReachesWhatStaysForATime(t *testing.T) {
	t.Parallel()
	p := startPurged(t, 1)
	p.runAll("settings set once_window 10s anti_entropy_every 1s; bucket-type create sets --data set")
	c, err := client.Dial(t.Context(), p.cluster.Addresses()...)
	expect.NoError(t, err)
	defer c.Close()
	began := time.Now()
	expect.NoError(t, expect.ErrOf(ringdv1.NewKVClient(c.Conn()).Put(t.Context(), &ringdv1.PutRequest{
		Key: &ringdv1.Key{Bucket: []byte("b"), Key: []byte("k")}, Value: []byte(secret("receipt")),
		RequestId: []byte(secret("idempotency key")), Return: ringdv1.PutRequest_RETURN_BODY,
		Options: &ringdv1.WriteOptions{Delivery: ringdv1.Delivery_DELIVERY_EXACTLY_ONCE},
	})))
	p.runAll("delete b k; put b " + secret("name") + " value; delete b " + secret("name"))
	p.runAll("set add b s other " + secret("element") + " --bucket-type sets; set remove b s " + secret("element") + " --bucket-type sets")
	redis := redistest.Dial(t, p.cluster.Member("m1").Endpoints().Redis)
	redis.Talk("SET k " + secret("reply") + " => OK\nGETSET k new => " + secret("reply"))
	p.wantOnDisk("name", "element", "reply")
	p.ok(words("purge --wait")...)
	if files := p.onDisk("receipt"); len(files) == 0 && time.Since(began) < 10*time.Second {
		t.Error("the search does not find the receipt")
	}

	p.runAll("settings set purge_every 2s")
	var left map[string][]string
	patient := wait.Limits{Within: 5 * time.Minute, Every: time.Second}
	if !patient.Holds(func() bool { left = p.onDisk("receipt", "name", "element", "reply"); return len(left) == 0 }) {
		t.Errorf("scheduled purges leave %q", left)
	}
}

func TestPurgeReachesRedisKeys(t *testing.T) {
	t.Parallel()
	p := startPurged(t, 4)
	c := redistest.Dial(t, p.cluster.Member("m1").Endpoints().Redis)
	c.Talk("RPUSH list " + secret("element") + " => 1\nHSET hash f " + secret("field") + " => 1\nZADD sorted 1 " + secret("member") + " => 1")
	c.Talk("MSET {large}deleted " + secret("shelved") + " {large}expired " + secret("shelved, expired") + " => OK")
	c.Talk("HSET {large}hash f " + secret("field on a shelf") + " => 1\nRPUSH deleted " + secret("large key") + " => 1")
	addMany(t, c, "RPUSH list", "%01000d", 600)
	addMany(t, c, "RPUSH deleted", "%01000d", 100)
	addMany(t, c, "HSET hash", "%[1]d %0100[1]d", 1000)
	addMany(t, c, "ZADD sorted", "%[1]d %0100[1]d", 1000)
	addMany(t, c, "HSET {large}hash", "%[1]d %0100[1]d", 1000)
	addMany(t, c, "MSET", "{large}%[1]d %0500[1]d", 200)
	c.Talk("LTRIM list 1 -1 => OK\nHDEL hash f => 1\nZREM sorted " + secret("member") + " => 1\nDEL deleted => 1")
	c.Talk("HDEL {large}hash f => 1\nDEL {large}deleted => 1\nPEXPIRE {large}expired 500 => 1")
	c.Talk("SET {small}kept v => OK\nSET {small}expired " + secret("expired in a tag") + " PX 500 => OK")
	for name, size := range map[string]int{"long string": 30_000, "longer string": 300_000} {
		expect.Equal(t, "the reply to SET", c.Call("SET", name, secret(name)+strings.Repeat("x", size), "PX", "500").Text, "OK")
	}
	c.Talk("SET clock v PX 500 => OK")
	wait.Until(t, "the keys have expired", func() bool { return c.Call("EXISTS", "clock").Integer == 0 })

	p.wantPurgeOf("element", "field", "member", "shelved", "shelved, expired", "field on a shelf", "large key", "expired in a tag",
		"long string", "longer string")
	c.Talk("LLEN list => 600\nHLEN hash => 1000\nZCARD sorted => 1000\nHLEN {large}hash => 1000\nGET {small}kept => v\nDBSIZE => 205")
	expect.Equal(t, "fields", len(c.Call("HVALS", "hash").Elements), 1000)
	expect.Equal(t, "elements", len(c.Call("LRANGE", "list", "0", "-1").Elements), 600)
}

// Elements all over large keys are removed or overwritten, so that many pages keep old ones.
func TestPurgeReachesAllPagesOfRedisKeys(t *testing.T) {
	t.Parallel()
	p := startPurged(t, 1)
	c := redistest.Dial(t, p.cluster.Member("m1").Endpoints().Redis)
	const count, apart = 3000, 97
	keys := []struct{ name, add, addOne, remove, removeOne, size string }{
		{"hash", "HSET hash", "%[1]d %[2]s", "HDEL hash", "%[1]d", "HLEN hash"},
		{"values", "HSET values", "%[1]d %[2]s", "HSET values", "%[1]d new", ""},
		{"fields", "HSET fields", "%[2]s v", "HDEL fields", "%[2]s", "HLEN fields"},
		{"set", "SADD set", "%[2]s", "SREM set", "%[2]s", "SCARD set"},
		{"sorted", "ZADD sorted", "%[1]d %[2]s", "ZREM sorted", "%[2]s", "ZCARD sorted"},
		{"shelf", "MSET", "{tag}%[1]d %[2]s", "DEL", "{tag}%[1]d", ""},
	}
	var names []string
	for _, k := range keys {
		add, remove := strings.Fields(k.add), strings.Fields(k.remove)
		for i := range count {
			text := fmt.Sprintf("%0200d", i)
			if i%apart == 0 {
				text = fmt.Sprint(text, secret(k.name))
				remove = append(remove, strings.Fields(fmt.Sprintf(k.removeOne, i, text))...)
			}
			add = append(add, strings.Fields(fmt.Sprintf(k.addOne, i, text))...)
		}
		for _, args := range [][]string{add, remove} {
			wait.Until(t, args[0]+" is applied", func() bool { return !c.Call(args...).IsError() })
		}
		names = append(names, k.name)
	}
	p.wantPurgeOf(names...)
	const left = count - (count+apart-1)/apart
	for _, k := range keys {
		if k.size != "" {
			c.Talk(fmt.Sprint(k.size, " => ", left))
		}
	}
	c.Talk(fmt.Sprint("DBSIZE => ", left+len(keys)-1))
	expect.Equal(t, "values", len(c.Call("HVALS", "values").Elements), count)
	expect.Equal(t, "members", len(c.Call("ZRANGE", "sorted", "0", "-1").Elements), left)
}

// m3 misses deletions as an owner and, for n=all, as the holder of a copy. Only its purge can fetch them.
func TestPurgeOfAMemberThatIsCutOffDoesNotCount(t *testing.T) {
	t.Parallel()
	p := startPurged(t, 4)
	p.runAll("settings set anti_entropy_every 0 hint_bytes_max 0; bucket-type create everywhere --n all")
	const eightKeys = "1 2 3 4 5 6 7 8"
	for key := range strings.FieldsSeq(eightKeys) {
		p.ok(words("put b --w all "+key, secret("owned"))...)
		p.ok(words("put b --w all --bucket-type everywhere "+key, secret("copied"))...)
	}
	expect.NoError(t, p.cluster.Repair(t.Context()))
	p.cluster.Cut("m3")
	p.runAll("delete b " + eightKeys + " --no-sloppy; delete b " + eightKeys + " --no-sloppy --bucket-type everywhere; purge")
	var said *ringdv1.DescribePurgeResponse
	wait.Until(t, "m3 has ended its purge", func() bool {
		said, _ = ringdv1.NewPurgesClient(p.cluster.Member("m3").Client().Conn()).DescribePurge(t.Context(), new(ringdv1.DescribePurgeRequest))
		return said.GetCompleted() > 0 || strings.Contains(said.GetWaitsBecause(), "can't reach m1, m2, m4")
	})
	expect.Equal(t, "purged up to", said.GetPurgedUpToUnixMs(), 0)
	p.wantOnDisk("owned", "copied")
	p.fails(exit.Failed, "member m3 can't be purged", words("purge --wait --patience 0s")...)

	expect.NoError(t, p.cluster.Heal(t.Context()))
	wait.Limits{Within: 5 * time.Minute}.Until(t, "the members have purged again", func() bool {
		return strings.Contains(p.ok(words("status")...), "purged      up to")
	})
	if left := p.onDisk("owned", "copied"); len(left) > 0 {
		t.Errorf("left are %q", left)
	}
}

func TestMemberOfAnEarlierReleaseNeedsAnUpgrade(t *testing.T) {
	s := startReal(t, grpc.StreamInterceptor(func(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
		switch info.FullMethod {
		case ringdv1.Purges_StartPurge_FullMethodName:
			return status.Error(codes.Unimplemented, "unknown service ringd.v1.Purges")
		case ringdv1.GroupOwners_AssignGroup_FullMethodName:
			return status.Error(codes.Unimplemented, "unknown service ringd.v1.GroupOwners")
		case ringdv1.Drops_DeletePrefix_FullMethodName:
			return status.Error(codes.Unimplemented, "unknown method DeletePrefix for service ringd.v1.Drops")
		}
		return handle(server, stream)
	}))
	s.fails(exit.Failed, "member m1 can't be purged: "+exit.UpgradeHint, words("purge --wait")...)
	s.fails(exit.Failed, s.member.address+"); "+exit.UpgradeHint, words("bucket delete b --prefix a --yes")...)
	s.fails(exit.Failed, s.member.address+"); "+exit.UpgradeHint, words("groups assign b --group g --to u")...)
}

func TestPurgeReachesTheRecordsOfJointWrites(t *testing.T) {
	t.Parallel()
	p := startPurged(t, 3)
	p.runAll("bucket-type create strict --strict")
	wait.Until(t, "a transaction was a joint write", func() bool {
		p.runAll("transact --bucket-type strict put b 1 " + secret("joint") + " put b 2 " + secret("joint"))
		return clustertest.Metric(t, p.cluster, "ringd_transaction_joint_total", "m1", "m2", "m3") > 0
	})
	p.runAll("transact --bucket-type strict delete b 1 put b 2 new")
	p.wantPurgeOf("joint")
}

func TestPurgeNamesAMemberThatCantBePurged(t *testing.T) {
	t.Parallel()
	p := startPurged(t, 3)
	p.runAll("put b k --w all " + secret("deleted") + "; delete b k --w all")
	p.wantOnDisk("deleted")
	expect.NoError(t, p.cluster.Stop("m3"))
	p.fails(exit.Failed, "member m3 can't be purged", words("purge --wait")...)
	for _, file := range p.onDisk("deleted")["deleted"] {
		if !strings.HasPrefix(file, "m3") {
			t.Errorf("the value is still in %s", file)
		}
	}

	expect.NoError(t, p.cluster.Restart(t.Context(), "m3"))
	p.runAll("settings set disk_reserve_bytes 1000TiB")
	p.fails(exit.Failed, "member m1 can't be purged", words("purge --wait --patience 1s")...)
}
