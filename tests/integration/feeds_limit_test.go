package integration

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// readersMax is the limit that docs/feeds-reference.md states for 512 MiB.
const readersMax = 1024

// openReader opens a stream, and waits for its first response. The stream stays open until ctx ends. Client.Changes would
// hide a refusal for fifteen seconds.
func openReader(ctx context.Context, c *client.Client) error {
	r := &ringdv1.ChangesRequest{BucketType: "history", Bucket: []byte("limit"), Collection: []byte("c"), FromNow: true}
	stream, err := ringdv1.NewFeedsClient(c.Conn()).Changes(ctx, r)
	if err == nil {
		_, err = stream.Recv()
	}
	return err
}

// openGroupReader is openReader for a reader in a group.
func openGroupReader(ctx context.Context, c *client.Client) error {
	stream, err := ringdv1.NewFeedsClient(c.Conn()).GroupChanges(ctx)
	if err == nil {
		join := &ringdv1.GroupChangesRequest_Join{BucketType: "single", Bucket: []byte("limit"), Group: "g"}
		_ = stream.Send(&ringdv1.GroupChangesRequest{Join: join}) // if it fails, Recv says why
		_, err = stream.Recv()
	}
	return err
}

// On a slow cluster, a stream may end by itself, and leave its place to the reader that should be refused. The test then
// begins again.
func (w world) testReaderLimit(t *testing.T) {
	full, other := w.Member("m3").Client(), w.Member("m2").Client()
	retry(t, func(ctx context.Context) error {
		ofFirst, endFirst := context.WithCancel(ctx)
		defer endFirst()
		errs := make([]error, readersMax)
		var opening sync.WaitGroup
		opening.Go(func() { errs[0] = openReader(ofFirst, full) })
		for i := 1; i < readersMax; i++ {
			opening.Go(func() { errs[i] = openReader(ctx, full) })
			if i%64 == 0 {
				opening.Wait() // admission might refuse more at once
			}
		}
		opening.Wait()
		if err := errors.Join(errs...); err != nil {
			return fmt.Errorf("within the limit: %w", err)
		}
		wantRefusal := func(who string, err error) error {
			if !errors.Is(err, client.ErrOverloaded) || !strings.Contains(err.Error(), "the member serves 1024 readers of change feeds, its limit") {
				return fmt.Errorf("%s gets %v; want a refusal that names the limit", who, err)
			}
			return nil
		}
		if err := errors.Join(
			wantRefusal("one more reader", openReader(ctx, full)),
			wantRefusal("one more reader in a group", openGroupReader(ctx, full)),
			openReader(ctx, other),
		); err != nil {
			return err
		}

		endFirst()
		retry(t, func(context.Context) error { return openReader(ctx, full) }) // the member has to notice the end first
		return wantRefusal("the reader after the one that took the free place", openReader(ctx, full))
	})
}
