package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/client"
)

const (
	binaryName = "\xff\x00b"
	// overOnePage is more parts than an owner sends in one answer.
	overOnePage = 1100
)

// TestEveryKindOfDataIsCopied copies three members to one, with a backup and with an export.
func TestEveryKindOfDataIsCopied(t *testing.T) {
	t.Parallel()
	from, dir := newSite(t, 3, 8), t.TempDir()
	from.createEveryType()
	from.agree("bucket-type update default --ttl 1000h --w 2")
	from.agree("settings set siblings_max 77")
	from.writeEveryKind()
	want := from.readEveryKind()
	saved := from.copy("backup", dir)
	from.equal("a backup without changes", from.copy("backup", dir), fmt.Sprint(copied{Records: saved.Records}))

	t.Run("restore", func(t *testing.T) {
		to := newSite(t, 1, 16)
		to.equal("first restore", to.copy("restore", dir), fmt.Sprint(copied{Written: saved.Records}))
		to.equal("second restore", to.copy("restore", dir, from.origin()), fmt.Sprint(copied{Equal: saved.Records}))
		to.equal("data", to.readEveryKind(), want)
		to.equal("has the setting", strings.Contains(to.run("settings"), " 77 "), "true")
		to.equal("has the default TTL", strings.Contains(to.run("bucket-type", "list", "-o", "json"), "3600000s"), "true")
		to.fails("another cluster", "", "backup", dir)
	})
	t.Run("export", func(t *testing.T) {
		from, to, file := from.in(t), newSite(t, 1, 16), filepath.Join(t.TempDir(), "all.jsonl.gz")
		from.run("export", "--all", file)
		to.fails("with --all", "", "import", file)
		to.fails("there is no bucket type", "", "import", "--all", file)
		to.createEveryType()
		for range 2 {
			to.run("import", "--all", file)
			to.equal("data", to.readEveryKind(), want)
		}
		to.equal("lines", from.run("export", "--bucket-type", "gset", "--bucket", "b"), `{"key":"k","element":""}`+"\n")
		counters, wide := to.with("import", "-", "--bucket-type", "counter", "--bucket", "b"), `{"key":"k","counter":-20000000000000000000}`
		counters.fails("another value already", wide)
		counters.pipe(wide, "--overwrite")
		to.equal("counter", to.count(to.bucket("counter", "b"), "k"), "-20000000000000000000")
		counters.fails("wrong kind of value: expected a counter", `{"key":"k","flag":true}`)
		to.fails("not a HyperLogLog", `{"key":"k","hll_b64":"AAAA"}`, "import", "-", "--bucket-type", "hll", "--bucket", "b")
	})
	t.Run("bucket types with other options", func(t *testing.T) {
		to := newSite(t, 1, 8)
		to.agree("bucket-type create set --data map")
		to.agree("bucket-type create one --last-write-wins")
		before := to.run("bucket-type", "list") + to.run("settings")
		to.fails("bucket type set has another data type", "", "restore", dir)
		to.run("restore", dir, "--bucket-type", "one")
		to.equal("configuration", to.run("bucket-type", "list")+to.run("settings"), before)
		to.equal("siblings", to.values(to.bucket("one", binaryName), binaryName), "[second]")
	})
	t.Run("overwrite", func(t *testing.T) {
		s := from.in(t)
		s.put(s.bucket("default", binaryName), binaryName, "third")
		s.update(s.bucket("set", "b"), "k", client.Remove("0007"), client.Add(""), client.Add("0255+"), client.Add("0600+"), client.Add("z"))
		s.update(s.bucket("counter", "b"), "k", client.Increment(5))
		s.update(s.bucket("map", "b"), "k", client.In("new", client.Increment(1)), client.In("n", client.Increment(1)), client.In("off", client.Enable(true)))
		s.update(s.bucket("hll", "b"), "k", client.Observe("new"))
		s.update(s.bucket("register", "b"), "k", client.Assign([]byte("new")))
		s.run("restore", dir, "--overwrite")
		s.equal("data", s.readEveryKind(), want)
	})
	t.Run("a lone owner is away", func(t *testing.T) {
		s := from.in(t)
		s.Members[2].Kill()
		s.fails("reading partition", "", "backup", dir, "--retry-for", "0s")
		s.equal("records", s.copy("backup", dir, "--skip-bucket-type", "one").Records, fmt.Sprint(saved.Records-2))
		s.Members[1].Kill()
		s.fails("reading partition 0 of bucket type all", "", "backup", dir, "--retry-for", "0s")
		s.run("backup", "verify", dir)
	})
}

var plainTypes = []string{"default", "one", "all", "newest"}

func (s site) createEveryType() {
	s.createTypes("set", "gset", "counter", "map", "register", "flag", "hll")
	s.agree("bucket-type create one --n 1")
	s.agree("bucket-type create all --n all")
	s.agree("bucket-type create newest --last-write-wins")
}

func (s site) writeEveryKind() {
	for _, name := range plainTypes {
		b := s.bucket(name, binaryName)
		s.put(b, binaryName, strings.Repeat("\xfe", 5000), client.ContentType("a/b"), client.Metadata(map[string]string{"by": "é"}))
		s.put(b, binaryName, "second", client.WithExpiry(time.Now().Add(time.Hour)))
		s.put(b, "empty", "", client.WithExpiry(time.Time{}))
		s.put(b, "expired", "gone", client.WithExpiry(time.Now().Add(-time.Hour)))
	}
	s.each(overOnePage, 32, func(ctx context.Context, i int) error {
		return s.bucket("set", "b").Set("k").Add(ctx, []string{fmt.Sprintf("%04d", i)}, client.Sloppy(false))
	})
	s.each(overOnePage, 32, func(ctx context.Context, _ int) error {
		return s.bucket("counter", "b").Counter("k").Increment(ctx, 2, client.Deliver(client.ExactlyOnce))
	})
	for key := 'a'; key <= 'z'; key++ { // some are in the partition of k, before and after it
		s.update(s.bucket("counter", "b"), string(key), client.Increment(int64('c'-key)))
	}
	s.update(s.bucket("gset", "b"), "k", client.Add(""))
	s.update(s.bucket("register", "b"), "k", client.Assign([]byte(binaryName)))
	s.update(s.bucket("flag", "b"), "k", client.Enable(true))
	s.update(s.bucket("hll", "b"), "k", client.Observe("a"), client.Observe("b"))
	s.each(20, 1, func(ctx context.Context, i int) error {
		return s.bucket("hll", "b").HyperLogLog("dense").Observe(ctx, keysOfItems(numberedItems(i)), client.Sloppy(false))
	})
	s.update(s.bucket("map", "b"), "k",
		client.In("n", client.Increment(-3)), client.In("n", client.Add(binaryName)), client.In("n\x00", client.Add("")), client.In("off", client.Enable(false)),
		client.In(binaryName, client.In("deep", client.In("n", client.Increment(9)))), client.In("empty", client.Assign(nil)))
}

// readEveryKind returns as text what ordinary reads show of the keys of writeEveryKind.
func (s site) readEveryKind() string {
	ctx := s.t.Context()
	var lines []string
	add := func(v any, err error) {
		text, jsonErr := json.Marshal(v)
		s.check(err, jsonErr)
		lines = append(lines, string(text))
	}
	add(s.bucket("map", "b").Map("k").Value(ctx))
	add(s.bucket("register", "b").Register("k").Value(ctx))
	add(s.bucket("flag", "b").Flag("k").Enabled(ctx))
	add(s.bucket("hll", "b").HyperLogLog("k").Cardinality(ctx))
	add(s.bucket("hll", "b").HyperLogLog("dense").Cardinality(ctx))
	for key := 'a'; key <= 'z'; key++ {
		add(s.count(s.bucket("counter", "b"), string(key)), nil)
	}
	add(s.elements(s.bucket("gset", "b"), "k"), nil)
	add(s.elements(s.bucket("set", "b"), "k"), nil)
	for _, name := range plainTypes {
		for _, key := range []string{binaryName, "empty"} {
			o, err := s.bucket(name, binaryName).Get(ctx, key, client.R(client.Quorum), client.Sloppy(false))
			for i := range o.Siblings {
				o.Siblings[i].Modified = time.Time{}
			}
			slices.SortFunc(o.Siblings, func(a, b client.Sibling) int { return a.Size - b.Size })
			add(o.Siblings, err)
		}
	}
	return strings.Join(lines, "\n")
}
