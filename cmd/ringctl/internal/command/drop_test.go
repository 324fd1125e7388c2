package command

import (
	"strings"
	"testing"

	"github.com/ringd/ringd/devcluster"
)

func TestDropOfAMistypedBucketSaysSo(t *testing.T) {
	t.Parallel()
	e := startEmbedded(t, devcluster.Alike(1))
	e.runAll("put carts alice milk")
	for bucket, want := range map[string]bool{"crats": true, "carts": false} {
		code, _, errOut := e.run("bucket", "drop", bucket, "--yes")
		if code != 0 || strings.Contains(errOut, "had no keys") != want {
			t.Errorf("%s: %v, %q", bucket, code, errOut)
		}
	}
}
