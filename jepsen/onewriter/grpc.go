package onewriter

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/onewriter/model"
)

// grpcError classifies the error of a call by its outcome. Without an error detail, the outcome is
// unknown.
func grpcError(err error) error {
	for _, d := range status.Convert(err).Details() {
		if detail, ok := d.(*ringdv1.ErrorDetail); ok {
			return detailError(detail)
		}
	}
	return err
}

func detailError(d *ringdv1.ErrorDetail) error {
	if d == nil {
		return nil
	}
	said := fmt.Errorf("%v: %s", codes.Code(d.Code), d.Message)
	switch code := codes.Code(d.Code); {
	case d.MaybeApplied:
		return said
	case code == codes.FailedPrecondition:
		return errUnmet
	case code == codes.NotFound && d.Field == "key":
		return errNotFound
	case code == codes.InvalidArgument, code == codes.NotFound:
		return fmt.Errorf("%w: %w", errInvalid, said)
	}
	return fmt.Errorf("%w: %w", errRefused, said)
}

// receive passes on the messages of a stream until it ends.
func receive[T any](stream grpc.ServerStreamingClient[T], err error, take func(*T) error) error {
	for err == nil {
		var message *T
		if message, err = stream.Recv(); err == nil {
			err = take(message)
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return grpcError(err)
}

func (q *request) kv() ringdv1.KVClient { return ringdv1.NewKVClient(q.at.conn) }

func (q *request) protoKey(name string) *ringdv1.Key {
	return &ringdv1.Key{BucketType: q.typ.name, Bucket: []byte(q.name), Key: []byte(name)}
}

func (q *request) protoQuorum() *ringdv1.Count {
	return map[string]*ringdv1.Count{
		"one": {Count: &ringdv1.Count_Number{Number: 1}},
		"all": {Count: &ringdv1.Count_Symbol_{Symbol: ringdv1.Count_ALL}},
	}[q.quorum]
}

func (q *request) protoOptions() *ringdv1.WriteOptions {
	options := &ringdv1.WriteOptions{W: q.protoQuorum(), Delivery: map[deliveryMode]ringdv1.Delivery{
		atMostOnce: ringdv1.Delivery_DELIVERY_AT_MOST_ONCE, exactlyOnce: ringdv1.Delivery_DELIVERY_EXACTLY_ONCE,
	}[q.delivery]}
	if q.timeout != 0 {
		options.Timeout = durationpb.New(q.timeout)
	}
	return options
}

func (q *request) protoID() []byte {
	if q.delivery != exactlyOnce {
		return nil
	}
	if q.idempotencyKey != "" {
		return []byte(q.idempotencyKey)
	}
	return q.id[:]
}

func (q *request) protoPut(key, value string) *ringdv1.PutRequest {
	p := &ringdv1.PutRequest{
		Key:       q.protoKey(key),
		Value:     []byte(value),
		Context:   q.context,
		Options:   q.protoOptions(),
		RequestId: q.protoID(),
		IfAbsent:  q.condition == ifAbsent,
		IfMatch:   q.condition == ifMatch && (!q.impliesMatch || len(q.context) == 0), // an empty context counts as none
	}
	if q.condition == ifExists {
		p.Context = []byte(ringdv1.AnyValue)
		p.IfMatch = true
	}
	if q.ttl == model.Never {
		p.ExpiryUnixMs = new(int64(0))
	} else if q.ttl != 0 {
		p.Ttl = durationpb.New(q.ttl)
	}
	return p
}

func grpcPut(ctx context.Context, q *request) (err error) {
	p := q.protoPut(q.key.name, q.value)
	if q.overwrite {
		_, err = ringdv1.NewValuesClient(q.at.conn).Overwrite(ctx, &ringdv1.OverwriteRequest{
			Key:          p.Key,
			Value:        p.Value,
			Options:      p.Options,
			RequestId:    p.RequestId,
			Ttl:          p.Ttl,
			ExpiryUnixMs: p.ExpiryUnixMs,
		})
	} else {
		_, err = q.kv().Put(ctx, p)
	}
	return grpcError(err)
}

func grpcPipelinePut(ctx context.Context, q *request) error {
	stream, err := q.kv().Pipeline(ctx)
	if err != nil {
		return err
	}
	put := &ringdv1.PipelineRequest{Id: 1, Request: &ringdv1.PipelineRequest_Put{Put: q.protoPut(q.key.name, q.value)}}
	if err := stream.Send(&ringdv1.PipelineRequests{Requests: []*ringdv1.PipelineRequest{put}}); err != nil {
		return err
	}
	for {
		answers, err := stream.Recv()
		if err != nil {
			return err
		}
		if len(answers.Responses) > 0 {
			return detailError(answers.Responses[0].GetError())
		}
	}
}

func grpcDelete(ctx context.Context, q *request) error {
	p := q.protoPut(q.key.name, "")
	_, err := q.kv().Delete(ctx, &ringdv1.DeleteRequest{
		Key:       p.Key,
		Context:   p.Context,
		Options:   p.Options,
		IfMatch:   p.IfMatch,
		RequestId: p.RequestId,
	})
	return grpcError(err)
}

func grpcExpire(ctx context.Context, q *request) error {
	p := q.protoPut(q.key.name, "")
	answer, err := ringdv1.NewValuesClient(q.at.conn).Expire(ctx, &ringdv1.ExpireRequest{
		Key:          p.Key,
		Ttl:          p.Ttl,
		ExpiryUnixMs: p.ExpiryUnixMs,
	})
	if err == nil && !answer.Found {
		return errNotFound
	}
	return grpcError(err)
}

func grpcBatchPut(ctx context.Context, q *request) error {
	var batch ringdv1.BatchPutRequest
	for key, value := range q.values {
		batch.Requests = append(batch.Requests, q.protoPut(key, value))
	}
	answer, err := q.kv().BatchPut(ctx, &batch)
	for i, result := range answer.GetResults() {
		q.failed[string(batch.Requests[i].Key.Key)] = detailError(result.Error)
	}
	return grpcError(err)
}

func grpcRestore(ctx context.Context, q *request) error {
	record := &ringdv1.Record{Key: q.protoKey(q.key.name), Siblings: []*ringdv1.Sibling{{Value: []byte(q.value)}}}
	answer, err := ringdv1.NewRecordsClient(q.at.conn).Restore(ctx, &ringdv1.RestoreRequest{
		Records: []*ringdv1.Record{record}, Overwrite: true, BucketType: q.typ.name, Bucket: []byte(q.name),
	})
	if err != nil {
		return grpcError(err)
	}
	return detailError(answer.Results[0].Error)
}

var protoKinds = map[bucketKind]ringdv1.DataKind{
	counter:  ringdv1.DataKind_DATA_KIND_COUNTER,
	set:      ringdv1.DataKind_DATA_KIND_SET,
	dataMap:  ringdv1.DataKind_DATA_KIND_MAP,
	register: ringdv1.DataKind_DATA_KIND_REGISTER,
	flag:     ringdv1.DataKind_DATA_KIND_FLAG,
}

func protoChange(c model.Change) *ringdv1.Change {
	p := &ringdv1.Change{}
	for _, name := range fieldsOf(c.Path) {
		p.Fields = append(p.Fields, &ringdv1.Field{Kind: protoKinds[fieldKinds[name]], Name: []byte(name)})
	}
	switch c.Verb {
	case model.Increment:
		p.Change = &ringdv1.Change_Increment{Increment: number(c)}
	case model.Add:
		p.Change = &ringdv1.Change_Add{Add: []byte(c.Operand)}
	case model.Remove:
		p.Change = &ringdv1.Change_Remove{Remove: []byte(c.Operand)}
	case model.Assign:
		p.Change = &ringdv1.Change_Assign{Assign: []byte(c.Operand)}
	case model.Enable:
		p.Change = &ringdv1.Change_Enable{Enable: c.Operand == "true"}
	case model.Observe:
		p.Change = &ringdv1.Change_Observe{Observe: []byte(c.Operand)}
	case model.Clear:
		p.Change = &ringdv1.Change_Clear{Clear: true}
	}
	return p
}

// number returns the operand of an increment.
func number(c model.Change) int64 {
	n, _ := strconv.ParseInt(c.Operand, 10, 64) // generateChange has written it
	return n
}

func grpcUpdate(ctx context.Context, q *request) error {
	update := &ringdv1.UpdateRequest{Key: q.protoKey(q.key.name), Options: q.protoOptions(), RequestId: q.protoID()}
	for _, c := range q.changes {
		update.Changes = append(update.Changes, protoChange(c))
	}
	_, err := ringdv1.NewDataTypesClient(q.at.conn).Update(ctx, update)
	return grpcError(err)
}

func grpcIncrement(ctx context.Context, q *request) error {
	answer, err := ringdv1.NewCountersClient(q.at.conn).Increment(ctx, &ringdv1.IncrementRequest{
		Key: q.protoKey(q.key.name), Fields: protoChange(q.changes[0]).Fields, By: number(q.changes[0]),
		Options: q.protoOptions(), RequestId: q.protoID(),
	})
	q.answer = fmt.Sprint(answer.GetCount())
	return grpcError(err)
}

func grpcAcquire(ctx context.Context, q *request) error {
	l, err := ringdv1.NewLocksClient(q.at.conn).Acquire(ctx, &ringdv1.AcquireLockRequest{
		Key: q.protoKey(q.key.name), LeaseId: q.value, Ttl: durationpb.New(q.ttl), Value: []byte(q.value),
	})
	if err != nil {
		return grpcError(err)
	}
	return q.leased(l.Token)
}

func grpcRenew(ctx context.Context, q *request) error {
	_, err := ringdv1.NewLocksClient(q.at.conn).Renew(ctx, &ringdv1.RenewLockRequest{
		Key: q.protoKey(q.key.name), LeaseId: q.value, Token: q.key.lease.token, Ttl: durationpb.New(q.ttl),
	})
	return grpcError(err)
}

func grpcRelease(ctx context.Context, q *request) error {
	answer, err := ringdv1.NewLocksClient(q.at.conn).Release(ctx, &ringdv1.ReleaseLockRequest{
		Key: q.protoKey(q.key.name), LeaseId: q.value, Token: q.key.lease.token,
	})
	if err == nil && !answer.Released {
		return errUnmet
	}
	return grpcError(err)
}

func grpcDrop(ctx context.Context, q *request) error {
	_, err := ringdv1.NewDropsClient(q.at.conn).DropBucket(ctx, &ringdv1.DropBucketRequest{
		BucketType: q.typ.name,
		Bucket:     []byte(q.name),
	})
	return grpcError(err)
}

func grpcDeleteType(ctx context.Context, q *request) error {
	_, err := ringdv1.NewDropsClient(q.at.conn).DeleteBucketType(ctx,
		&ringdv1.DeleteBucketTypeRequest{BucketType: q.typ.name, WithKeys: true})
	return grpcError(err)
}

func (q *request) showSiblings(key string, siblings []*ringdv1.Sibling) {
	for _, s := range siblings {
		if !s.Tombstone {
			q.showValue(key, string(s.Value))
		}
	}
}

func (q *request) showEntry(key string, e *ringdv1.Entry) {
	path := ""
	for _, f := range e.GetFields() {
		path += string(f.Name) + "/"
	}
	switch v := e.GetValue().(type) {
	case *ringdv1.Entry_Counter:
		q.showCount(key, path, int(v.Counter))
	case *ringdv1.Entry_Cardinality:
		q.showCount(key, path, int(v.Cardinality))
	case *ringdv1.Entry_Element:
		q.show(key, path+string(v.Element), "")
	case *ringdv1.Entry_Register:
		q.show(key, path, string(v.Register))
	case *ringdv1.Entry_Flag:
		q.show(key, path, strconv.FormatBool(v.Flag))
	}
}

func (q *request) protoGet(key string) *ringdv1.GetRequest {
	return &ringdv1.GetRequest{Key: q.protoKey(key), R: q.protoQuorum()}
}

func grpcGet(ctx context.Context, q *request) error {
	answer, err := q.kv().Get(ctx, q.protoGet(q.key.name))
	q.context = answer.GetContext()
	q.showSiblings(q.key.name, answer.GetSiblings())
	return grpcError(err)
}

func grpcGetInParts(ctx context.Context, q *request) error {
	stream, err := q.kv().GetInParts(ctx, q.protoGet(q.key.name))
	return receive(stream, err, func(part *ringdv1.GetResponse) error {
		q.context = append(q.context, part.Context...)
		q.showSiblings(q.key.name, part.Siblings)
		return nil
	})
}

func grpcBatchGet(ctx context.Context, q *request) error {
	var batch ringdv1.BatchGetRequest
	for _, k := range q.keys {
		batch.Requests = append(batch.Requests, q.protoGet(k.name))
	}
	answer, err := q.kv().BatchGet(ctx, &batch)
	for i, result := range answer.GetResults() {
		q.failed[q.keys[i].name] = detailError(result.Error)
		q.showSiblings(q.keys[i].name, result.Response.GetSiblings())
	}
	return grpcError(err)
}

func grpcFetch(ctx context.Context, q *request) error { return q.fetch(ctx, q.key.name) }

func (q *request) fetch(ctx context.Context, key string) error {
	for fetch := (&ringdv1.FetchRequest{Key: q.protoKey(key), R: q.protoQuorum(), Limit: pageMax}); ; {
		page, err := ringdv1.NewDataTypesClient(q.at.conn).Fetch(ctx, fetch)
		for _, e := range page.GetEntries() {
			q.showEntry(key, e)
		}
		fetch.Cursor = page.GetCursor()
		if len(fetch.Cursor) == 0 {
			return grpcError(err)
		}
	}
}

func grpcHolder(ctx context.Context, q *request) error {
	answer, err := ringdv1.NewLocksClient(q.at.conn).Holder(ctx,
		&ringdv1.LockHolderRequest{Key: q.protoKey(q.key.name)})
	if answer.GetHeld() {
		q.showValue(q.key.name, string(answer.Value))
	}
	return grpcError(err)
}

func grpcKeys(ctx context.Context, q *request) error {
	stream, err := q.kv().ListKeys(ctx, &ringdv1.ListKeysRequest{
		BucketType: q.typ.name,
		Bucket:     []byte(q.name),
		R:          q.protoQuorum(),
	})
	return receive(stream, err, func(page *ringdv1.ListKeysResponse) (err error) {
		for _, key := range page.Keys {
			err = errors.Join(err, q.showName(string(key)))
		}
		return err
	})
}

func grpcBuckets(ctx context.Context, q *request) error {
	stream, err := q.kv().ListBuckets(ctx, &ringdv1.ListBucketsRequest{BucketType: q.typ.name, R: q.protoQuorum()})
	return receive(stream, err, func(page *ringdv1.ListBucketsResponse) error {
		for _, name := range page.Buckets {
			q.showBucket(string(name))
		}
		return nil
	})
}

func grpcRange(ctx context.Context, q *request) error {
	list := &ringdv1.ListRangeRequest{
		BucketType: q.typ.name, Bucket: []byte(q.name), Prefix: []byte(q.prefix), Reverse: q.reverse,
		Limit: pageMax, Values: !q.typ.kind.isData(), R: q.protoQuorum(),
	}
	if q.after != "" {
		list.Start = []byte(q.after + "\x00")
	}
	for {
		page, err := ringdv1.NewRangesClient(q.at.conn).ListRange(ctx, list)
		for _, it := range page.GetItems() {
			if err := q.showRanged(string(it.Key), func() { q.showSiblings(string(it.Key), it.Siblings) }); err != nil {
				return err
			}
		}
		list.Cursor = page.GetCursor()
		if len(list.Cursor) == 0 {
			return grpcError(err)
		}
	}
}

func grpcCount(ctx context.Context, q *request) error {
	count := &ringdv1.CountKeysRequest{
		BucketType: q.typ.name,
		Bucket:     []byte(q.name),
		Prefix:     []byte(q.prefix),
		R:          q.protoQuorum(),
	}
	for {
		answer, err := ringdv1.NewRangesClient(q.at.conn).CountKeys(ctx, count)
		count.Cursor = answer.GetCursor()
		if len(count.Cursor) == 0 {
			q.count = int(answer.GetTotal().GetKeys())
			return grpcError(err)
		}
	}
}

func grpcScan(ctx context.Context, q *request) error {
	for scan := (&ringdv1.ScanRequest{BucketType: q.typ.name, Bucket: []byte(q.name)}); scan.Partition < partitions; {
		page, err := ringdv1.NewRecordsClient(q.at.conn).Scan(ctx, scan)
		if err != nil {
			return grpcError(err)
		}
		for _, record := range page.Records {
			q.showSiblings(string(record.Key.Key), record.Siblings)
			q.showEntry(string(record.Key.Key), record.Entry)
		}
		scan.Cursor = page.Cursor
		if scan.Cursor == nil {
			scan.Partition++
		}
	}
	return nil
}

func grpcFeed(ctx context.Context, q *request) error {
	stream, err := ringdv1.NewFeedsClient(q.at.conn).Changes(ctx, &ringdv1.ChangesRequest{
		BucketType: q.typ.name,
		Bucket:     []byte(q.name),
	})
	return receive(stream, err, func(batch *ringdv1.ChangesResponse) error {
		for _, c := range batch.Changes {
			err := q.showEvent(ctx, eventOfChange(c), func() { q.showSiblings(string(c.Key), c.Siblings) })
			if err != nil {
				return err
			}
		}
		if batch.CaughtUp {
			return io.EOF
		}
		return nil
	})
}
