package deleting

import (
	"context"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

// RunPrefix has the members delete the keys that r names, and advances r's cursor. Of the config, it uses only
// RetryPolicy and Progress. When ctx ends, it finishes the call that has begun.
func RunPrefix(ctx context.Context, c *client.Client, r *ringdv1.DeletePrefixRequest, config Config) (report Report) {
	began := time.Now()
	for isDone := false; !isDone && report.Stopped == nil; {
		report.Stopped = config.RetryPolicy.Do(ctx, func(ctx context.Context) error {
			got, err := ringdv1.NewDropsClient(c.Conn()).DeletePrefix(ctx, r)
			if err != nil {
				return err
			}
			report.Deleted += int64(got.Deleted)
			config.Progress.Done(int64(got.Deleted), 0)
			r.Cursor = got.Cursor
			isDone = len(got.Cursor) == 0
			return nil
		})
		if ctx.Err() != nil && !isDone {
			report.Stopped = exit.ErrInterrupted
		}
	}
	report.Elapsed = time.Since(began)
	return report
}
