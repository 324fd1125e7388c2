package http_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// No test of this package runs in parallel, so this one may change a setting of the shared member.
func TestKeysOutliveALowerLimit(t *testing.T) {
	ctx := t.Context()
	setLimit := func(bytes string) {
		_, err := grpc.Admin().UpdateSettings(context.WithoutCancel(ctx),
			&ringdv1.UpdateSettingsRequest{Values: map[string]string{"key_bytes_max": bytes}})
		must(t, err)
	}
	name, long, huge := fresh()+strings.Repeat("b", 300), strings.Repeat("k", 300), strings.Repeat("k", 70<<10)
	fed, strict := grpc.BucketType("fed").Bucket(name), grpc.BucketType("strict").Bucket(name)
	set := grpc.BucketType("sets").Bucket(name).Set(long)
	defer setLimit("1KiB")
	setLimit("128KiB")
	for _, b := range []*client.Bucket{fed, strict} {
		for _, key := range []string{long, huge} {
			_, err := b.Put(ctx, key, []byte("old"))
			must(t, err)
		}
	}
	must(t, set.Add(ctx, []string{long, "milk"}))
	setLimit("200")

	wantRefused := func(err error) {
		t.Helper()
		if !errors.Is(err, client.ErrInvalid) || !strings.Contains(err.Error(), "key_bytes_max") {
			t.Errorf("got %.300v, want a refusal that names key_bytes_max", err)
		}
	}
	send(t, "GET /v1/types/fed/buckets/"+name+"/changes?follow=false", "").is(200, long)
	_, err := grpc.Transact(ctx, client.Transaction{Then: []client.Operation{strict.GetOp(long), strict.GetOp(huge)}})
	must(t, err)
	for _, b := range []*client.Bucket{fed, strict} {
		var listed []int
		for item, err := range b.Range(ctx, client.Range{Start: long}) {
			must(t, err)
			listed = append(listed, len(item.Key))
		}
		equal(t, "the lengths of the keys", listed, []int{len(long), len(huge)})
		for _, key := range []string{long, huge} {
			found, err := b.Get(ctx, key)
			must(t, err)
			_, err = b.Put(ctx, key, []byte("new"), client.Replaces(found.Context))
			must(t, err)
			_, err = b.Delete(ctx, key)
			must(t, err)
			_, err = b.Get(ctx, key)
			equal(t, "the key is gone", errors.Is(err, client.ErrNotFound), true)
			_, err = b.Put(ctx, key, []byte("again"))
			wantRefused(err)
		}
		must(t, b.Drop(ctx))
	}
	must(t, set.Remove(ctx, []string{long}))
	has, err := set.Contains(ctx, long)
	must(t, err)
	equal(t, "the set has the removed element", has, false)
	wantRefused(set.Add(ctx, []string{long}))
	must(t, set.Clear(ctx))
}
