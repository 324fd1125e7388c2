package settings

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/base/clock"
)

const (
	progressEvery = 500 * time.Millisecond
	// stalledAfter is how long an index build may stall before the reason is shown.
	stalledAfter = 10 * time.Second
)

// indexOfKeys is the name under which the progress of an ordered type is asked for.
const indexOfKeys = ""

// awaitIndexes shows the progress of indexes until they are built.
func awaitIndexes(ctx context.Context, ctl *cli.Session, bucketType string, indexes []string) error {
	c, err := ctl.Connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	for _, index := range indexes {
		if err := awaitIndex(ctx, ctl, c.BucketType(bucketType), index); err != nil {
			return fmt.Errorf("stopped waiting for the index (it was added, and the members continue building it): %w",
				err)
		}
	}
	return nil
}

func awaitIndex(ctx context.Context, ctl *cli.Session, t *client.BucketType, index string) error {
	name := "of keys"
	if index != indexOfKeys {
		name = printing.Name(index)
	}
	for ready, shown := -1, time.Now(); ; {
		p, err := t.IndexProgress(ctx, index)
		if err != nil {
			return err
		}
		if p.Ready != ready || time.Since(shown) > stalledAfter {
			line := fmt.Sprintf("index %s: %d of %d partitions are ready", name, p.Ready, p.Partitions)
			if p.Ready == ready {
				line += "; " + printing.OneLine(p.WaitsFor)
			}
			fmt.Fprintln(ctl.Err, line)
			ready, shown = p.Ready, time.Now()
		}
		if p.Ready == p.Partitions {
			return nil
		}
		if !clock.Sleep(ctx, progressEvery) {
			return ctx.Err()
		}
	}
}

func indexesText(indexes []string) string {
	if len(indexes) == 0 {
		return "none"
	}
	names := make([]string, len(indexes))
	for i, index := range indexes {
		names[i] = printing.Name(index)
	}
	return strings.Join(names, " ") // a comma would make them look like one compound index
}
