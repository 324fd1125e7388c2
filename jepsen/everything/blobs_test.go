package everything

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/released"
	"github.com/ringd/ringd/internal/testing/wait"
)

// downgradeWithBlobFiles takes members with large values back to the last release without blob files, as docs/upgrading-reference.md says.
// The first member skips the preparation, which must lose nothing either.
func downgradeWithBlobFiles(t *testing.T, programs programs) {
	const keys = 40
	valueOf := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, 10<<10) }
	last := programs.of(t, released.Transactions).program("shop")
	present := programs.present.program("shop")
	c := proctest.StartPartitioned(t, 3, 8, proctest.Program(present), proctest.Host(proctest.RandomHost()))
	bucket := c.Client().Bucket("b")
	for i := range keys {
		wait.For(t, "a put", func(ctx context.Context) error {
			_, err := bucket.Put(ctx, fmt.Sprint(i), valueOf(i), client.W(client.All), client.Overwrite())
			return err
		})
	}
	restart := func(m *proctest.Process, program string, args ...string) (blobFiles []string) {
		m.Stop()
		startAs(m, program, args...)
		c.WaitServing()
		blobFiles, _ = filepath.Glob(filepath.Join(m.Dir, "store", "*.blob"))
		return blobFiles
	}
	for _, m := range c.Members {
		if len(restart(m, present)) == 0 { // a start flushes the write-ahead log
			t.Fatalf("%s has no blob file", m.Name)
		}
	}
	restart(c.Members[0], last)
	for _, m := range c.Members[1:] {
		restart(m, present, "--wire-max", "8")
		if left := restart(m, last); len(left) > 0 {
			t.Errorf("the earlier release has found %q", left)
		}
	}
	c.Ctl().Must(t, "repair", "verify") // reads all values at each owner
	for i := range keys {
		wait.For(t, "a get", func(ctx context.Context) error {
			o, err := bucket.Get(ctx, fmt.Sprint(i), client.R(client.All))
			if err == nil && !bytes.Equal(o.Siblings[0].Value, valueOf(i)) {
				t.Errorf("key %d has another value", i)
			}
			return err
		})
	}
}
