package onewriter

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/jepsen/onewriter/model"
)

// This file has the writes that need a value to exist, patches, inserts and batches of deletions.

func generatePutIfExists(q *request) model.Effect {
	q.condition = ifExists
	value := q.generateValue()
	return model.IfExists(model.Overwrite(value, q.lifetime()))
}

func generateDeleteIfExists(q *request) model.Effect {
	q.condition = ifExists
	return model.IfExists(model.Erase())
}

// generatePatch generates a patch that changes the field n of a value, and removes a field that no value has.
func generatePatch(q *request) model.Effect {
	n := q.next()
	q.value = fmt.Sprintf(`{"gone":null,"n":%d}`, n)
	q.text = " " + q.value
	q.ttl = pick(q.rng, 0, 0, 0, shortTTL, longTTL)
	if q.ttl != 0 {
		q.tellLifetime()
	}
	effect := model.Patch(valueOf(n), q.ttl)
	if chance(q.rng, 25) {
		q.condition = ifExists
		q.text = q.text + " if it exists"
		return model.IfExists(effect)
	}
	return effect
}

func httpPatch(ctx context.Context, q *request) error {
	_, err := q.httpWrite(ctx, http.MethodPatch, "keys/"+q.key.name, []byte(q.value))
	return err
}

func grpcPatch(ctx context.Context, q *request) error {
	p := q.protoPut(q.key.name, q.value)
	_, err := ringdv1.NewWritesClient(q.at.conn).Patch(ctx, &ringdv1.PatchRequest{
		Key: p.Key, Patch: p.Value, IfMatch: p.Context, Options: p.Options, RequestId: p.RequestId, Ttl: p.Ttl,
	})
	return grpcError(err)
}

func clientPatch(ctx context.Context, q *request) error {
	_, err := q.handle().Patch(ctx, q.key.name, []byte(q.value), q.putOptions()...)
	return clientError(err)
}

func ringctlPatch(ctx context.Context, q *request) error {
	return q.ctlWrite(ctx, q.withTTL("patch", q.name, q.key.name, q.value)...)
}

// generateInsert adds a key to the bucket. Until a member has generated the key, its name is a
// prefix that no other key has.
func generateInsert(q *request) func(*key) model.Effect {
	n := q.next()
	q.key = &key{
		bucket:    q.bucket,
		name:      fmt.Sprintf("c%d/i%d-", n%2, n),
		index:     len(q.keys),
		rng:       fork(q.rng),
		frontEnd:  q.frontEnd,
		isUndrawn: true,
	}
	q.keys = append(q.keys, q.key)
	value := q.generateValue()
	return func(k *key) model.Effect {
		if k != q.key {
			return model.Effect{}
		}
		return model.Overwrite(value, q.lifetime())
	}
}

// matchesName reports whether a read may show k under that name. Nobody knows the whole name after
// an insert whose outcome is unknown.
func (k *key) matchesName(name string) bool {
	if name == k.name {
		return true
	}
	return k.isUndrawn && k.Retired() && strings.HasPrefix(name, k.name)
}

var drawnPart = regexp.MustCompile("^[0-9a-f]{32}$")

// drawn records the key name that a member generated for an insert.
func (q *request) drawn(name string, err error) error {
	if err != nil {
		return err
	}
	if rest, ok := strings.CutPrefix(name, q.key.name); !ok || !drawnPart.MatchString(rest) {
		return fmt.Errorf("%w: the key %q for the prefix %q", errInvalid, name, q.key.name)
	}
	q.key.name = name
	q.key.isUndrawn = false
	return nil
}

func httpInsert(ctx context.Context, q *request) error {
	answer, err := q.httpWrite(ctx, http.MethodPost, "keys", []byte(q.value), "prefix", q.key.name)
	return q.drawn(answer.Key, err)
}

func grpcInsert(ctx context.Context, q *request) error {
	p := q.protoPut(q.key.name, q.value)
	answer, err := ringdv1.NewWritesClient(q.at.conn).Insert(ctx, &ringdv1.InsertRequest{
		BucketType:   q.typ.name,
		Bucket:       p.Key.Bucket,
		Prefix:       p.Key.Key,
		Value:        p.Value,
		Options:      p.Options,
		Ttl:          p.Ttl,
		ExpiryUnixMs: p.ExpiryUnixMs,
	})
	return q.drawn(string(answer.GetKey()), grpcError(err))
}

func clientInsert(ctx context.Context, q *request) error {
	name, _, err := q.handle().Insert(ctx, q.key.name, []byte(q.value), q.putOptions()...)
	return q.drawn(name, clientError(err))
}

func ringctlInsert(ctx context.Context, q *request) error {
	out, err := q.ctl(ctx, q.withTTL("insert", q.name, q.value, "--prefix", q.key.name)...)
	return q.drawn(string(bytes.TrimSpace(out)), err)
}

// batchDeleted returns the keys that a batch deletes. The first key stays, to show that the batch leaves others alone.
func (q *request) batchDeleted() (names []string) {
	for _, k := range q.keys[1:] {
		names = append(names, k.name)
	}
	return names
}

func generateBatchDelete(*request) func(*key) model.Effect {
	return func(k *key) model.Effect {
		if k.index == 0 {
			return model.Effect{}
		}
		return model.Erase()
	}
}

func httpBatchDelete(ctx context.Context, q *request) error {
	var batch []map[string]string
	for _, name := range q.batchDeleted() {
		batch = append(batch, map[string]string{"key": name})
	}
	return q.httpBatch(ctx, q.path("batch/delete"), batch, func(string, jsonItem) {})
}

func grpcBatchDelete(ctx context.Context, q *request) error {
	var batch ringdv1.BatchDeleteRequest
	for _, name := range q.batchDeleted() {
		batch.Requests = append(batch.Requests, &ringdv1.DeleteRequest{Key: q.protoKey(name)})
	}
	answer, err := ringdv1.NewWritesClient(q.at.conn).BatchDelete(ctx, &batch)
	for i, result := range answer.GetResults() {
		q.failed[string(batch.Requests[i].Key.Key)] = detailError(result.Error)
	}
	return grpcError(err)
}

func clientBatchDelete(ctx context.Context, q *request) error {
	var batch []client.DeleteItem
	for _, name := range q.batchDeleted() {
		batch = append(batch, client.DeleteItem{Key: name})
	}
	for i, result := range q.handle().BatchDelete(ctx, batch) {
		q.failed[batch[i].Key] = clientError(result.Err)
	}
	return nil
}

func ringctlBatchDelete(ctx context.Context, q *request) error {
	return q.ctlWrite(ctx, append([]string{"delete", q.name}, q.batchDeleted()...)...)
}
