package everything

import (
	"context"
	"crypto/rand"
	"errors"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/wait"
)

// idempotent checks that a compare-and-set with a random idempotency key is applied once, and that its retry learns so.
type idempotent struct{ values }

func useIdempotencyKeys(p *place) usage { return idempotent{values{p}} }

func (x idempotent) store(ctx context.Context) error {
	return errors.Join(x.put(ctx, kept, "10"), x.put(ctx, used, "10"))
}

// send repeats a put until it gets the wanted code. Repeating is safe, and that is the feature.
func (x idempotent) send(ctx context.Context, put *ringdv1.PutRequest, want codes.Code) (answer *ringdv1.PutResponse, _ error) {
	err := wait.Poll(ctx, askEvery, func() (err error) {
		answer, err = ringdv1.NewKVClient(x.w.app.Conn()).Put(ctx, put)
		return same("the code of "+status.Convert(err).Message(), status.Code(err), want)
	})
	return answer, err
}

func (x idempotent) check(ctx context.Context) error {
	if _, err := x.has(ctx, kept, "10"); err != nil {
		return err
	}
	read, err := x.bucket().Get(ctx, used)
	if err != nil {
		return err
	}
	put := &ringdv1.PutRequest{
		Key:   &ringdv1.Key{BucketType: x.feature.bucketType, Bucket: []byte(x.name()), Key: []byte(used)},
		Value: []byte("9"), Context: read.Context, IfMatch: true,
		RequestId: []byte(rand.Text() + rand.Text()), Options: &ringdv1.WriteOptions{Delivery: ringdv1.Delivery_DELIVERY_EXACTLY_ONCE},
	}
	later := rand.Text()
	first, errFirst := x.send(ctx, put, codes.OK)
	errLater := x.put(ctx, used, later)
	again, errAgain := x.send(ctx, put, codes.OK)
	put.Value = []byte("8")
	_, errOther := x.send(ctx, put, codes.InvalidArgument)
	_, undone := x.has(ctx, used, later)
	return errors.Join(errFirst, errLater, errAgain, errOther, undone, same("the version that the retry is told", again.GetVersion(), first.GetVersion()))
}
