package diskfaults

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/internal/cluster"
)

// The functions of this file make one attempt through one member, with default options.

// The sizes of values. A large one goes into a blob file.
const (
	smallBytes = 300
	largeBytes = 6 << 10
)

func kv(m *cluster.Member) ringdv1.KVClient { return ringdv1.NewKVClient(m.Conn()) }

// get reads all keys, from r owners unless r is nil. It judges each answer, even if other reads fail.
func (l *ledger) get(ctx context.Context, m *cluster.Member, r *ringdv1.Count) error {
	var batch ringdv1.BatchGetRequest
	for _, e := range l.Keys {
		request := &ringdv1.GetRequest{Key: e.key()}
		if e.Type != strictType {
			request.R = r
		}
		batch.Requests = append(batch.Requests, request)
	}
	answer, err := kv(m).BatchGet(ctx, &batch)
	var wrong []error
	for i, result := range answer.GetResults() {
		if result.Error != nil {
			err = fmt.Errorf("reading %v: %s", l.Keys[i], result.Error.Message)
		} else if verdict := l.Keys[i].judge(result.Response); verdict != nil {
			wrong = append(wrong, verdict)
		}
	}
	if len(wrong) > 0 {
		return fmt.Errorf("%w (%d of %d keys are wrong)", wrong[0], len(wrong), len(l.Keys))
	}
	return err
}

// list lists the keys of a bucket type, and judges them.
func (l *ledger) list(ctx context.Context, m *cluster.Member, keyType string) error {
	pages, err := kv(m).ListKeys(ctx, &ringdv1.ListKeysRequest{BucketType: keyType, Bucket: []byte(bucket)})
	isListed := map[string]bool{}
	for err == nil {
		var page *ringdv1.ListKeysResponse
		page, err = pages.Recv()
		for _, name := range page.GetKeys() {
			isListed[string(name)] = true
		}
	}
	if !errors.Is(err, io.EOF) {
		return err
	}
	return l.judgeListing(keyType, isListed)
}

// claimAgain tries to create the newest strict key a second time, which has to be refused.
func (l *ledger) claimAgain(ctx context.Context, m *cluster.Member) error {
	names := l.live(strictType)
	e := names[len(names)-1]
	_, err := kv(m).Put(ctx, &ringdv1.PutRequest{Key: e.key(), Value: []byte("second claim"), IfAbsent: true})
	switch status.Code(err) {
	case codes.OK:
		return fmt.Errorf("%w: the name %v was given out twice", errWrongAnswer, e)
	case codes.FailedPrecondition, codes.AlreadyExists:
		return nil
	}
	return err
}

// check judges all keys and objects in every way. Its reads run at the same time, so that one that
// waits does not keep the others from being judged.
func (l *ledger) check(ctx context.Context, m *cluster.Member) error {
	reads := []func() error{
		func() error { return errors.Join(l.get(ctx, m, nil), l.claimAgain(ctx, m)) },
		func() error { return l.query(ctx, m) },
	}
	for _, keyType := range keyTypes {
		reads = append(reads,
			func() error { return l.list(ctx, m, keyType) },
			func() error { return l.readRange(ctx, m, keyType) },
			func() error { return l.count(ctx, m, keyType) })
	}
	for _, o := range l.Objects {
		reads = append(reads, func() error { return o.fetch(ctx, m) })
	}
	errs := make([]error, len(reads))
	var all sync.WaitGroup
	for i, read := range reads {
		all.Go(func() { errs[i] = read() })
	}
	all.Wait()
	return errors.Join(errs...)
}

// create writes a new key. If that fails, the key is never used or judged.
func (l *ledger) create(ctx context.Context, m *cluster.Member, keyType string, size int) error {
	version := l.next()
	e := &entry{Type: keyType, Name: fmt.Sprint("key", version), Bytes: size, Version: version}
	_, err := kv(m).Put(ctx, &ringdv1.PutRequest{
		Key: e.key(), Value: e.value(version), Metadata: metadataOf(version), IfAbsent: keyType == strictType,
	})
	if err == nil {
		l.Keys = append(l.Keys, e)
	} else {
		l.Unjudged++
	}
	return err
}

// replace gives the key another version, or deletes it if that is 0. The caller repeats it until it succeeds.
func (e *entry) replace(ctx context.Context, m *cluster.Member, version int) error {
	read, err := kv(m).Get(ctx, &ringdv1.GetRequest{Key: e.key()})
	if err != nil {
		return err
	}
	isStrict := e.Type == strictType
	if version == 0 {
		_, err = kv(m).Delete(ctx, &ringdv1.DeleteRequest{Key: e.key(), Context: read.Context, IfMatch: isStrict})
	} else {
		_, err = kv(m).Put(ctx, &ringdv1.PutRequest{
			Key: e.key(), Value: e.value(version), Metadata: metadataOf(version), Context: read.Context, IfMatch: isStrict,
		})
	}
	if err == nil {
		e.Version = version
	} else if !isStrict && version != 0 && mayBeApplied(err) {
		e.Repeated = append(e.Repeated, version)
	}
	return err
}

// mayBeApplied reports whether the outcome of a failed write is unknown.
func mayBeApplied(err error) bool {
	for _, detail := range status.Convert(err).Details() {
		if detail, ok := detail.(*ringdv1.ErrorDetail); ok {
			return detail.MaybeApplied
		}
	}
	return true
}

// createType changes the cluster state.
func (l *ledger) createType(ctx context.Context, m *cluster.Member) error {
	name := fmt.Sprint("type", l.next())
	_, err := m.Admin().CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: name}})
	if err == nil {
		l.Types = append(l.Types, name)
	}
	return err
}

// describeState returns a member's ring, settings and bucket types. It fails if a bucket type is missing.
func (l *ledger) describeState(ctx context.Context, m *cluster.Member) (string, error) {
	ring, ringErr := m.Admin().Ring(ctx, &ringdv1.RingRequest{})
	settings, settingsErr := m.Admin().GetSettings(ctx, &ringdv1.GetSettingsRequest{})
	types, typesErr := m.Admin().ListBucketTypes(ctx, &ringdv1.ListBucketTypesRequest{})
	if err := errors.Join(ringErr, settingsErr, typesErr); err != nil {
		return "", err
	}
	for _, name := range l.Types {
		if !slices.ContainsFunc(types.BucketTypes, func(t *ringdv1.BucketType) bool { return t.Name == name }) {
			return "", fmt.Errorf("%s lacks the bucket type %s", m.Name, name)
		}
	}
	return fmt.Sprint(ring.Epoch, ring.Seed, ring.Rows, settings, types), nil
}
