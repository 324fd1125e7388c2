package alarms

import (
	"context"
	"fmt"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

func exceededRate(t *trial) {
	t.start(1)
	createType(t.T, t.Cluster, &ringdv1.BucketType{Name: "limited", RequestRate: proto.Uint32(5)})
	kv := proctest.KV(t.T, t.Members[0])
	t.show(problem{
		what: "20 reads a second of a bucket type that allows 5",
		cause: func() {
			startLoad(t.T, 20, 20, func(ctx context.Context, i int) error {
				key := keyOf(i)
				key.BucketType = "limited"
				_, err := kv.Get(ctx, &ringdv1.GetRequest{Key: key})
				return err
			})
		},
		mend: func() {
			raised := &ringdv1.BucketType{Name: "limited", RequestRate: proto.Uint32(1000)}
			wait.For(t.T, "the rate to be raised", func(ctx context.Context) error {
				_, err := t.client.Admin().UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{BucketType: raised})
				return err
			})
		},
		raises: []alarm{{"requests_refused", "m0", "the request_rate of a bucket type is used up"}},
	})
}

// skewedReads keeps the rate of reads the same throughout. Only their keys change.
func skewedReads(t *trial) {
	t.start(1)
	together := t.keysIn(3, 10)
	var spread []*ringdv1.Key
	for i := range 1000 {
		spread = append(spread, keyOf(i))
	}
	var keys atomic.Pointer[[]*ringdv1.Key]
	read := func(these []*ringdv1.Key) func() { return func() { keys.Store(&these) } }
	read(spread)()
	kv := proctest.KV(t.T, t.Members[0])
	const batch = 50
	startLoad(t.T, 1600/batch, 32, func(ctx context.Context, i int) error {
		these, request := *keys.Load(), new(ringdv1.BatchGetRequest)
		for j := range batch {
			request.Requests = append(request.Requests, &ringdv1.GetRequest{Key: these[(i*batch+j)%len(these)]})
		}
		_, err := kv.BatchGet(ctx, request)
		return err
	})
	t.show(problem{
		what:  "1,600 reads a second of one key",
		cause: read(together[:1]), mend: read(spread),
		raises: []alarm{{"hot_key", "m0", `one key gets about \d{3,} of`}},
	})
	t.show(problem{
		what:  "1,600 reads a second of ten keys in one partition",
		cause: read(together), mend: read(spread),
		raises: []alarm{{"hot_partition", "m0", `partition 3 gets about \d{3,} of`}},
	})
}

func blindWrites(t *trial) {
	t.start(1)
	t.put("k", noise(10))
	b := t.client.Bucket(bucket)
	startLoad(t.T, 2, 1, func(ctx context.Context, _ int) error {
		_, err := b.Get(ctx, "k")
		return err
	})
	t.show(problem{
		what: "a key is written 30 times without a context",
		cause: func() {
			for i := range 29 {
				t.put("k", fmt.Append(nil, i))
			}
		},
		mend: func() {
			o, err := b.Get(within(t.T), "k")
			check(t.T, err)
			t.put("k", []byte("merged"), client.Replaces(o.Context))
		},
		raises: []alarm{{"siblings_growing", "m0", `a key with (2[5-9]|30) siblings`}},
	})
}

func leakedConnections(t *trial) {
	t.start(1, proctest.Args("--clients-max", "16"))
	m := t.Members[0]
	credentials := proctest.Credentials(t.T, "")
	var leaker *load
	var leaked []*grpc.ClientConn
	closeAll := func() {
		for _, conn := range leaked {
			_ = conn.Close()
		}
	}
	t.Cleanup(closeAll)
	t.show(problem{
		what: "a client opens a connection for each read, and closes none",
		cause: func() {
			leaker = startLoad(t.T, 5, 1, func(ctx context.Context, i int) error {
				conn, err := grpc.NewClient(m.At.GRPC, grpc.WithTransportCredentials(credentials))
				if err != nil {
					return err
				}
				leaked = append(leaked, conn)
				_, err = ringdv1.NewKVClient(conn).Get(ctx, &ringdv1.GetRequest{Key: keyOf(i)})
				return err
			})
		},
		mend:   func() { leaker.stop(); closeAll() },
		raises: []alarm{{"connections_refused", "m0", `16 connections of kind "client" are open, and the limit is 16`}},
	})
}
