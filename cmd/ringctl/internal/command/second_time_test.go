package command

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/redistest"
)

// kindsOfData has the flags of each kind of bucket type, and the commands that write the key k of bucket b.
var kindsOfData = map[string]struct{ flags, write string }{
	"plain":    {"", "put b k v"},
	"latest":   {"--last-write-wins", "put b k v"},
	"strict":   {"--strict", "put b k v"},
	"counter":  {"--data counter", "counter increment b k 7"},
	"set":      {"--data set", "set add b k x y"},
	"register": {"--data register", "register assign b k v"},
	"flag":     {"--data flag", "flag enable b k"},
	"hll":      {"--data hll", "hll observe b k x y"},
}

// Values are imported with a default TTL. Then the type loses its TTL, and the same file or a backup brings them for good.
func TestImportAndRestoreOverValuesThatExpire(t *testing.T) {
	t.Parallel()
	all, backups := startEmbedded(t, devcluster.Alike(1)), t.TempDir()
	for kind, k := range kindsOfData {
		all.runAll("bucket-type create " + kind + " " + k.flags)
		all.runAll(k.write, "--bucket-type", kind)
	}
	all.runAll("backup", backups)
	for kind := range kindsOfData {
		t.Run(kind, func(t *testing.T) {
			e := all.sub(t)
			exported := func(bucket string) string { return e.ok(words("export - --bucket", bucket, "--bucket-type", kind)...) }
			want := exported("b")
			file := write(t, filepath.Join(t.TempDir(), "b.jsonl"), want)
			cases := []struct{ bucket, ttl, again string }{
				{"expired", "1ms", "import " + file + " --bucket"},
				{"expiring", "1h", "import " + file + " --bucket"},
				{"overwritten", "1ms", "import " + file + " --overwrite --bucket"},
				{"restored", "1ms", "restore " + backups + " --bucket b --into"},
				{"replaced", "1ms", "restore " + backups + " --overwrite --bucket b --into"},
			}
			for _, c := range cases {
				e.runAll("bucket-type update "+kind+" --ttl", c.ttl)
				e.runAll("import "+file+" --bucket", c.bucket, "--bucket-type", kind)
				for c.ttl == "1ms" && exported(c.bucket) != "" { // each export takes some of that time
				}
				e.runAll("bucket-type update " + kind + " --ttl 0")
				if c.bucket == "expiring" && (kind == "latest" || kind == "strict") {
					// A client may have set the expiry, so it is protected like the value.
					before := exported(c.bucket)
					e.fails(exit.Failed, "expires earlier", words(c.again, c.bucket, "--bucket-type", kind)...)
					if got := exported(c.bucket); got != before {
						t.Errorf("the import has changed\n%sto\n%s", before, got)
					}
					c.again = "import " + file + " --overwrite --bucket"
				}
				e.runAll(c.again, c.bucket, "--bucket-type", kind)
				if got := exported(c.bucket); got != want {
					t.Errorf("bucket %s has\n%swant\n%s", c.bucket, got, want)
				}
			}
		})
	}
}

func TestImportShortensNoValuesLifeWithoutOverwrite(t *testing.T) {
	t.Parallel()
	e := startEmbedded(t, devcluster.Alike(1))
	for kind, k := range kindsOfData {
		exported := func(bucket string) string { return e.ok(words("export - --bucket", bucket, "--bucket-type", kind)...) }
		e.runAll("bucket-type create " + kind + " " + k.flags)
		e.runAll(k.write, "--bucket-type", kind)
		withoutExpiry := strings.ReplaceAll(exported("b"), `,"expiry":"never"`, "")
		again := "import " + write(t, filepath.Join(t.TempDir(), "b.jsonl"), withoutExpiry) + " --bucket-type " + kind + " --bucket"
		e.runAll("bucket-type update " + kind + " --ttl 720h")
		e.runAll(again, "long")
		e.runAll("bucket-type update " + kind + " --ttl 1h")
		for _, bucket := range []string{"long", "b"} {
			before := exported(bucket)
			e.runAll(again, bucket)
			if got := exported(bucket); got != before {
				t.Errorf("%s: the import has changed\n%sto\n%s", kind, before, got)
			}
			e.runAll(again, bucket, "--overwrite")
			if kind != "hll" && exported(bucket) == before { // an import only merges into a HyperLogLog
				t.Errorf("%s: --overwrite has kept\n%s", kind, before)
			}
		}
	}

	// One sibling's default TTL must not bring the other's earlier expiry along.
	e.runAll("put siblings k b --ttl 720h --bucket-type plain")
	before := e.ok(words("export - --bucket siblings --bucket-type plain")...)
	soon := time.Now().Add(time.Hour).Format(time.RFC3339)
	file := write(t, filepath.Join(t.TempDir(), "b.jsonl"), `{"key":"k","siblings":[{"value":"a"},{"value":"b","expiry":"`+soon+`"}]}`)
	e.runAll("import " + file + " --bucket siblings --bucket-type plain")
	mentions(t, e.ok(words("export - --bucket siblings --bucket-type plain")...), parse(t, before)["expiry"].(string))
}

func TestImportSaysThatAnEntryKeepsItsEarlierExpiry(t *testing.T) {
	t.Parallel()
	e := startEmbedded(t, devcluster.Alike(1))
	e.runAll("bucket-type create set --data set --ttl 1h")
	e.runAll("set add b k x --bucket-type set")
	lasting := `{"key":"k","element":"x","expiry":"never"}` + "\n"
	again := "import " + write(t, filepath.Join(t.TempDir(), "b.jsonl"), lasting) + " --bucket-type set"
	e.fails(exit.Failed, "expires earlier", words(again)...)
	e.runAll(again, "--overwrite")
	if got := e.ok(words("export - --bucket b --bucket-type set")...); got != lasting {
		t.Errorf("exported %s", got)
	}
}

func TestImportOverwriteAddsToSetsAndHyperLogLogs(t *testing.T) {
	t.Parallel()
	e := startEmbedded(t, devcluster.Alike(1))
	for _, c := range []struct{ kind, first, since, question, want string }{
		{"hll", "hll observe other k a", "hll observe b k b c d", "hll value b k", "4"},
		{"set", "set add other k a", "set add b k b c", "set members b k", "a b c"},
		{"counter", "counter increment other k 7", "counter increment b k 100", "counter value b k", "7"},
		{"register", "register assign other k old", "register assign b k new", "register value b k", "old"},
		{"flag", "flag disable other k", "flag enable b k", "flag value b k", "false"},
	} {
		file := filepath.Join(t.TempDir(), "b.jsonl")
		e.runAll("bucket-type create "+c.kind+" --data", c.kind)
		e.runAll(strings.Join([]string{c.first, c.since, "export --bucket other " + file}, ";"), "--bucket-type", c.kind)
		for range 2 {
			e.runAll("import --overwrite "+file, "--bucket-type", c.kind)
			if got := e.answerTo(c.question, "--bucket-type", c.kind); got != c.want {
				t.Errorf("%s: got %s, want %s", c.question, got, c.want)
			}
		}
	}
}

// Redis' keys with one {tag} share a record. Each of them fares as the table of restores in docs/backup-reference.md says.
func TestRestoreOverwritesOnlyTheRedisKeysThatItKnows(t *testing.T) {
	t.Parallel()
	cluster := startWithRedisPort(t)
	e, dir := embedded{&session{t: t, env: map[string]string{addrVariable: cluster.Addresses()[0]}}}, t.TempDir()
	redis := redistest.Dial(t, cluster.Member("m1").Endpoints().Redis)
	redis.Talk("MSET {a}changed saved {a}deleted saved {b}deleted saved untagged saved => OK")
	e.runAll("backup", dir)
	redis.Talk("DEL {a}deleted {b}deleted untagged => 3")
	e.runAll("backup", dir)
	redis.Talk("SET {a}later saved => OK")
	e.runAll("backup", dir)
	redis.Talk(`MSET {a}changed mine {a}deleted mine {b}deleted mine untagged mine => OK
		MSET {a}unknown mine {b}unknown mine b mine {untagged}unknown mine => OK
		DEL {a}later => 1`)
	for _, want := range []string{"1 2 0", "0 0 3"} {
		if got := e.outcomeOf("written deleted equal", "restore --overwrite --bucket-type redis", dir); got != want {
			t.Errorf("the records that were written, deleted and equal are %s, want %s", got, want)
		}
		redis.Talk(`GET {a}changed => saved
			GET {a}later => saved
			EXISTS {a}deleted {b}deleted untagged => 0
			EXISTS {a}unknown {b}unknown b {untagged}unknown => 4`)
	}
}
