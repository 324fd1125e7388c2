package command

import (
	"strings"
	"testing"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/devcluster"
)

func TestBucketsOfAllTypes(t *testing.T) {
	t.Parallel()
	e := startEmbedded(t, devcluster.Alike(1))
	e.ok(words("bucket-type create logs")...)
	e.ok(words("bucket-type create empty")...)
	e.ok(words("put carts k v")...)
	e.ok(words("put --bucket-type logs", "a\tb", "k", "v")...)

	e.prints("carts\n", "buckets")
	e.prints("default\tcarts\nlogs\t\"a\\tb\"\n", "buckets --all-types")
	e.prints(`{"bucket_type":"default","bucket":"carts"}`+"\n"+`{"bucket_type":"logs","bucket":"a\tb"}`+"\n", "buckets --all-types -o json")
	e.fails(exit.Usage, "all-types", words("buckets --all-types --bucket-type logs")...)
	e.fails(exit.Usage, "bucket type default", words("buckets --all-types --r 5")...)

	for _, command := range []string{"get carts k", "keys carts", "keys carts --after a", "count carts", "export --bucket carts"} {
		if _, _, notes := e.run(words(command + " --bucket-type logs")...); !strings.Contains(notes, `but it has in "default"`) {
			t.Errorf("%s in the wrong bucket type says %q", command, notes)
		}
	}

	if code, _, notes := e.run(words("get carts k --context-only --bucket-type logs")...); code != exit.OK || notes != "" {
		t.Errorf("reading the context for a first write: exit code %d, %q", code, notes)
	}

	e.outTerminal = true
	e.prints("default  carts\nlogs     \"a\\tb\"\n", "buckets")
	e.prints("carts\n", "buckets --bucket-type default")
	e.prints(`{"bucket":"carts"}`+"\n", "buckets -o json")

	e.ok(words("bucket-type update logs --feed")...)
	e.ok(words("put --bucket-type feed-groups", strings.Repeat("receipts-", 8), "k", "v")...)
	e.prints(`{"bucket_type":"default","bucket":"carts"}`+"\n"+`{"bucket_type":"logs","bucket":"a\tb"}`+"\n", "buckets --all-types -o json")
}
