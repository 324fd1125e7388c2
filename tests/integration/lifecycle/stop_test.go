package lifecycle_test

import (
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

// After UNAVAILABLE, which a closed connection means too, a stock client would send the write again.
func TestAStopTellsAStockClientThatItsWriteMayBeApplied(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 2)
	a, b := c.Owner(3, 0), c.Owner(3, 1)
	conn, err := grpc.NewClient(a.Endpoints().GRPC, grpc.WithTransportCredentials(insecure.NewCredentials()))
	expect.NoError(t, err)
	defer conn.Close()
	held := membertest.Hold[replica.Store](t, c.Filters[b])
	k := membertest.KeyIn(a, "default", 3)
	result := wait.Async(func() error {
		return expect.ErrOf(ringdv1.NewKVClient(conn).Put(t.Context(), &ringdv1.PutRequest{
			Key: &ringdv1.Key{Bucket: []byte(k.Bucket), Key: []byte(k.Key)}, Options: &ringdv1.WriteOptions{Timeout: membertest.Patient},
		}))
	})
	wait.Receive(t, "the write at the other owner", held)
	membertest.Stop(t, a)
	expect.RefusedWith(t, wait.Receive(t, "the answer", result), codes.DeadlineExceeded, "")
}
