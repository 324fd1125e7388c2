package command

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd"
	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/testing/clustertest"
	"github.com/ringd/ringd/internal/testing/redistest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// startWithRedisPort starts a cluster of one member.
func startWithRedisPort(t *testing.T) *devcluster.Cluster {
	return clustertest.Start(t, devcluster.Config{
		Members: devcluster.Alike(1), Partitions: 8,
		Configure: func(c *ringd.Config) { c.Redis = "127.0.0.1:0" },
	})
}

// addMany sends a command with further arguments, which a format makes of the numbers below count. On a busy machine, a
// command of megabytes can miss its deadline. It is then sent again, if the reply says that it was not applied.
func addMany(t *testing.T, c *redistest.Conn, command, format string, count int) {
	t.Helper()
	args := strings.Fields(command)
	for i := range count {
		args = append(args, strings.Fields(fmt.Sprintf(format, i))...)
	}
	var reply resp.Reply
	wait.Until(t, command+" is applied", func() bool {
		reply = c.Call(args...)
		return !strings.HasPrefix(reply.Text, "UNAVAILABLE ")
	})
	if reply.IsError() {
		t.Fatalf("%s: %s", command, reply.Text)
	}
}

// sameReplies checks that two connections get the same replies to commands, which semicolons separate.
func sameReplies(t *testing.T, a, b *redistest.Conn, commands string) {
	t.Helper()
	for line := range strings.SplitSeq(commands, ";") {
		if got, want := a.Do(line), b.Do(line); got != want {
			t.Errorf("%s: got %d bytes %.200s, want %d bytes %.200s", line, len(got), got, len(want), want)
		}
	}
}

// Small keys may be left with pages. Whether they can be exported depends only on their present size.
func TestExportOfSmallRedisKeysWithPages(t *testing.T) {
	t.Parallel()
	cluster, dir := startWithRedisPort(t), t.TempDir()
	s := &session{t: t, env: map[string]string{addrVariable: cluster.Addresses()[0]}}
	c := redistest.Dial(t, cluster.Member("m1").Endpoints().Redis)
	addMany(t, c, "RPUSH {beside}large", "%01000d", 100)
	addMany(t, c, "HSET {beside}hash", "%[1]d %0100[1]d", 150)
	addMany(t, c, "RPUSH trimmed", "%01000d", 100)
	addMany(t, c, "ZADD sorted", "%[1]d %0100[1]d", 500)
	addMany(t, c, "MSET", "{tag}%[1]d %0500[1]d", 100)
	addMany(t, c, "DEL", "{tag}%d", 55)
	c.Talk(`DEL {beside}large => 1
		LTRIM trimmed 0 29 => OK
		PEXPIREAT trimmed 4102444800000 => 1
		ZREMRANGEBYRANK sorted 0 299 => 300`)

	file := filepath.Join(t.TempDir(), "export")
	s.ok("export", "--all", file)
	s.ok("export", "--bucket-type", "redis", "--bucket", "0", file)
	s.ok("import", file, "--bucket-type", "redis", "--bucket", "1")
	copied := redistest.Dial(t, cluster.Member("m1").Endpoints().Redis)
	copied.Talk("SELECT 1 => OK")
	sameReplies(t, copied, c,
		"DBSIZE; HGETALL {beside}hash; LRANGE trimmed 0 -1; PEXPIRETIME trimmed; ZRANGE sorted 0 -1 WITHSCORES; MGET {tag}0 {tag}99")

	s.ok("backup", dir)
	if got := parse(t, s.ok("restore", dir, "-o", "json")); got["written"] != 0.0 || got["kept"] != 0.0 {
		t.Errorf("a restore of what is there: %v", got)
	}
}

func TestBackupOfLargeRedisKeys(t *testing.T) {
	t.Parallel()
	cluster, dir := startWithRedisPort(t), t.TempDir()
	s := &session{t: t, env: map[string]string{addrVariable: cluster.Addresses()[0]}}
	c := redistest.Dial(t, cluster.Member("m1").Endpoints().Redis)
	addMany(t, c, "RPUSH list", "%01000d", 2500)
	addMany(t, c, "HSET hash", "%[1]d %0100[1]d", 500)
	addMany(t, c, "SADD set", "%0100d", 500)
	addMany(t, c, "ZADD sorted", "%[1]d %0100[1]d", 500)
	addMany(t, c, "MSET", "{shrinks}%[1]d %0500[1]d", 100)
	addMany(t, c, "XADD long 1-1", "%[1]d %0500[1]d", 100)
	c.Talk(`XADD short 1-1 k v => 1-1
		XGROUP CREATE long workers 0 => OK
		XCLAIM long workers ann 0 1-1 FORCE JUSTID => [1-1]
		SETRANGE text 1100000 x => 1100001
		PEXPIREAT hash 4102444800000 => 1
		MSET {grows}0 v {grows}deleted v => OK`)
	s.ok("backup", dir)
	addMany(t, c, "MSET", "{grows}%[1]d %0500[1]d", 100)
	addMany(t, c, "DEL {grows}deleted", "{shrinks}%d", 99)
	c.Talk("LSET list 5 changed => OK")
	s.ok("backup", dir)
	s.ok("backup", "verify", dir)
	if got := parse(t, s.ok("restore", dir, "-o", "json")); got["written"] != 0.0 || got["kept"] != 0.0 {
		t.Errorf("a restore of what is there: %v", got)
	}

	const whole = "DBSIZE; LRANGE list 0 -1; HGETALL hash; PEXPIRETIME hash; SMEMBERS set; ZRANGE sorted 0 -1 WITHSCORES; " +
		"XRANGE long - +; XPENDING long workers; XRANGE short - +; GET text; MGET {grows}0 {grows}99 {grows}deleted {shrinks}0 {shrinks}99"
	s.ok("restore", dir, "--bucket-type", "redis", "--bucket", "0", "--into", "1")
	copied := redistest.Dial(t, cluster.Member("m1").Endpoints().Redis)
	copied.Talk("SELECT 1 => OK")
	sameReplies(t, copied, c, whole)

	c.Talk(`DEL hash {grows}99 => 2
		LPUSH list mine => 2501
		MSET {grows}0 mine {grows}deleted mine {shrinks}0 mine {shrinks}99 mine {grows}unknown mine => OK`)
	if _, _, errOut := s.run("restore", dir); strings.Count(errOut, "Redis key list in database 0 keeps") != 1 {
		t.Errorf("the notes are:\n%s", errOut)
	}
	c.Talk("HLEN hash => 500\nLLEN list => 2501\nSTRLEN {grows}99 => 500\nMGET {grows}0 {grows}deleted {shrinks}0 => [mine mine mine]")
	if got := parse(t, s.ok("restore", dir, "--overwrite", "-o", "json")); got["deleted"] != 2.0 {
		t.Errorf("a restore with --overwrite: %v", got)
	}
	c.Talk("GETDEL {grows}unknown => mine")
	sameReplies(t, c, copied, whole)

	t.Run("one key or a prefix", func(t *testing.T) {
		c := redistest.Dial(t, cluster.Member("m1").Endpoints().Redis)
		dir := t.TempDir()
		c.Talk("SELECT 2 => OK\nMSET {t}a old {t}a1 old {t}a2 old {t}b old {t}c old x{u} old y{u} old x old => OK")
		s.ok("backup", dir)
		c.Talk("DEL {t}a2 {t}c x{u} => 3")
		s.ok("backup", dir)
		c.Talk("MSET {t}a new {t}a1 new {t}a2 new {t}b new {t}c new x{u} new y{u} new x new => OK")
		const restore = "restore --overwrite --bucket-type redis --bucket "
		s.ok(words(restore+"2 --key {t}a", dir)...)
		c.Talk("MGET {t}a {t}a1 {t}a2 {t}b {t}c x => [old new new new new new]")
		s.ok(words(restore+"2 --prefix {t}a", dir)...)
		s.ok(words(restore+"2 --prefix x", dir)...)
		c.Talk("MGET {t}a1 {t}b {t}c y{u} x => [old new new new old]\nEXISTS {t}a2 x{u} => 0")
		s.ok(words(restore+"0 --into 3 --key hash", dir)...)
		s.ok(words(restore+"0 --into 3 --key {grows}9", dir)...)
		c.Talk("SELECT 3 => OK\nDBSIZE => 2\nHLEN hash => 500")
	})

	t.Run("inspect knows their names, and other commands say that they don't", func(t *testing.T) {
		redistest.Dial(t, cluster.Member("m1").Endpoints().Redis).Talk("SELECT 4 => OK\nSET greeting hello => OK")
		emptyCopies := func(name string) int {
			return strings.Count(s.ok("inspect", "4", name, "--bucket-type", "redis"), "nothing")
		}
		for _, name := range []string{"greeting", "cd4bed7f:greeting"} {
			if emptyCopies(name) >= emptyCopies("absent") {
				t.Errorf("no owner has %s", name)
			}
		}
		for _, line := range []string{"get 4 greeting", "count 4", "keys 4"} {
			_, _, errOut := s.run(words(line + " --bucket-type redis")...)
			mentions(t, errOut, "the records that store Redis' keys")
		}
	})

	t.Run("other ways refuse", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "export")
		for _, line := range []string{"export --all", "export --bucket-type redis --bucket 0", "export --bucket-type redis-pages --bucket 0"} {
			if code, _, errOut := s.run(words(line, file)...); code == exit.OK || !strings.Contains(errOut, "can't be exported") {
				t.Errorf("%s: exit code %d: %s", line, code, errOut)
			}
		}
		must(os.WriteFile(file, []byte(`{"key":"k","value":"R\u0002"}`), 0o600))
		for _, name := range []string{"redis", "redis-pages"} {
			s.fails(exit.Failed, "piece of a large Redis key", "import", file, "--bucket-type", name, "--bucket", "0")
		}
		s.fails(exit.Precondition, "use FLUSHDB", words("bucket drop 0 --bucket-type redis-pages --yes")...)
		s.fails(exit.Precondition, "delete that type first", words("bucket-type delete redis-pages --yes")...)
		s.fails(exit.Usage, "is not a Redis database", "restore", dir, "--bucket-type", "redis", "--bucket", "0", "--into", "copy")

		refused := 0
		for p := range uint32(8) { // as an earlier ringctl asks
			if _, err := cluster.Member("m1").Client().Scan(t.Context(), &ringdv1.ScanRequest{BucketType: "redis", Partition: p}); err != nil {
				refused++
			}
			if page, err := cluster.Member("m1").Client().Scan(t.Context(), &ringdv1.ScanRequest{BucketType: "redis-pages", Partition: p}); err != nil || len(page.Records) > 0 {
				t.Errorf("pages: %d records, %v", len(page.GetRecords()), err)
			}
		}
		if refused == 0 {
			t.Error("a scan has returned parts that its caller did not ask for")
		}
	})
}
