package command

import (
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ringd/ringd"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/clustertest"
	"github.com/ringd/ringd/internal/testing/s3test"
)

// largeKeys make each of eight partitions a segment of a restore, and a table that the store ingests.
const largeKeys = 3200

// largeBackup is a scheduled backup of largeKeys keys in the bucket b of the type t, which has a change feed.
type largeBackup struct {
	store *s3test.Server
	place []string
	seed  uint64
	bytes int64
}

func sessionOf(t *testing.T, c *devcluster.Cluster) embedded {
	return embedded{&session{t: t, in: strings.NewReader(""), env: map[string]string{addrVariable: c.Addresses()[0]}}}
}

func makeLargeBackup(t *testing.T) largeBackup {
	b, key := largeBackup{store: s3test.Start(t)}, filepath.Join(t.TempDir(), "key")
	b.place = []string{b.store.URL(s3test.Bucket, "p"), "--key-file", key, "--credentials-file", b.store.CredentialsFile}
	start(t).ok(words("backup init", b.place...)...)
	c := clustertest.Start(t, devcluster.Config{Members: devcluster.Alike(1), Partitions: 8, Configure: func(c *ringd.Config) {
		c.BackupTo, c.BackupKeyFile, c.BackupCredentialsFile = b.place[0], key, b.store.CredentialsFile
	}})
	e := sessionOf(t, c)
	var lines strings.Builder
	for i := range largeKeys {
		fmt.Fprintf(&lines, `{"key":"k%d","value":"`, i)
		for range 150 {
			lines.WriteString(rand.Text())
		}
		lines.WriteString("\"}\n")
	}
	e.runAll("settings set backup_every 0; bucket-type create t --feed-retention 1h")
	e.in = strings.NewReader(lines.String())
	e.runAll("import - --bucket-type t --bucket b; backup now")
	_, _, notes := e.run(words("backup list", b.place...)...)
	seed := regexp.MustCompile(`--hash-seed (\d+) --partitions 8`).FindStringSubmatch(notes)
	if seed == nil {
		t.Fatalf("backup list names no flags: %s", notes)
	}
	b.seed, _ = strconv.ParseUint(seed[1], 10, 64)
	for _, name := range b.store.Keys(".age") {
		b.store.Change(name, func(content []byte) []byte {
			b.bytes += int64(len(content))
			return content
		})
	}
	must(c.Stop("m1"))
	return b
}

// meter returns a function that says how often the backup has been downloaded since. The store refuses
// downloads beyond the given multiple.
func (b largeBackup) meter(limit float64) (times func() float64) {
	var bytes atomic.Int64
	times = func() float64 { return float64(bytes.Load()) / float64(b.bytes) }
	b.store.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		var first, last int64
		if n, _ := fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-%d", &first, &last); n < 2 {
			return false
		}
		if times() > limit {
			s3test.Refuse(w, http.StatusForbidden, "AccessDenied")
			return true
		}
		bytes.Add(last - first + 1)
		return false
	})
	return times
}

func TestLargeRestores(t *testing.T) {
	t.Parallel()
	b := makeLargeBackup(t)
	c := clustertest.Start(t, devcluster.Config{Members: devcluster.Alike(3), Partitions: 8, HashSeed: b.seed})
	e, state := sessionOf(t, c), filepath.Join(t.TempDir(), "state")
	e.runAll("settings set anti_entropy_every 0")
	place := append(b.place, "--state", state)

	// The first run verifies all, and fails halfway through the records. The second reads only the rest.
	b.meter(1.5)
	e.fails(exit.Failed, "--resume", words("restore --workers 3", place...)...)
	times := b.meter(1)
	if stored, resumed := e.restoreAll("--resume", place); stored+resumed != largeKeys || resumed == 0 || times() > 0.8 {
		t.Errorf("%d records are stored, %d resumed, after %.2f downloads", stored, resumed, times())
	}
	for _, name := range []string{"m1", "m2", "m3"} {
		if !hasIngested(c.Member(name)) {
			t.Errorf("%s has ingested no table", name)
		}
	}
	if _, err := os.Stat(state); err == nil {
		t.Error("the journal is left")
	}
	e.runAll("verify")
	if changes := strings.Count(e.ok(words("changes b --bucket-type t -o json")...), "\n"); changes < largeKeys {
		t.Errorf("the feed has %d changes", changes)
	}

	// An owner misses a restore, and is up again for the next, which finds all records equal at a majority.
	must(c.Stop("m3"))
	const again = "--stream --bucket-type t --bucket b --into copy"
	b.meter(1)
	place = append(place, e.originOf(b.place...))
	b.meter(1.1)
	if stored, _ := e.restoreAll(again, place); stored != largeKeys {
		t.Errorf("%d records are stored while an owner is down", stored)
	}
	must(c.Restart(t.Context(), "m3"))
	b.meter(1.1)
	if got := e.outcomeOf("equal", "restore "+again, place...); got != fmt.Sprint(largeKeys) {
		t.Errorf("%s records are equal", got)
	}
	e.runAll("verify")

	// The listing shows a truncated object, so even --stream writes nothing.
	for _, name := range b.store.Keys(".age") {
		b.store.Change(name, func(content []byte) []byte { return content[:min(len(content), 5<<20)] })
	}
	b.meter(10)
	e.fails(exit.Failed, "nothing was restored", words("restore --stream", place...)...)
}

// restoreAll runs a restore. A record that it has sent again after a timeout is equal, and counts as stored.
func (e embedded) restoreAll(flags string, place []string) (stored, resumed int) {
	var written, equal int
	_, err := fmt.Sscan(e.outcomeOf("written equal resumed", "restore "+flags, place...), &written, &equal, &resumed)
	must(err)
	return written + equal, resumed
}

func hasIngested(m *ringd.Member) bool {
	answer, err := http.Get("http://" + m.Endpoints().HTTP + "/metrics")
	must(err)
	defer answer.Body.Close()
	defer http.DefaultClient.CloseIdleConnections()
	metrics, err := io.ReadAll(answer.Body)
	must(err)
	return regexp.MustCompile(`(?m)^ringd_store_ingests_total\S* [1-9]`).Match(metrics)
}
