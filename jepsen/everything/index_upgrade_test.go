package everything

import (
	"context"
	"slices"
	"testing"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/released"
	"github.com/ringd/ringd/internal/testing/wait"
)

// downgradeWithIndexes takes a member back and forth between this release and the last one without
// member-wide indexes. It is the only owner, so no other can make up for an entry that it lacks.
func downgradeWithIndexes(t *testing.T, programs programs) {
	last := programs.of(t, released.BlobFiles).program("shop")
	present := programs.present.program("shop")
	c := proctest.StartPartitioned(t, 1, 8, proctest.Program(last), proctest.Host(proctest.RandomHost()))
	c.Ctl().Must(t, "bucket-type", "update", "default", "--index", "city")
	bucket := c.Client().Bucket("b")
	var want []string
	for i, program := range []string{last, present, last, present} {
		c.Members[0].Stop()
		startAs(c.Members[0], program)
		c.WaitServing()
		want = append(want, string(rune('a'+i)))
		c.Ctl().Must(t, "put", "b", want[i], `{"city":"Bern"}`)
		c.Ctl().Must(t, "scrub", "start", "--wait") // fails if it finds an entry missing
		var got []string
		wait.For(t, "an answer to the query", func(ctx context.Context) error {
			got = nil
			for m, err := range bucket.Query(ctx, client.Query{Index: "city"}) {
				if err != nil {
					return err
				}
				got = append(got, m.Key)
			}
			return nil
		})
		if !slices.Equal(got, want) {
			t.Fatalf("the matches are %q, want %q", got, want)
		}
	}
}
