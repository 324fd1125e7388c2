package alarms

import (
	"context"
	"crypto/rand"
	"fmt"
	"regexp"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

func growingCollection(t *trial) {
	ringctl := proctest.NewCtl(t.T)
	t.start(2, proctest.Args("--alarm-collection-size", "4MiB", "--memory", "512MiB"))
	proctest.MustChange(t.T, codes.AlreadyExists, func(ctx context.Context) (any, error) {
		return t.client.Admin().CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "history", Separator: "/"}})
	})
	orders, value := t.client.BucketType("history").Bucket("orders"), make([]byte, 1<<20)
	_, _ = rand.Read(value) // never fails
	eachKey := func(write func(ctx context.Context, key string) error) {
		for i := range 30 { // more than a memtable holds
			wait.For(t.T, "a write", func(ctx context.Context) error { return write(ctx, fmt.Sprint("alice/", i)) })
		}
	}
	topShowsOnce := func(figure string) {
		row := regexp.MustCompile(`history +│ orders +│ alice/ +│ +\d │ +` + figure + ` │`)
		wait.For(t.T, "ringctl top", func(ctx context.Context) error {
			out, err := ringctl.Command(ctx, "top", "--addr", t.Members[0].At.GRPC).CombinedOutput()
			if err != nil || len(row.FindAll(out, -1)) != 1 {
				return fmt.Errorf("want one row %v, got %v\n%s", row, err, out)
			}
			return nil
		})
	}
	const rate, size, detail = `[\d.]+`, `[\d.]+ ?Mi?B`, `^a collection of bucket type history takes about \d+ MiB`
	t.show(problem{
		what: "a collection gets 30 MiB, `--alarm-collection-size` is 4 MiB, and one owner restarts", restarts: true,
		cause: func() {
			eachKey(func(ctx context.Context, key string) error {
				_, err := orders.Put(ctx, key, value, client.Overwrite())
				return err
			})
			topShowsOnce(rate)
			t.Members[1].Stop()
			t.Members[1].Start()
		},
		mend: func() {
			topShowsOnce(size)
			eachKey(func(ctx context.Context, key string) error {
				_, err := orders.Delete(ctx, key)
				return err
			})
		},
		raises: []alarm{{"collection_large", "m0", detail}, {"collection_large", "m1", detail}},
	})
}
