package integration

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/client"
)

const addOne = `[{"op":"increment","path":"","value":1}]`

func (b bank) testFunctionUpdates(t *testing.T) {
	in, ctx := b.bucket(t), t.Context()
	expiry := time.Now().Add(time.Hour).Truncate(time.Millisecond)
	for _, key := range []string{"kept", "given"} {
		need(in.Put(ctx, key, []byte("old"), client.ContentType("text/plain"),
			client.Metadata(map[string]string{"by": "alice"}), client.WithExpiry(expiry)))(t)
	}
	wantError(t, b.RunTransaction(ctx, func(tx *client.Tx) error {
		return errors.Join(
			tx.Update(in, "kept", []byte("first")),
			tx.Update(in, "kept", []byte("new")),
			tx.Update(in, "absent", []byte("new")),
			tx.Update(in, "given", []byte("new"),
				client.Metadata(map[string]string{"by": "bob"}), client.WithExpiry(expiry.Add(time.Hour))))
	}), nil, "")
	for key, want := range map[string]client.Sibling{
		"kept":   {ContentType: "text/plain", Metadata: map[string]string{"by": "alice"}, Expiry: expiry},
		"given":  {ContentType: "text/plain", Metadata: map[string]string{"by": "bob"}, Expiry: expiry.Add(time.Hour)},
		"absent": {},
	} {
		wantValue(t, in, key, "new")
		got := need(in.Get(ctx, key))(t).Siblings[0]
		if got.ContentType != want.ContentType || got.Metadata["by"] != want.Metadata["by"] || !got.Expiry.Equal(want.Expiry) {
			t.Errorf("%s has %+v, want %+v", key, got, want)
		}
	}
}

func (b bank) testFunctionPatches(t *testing.T) {
	in, ctx := b.bucket(t), t.Context()
	need(in.Put(ctx, "n", []byte("1")))(t)
	need(in.Put(ctx, "user", []byte(`{"a":1}`)))(t)
	var n, user *client.Patched
	wantError(t, b.RunTransaction(ctx, func(tx *client.Tx) error {
		user = tx.Patch(in, "user", []byte(`{"b":2}`))
		n = tx.JSONPatch(in, "n", []byte(addOne), client.ReturnBody())
		tx.Put(in, "other", []byte("v"))
		return nil
	}), nil, "")
	if made := string(need(n.Value())(t)); made != "2" || len(user.Siblings) > 0 {
		t.Errorf("the patches have returned %s and %v", made, user.Siblings)
	}
	wantValue(t, in, "user", `{"a":1,"b":2}`)

	for words, c := range map[string]struct {
		then func(*client.Tx)
		want error
	}{
		"operations[1]": {func(tx *client.Tx) { tx.JSONPatch(in, "user", []byte(addOne)) }, client.ErrPrecondition},
		"value_bytes_max": {func(tx *client.Tx) {
			tx.Patch(in, "user", []byte(`{"c":"`+strings.Repeat("v", 1<<20-8)+`"}`))
		}, client.ErrInvalid},
		"only write": {func(tx *client.Tx) { tx.Delete(in, "n") }, client.ErrInvalid},
		"can't read": {func(tx *client.Tx) { _, _ = tx.Get(in, "n") }, client.ErrInvalid},
	} {
		wantError(t, b.RunTransaction(ctx, func(tx *client.Tx) error {
			tx.JSONPatch(in, "n", []byte(addOne))
			c.then(tx)
			return nil
		}), c.want, words)
	}
	wantValue(t, in, "n", "2")
}

func (b bank) testFunctionOnce(t *testing.T) {
	in, ctx := b.bucket(t), t.Context()
	errSoldOut := errors.New("sold out")
	sell := func(tx *client.Tx) error {
		if _, err := tx.Get(in, "stock"); err != nil {
			return errSoldOut
		}
		tx.Delete(in, "stock")
		return nil
	}
	_, err := b.RunTransactionOnce(ctx, "sale", sell)
	wantError(t, err, errSoldOut, "")
	need(in.Put(ctx, "stock", []byte("1")))(t)
	if need(b.RunTransactionOnce(ctx, "sale", sell))(t) || !need(b.RunTransactionOnce(ctx, "sale", sell))(t) {
		t.Error("only the call after the commit is a repeat")
	}

	// Another transaction can't pass for a repeat, even if it fails.
	other := b.BucketType("bank").Bucket(t.Name() + " of another tenant")
	for _, f := range []func(*client.Tx) error{
		func(tx *client.Tx) error { return tx.Update(other, "stock", []byte("1")) },
		func(tx *client.Tx) error { tx.Put(in, "refund", []byte("1")); return nil },
		func(tx *client.Tx) error {
			tx.Put(in, "stock", []byte("1"))
			tx.Put(in, "refund", []byte("1"))
			return nil
		},
		func(tx *client.Tx) error { _, err := tx.Get(other, "stock"); return err },
		func(tx *client.Tx) error { _, err := tx.GetAll(in, "stock", "refund"); return err },
	} {
		_, err = b.RunTransactionOnce(ctx, "sale", f)
		wantError(t, err, client.ErrInvalid, "another transaction")
	}
	_, err = in.Get(ctx, "refund")
	wantError(t, err, client.ErrNotFound, "")

	// The second call commits while the first one is running.
	need(in.Put(ctx, "n", []byte("0")))(t)
	count := func(tx *client.Tx) error {
		tx.JSONPatch(in, "n", []byte(addOne))
		_, _ = tx.Get(b.BucketType("bank").Bucket("ringd-transactions"), "count") // fixes what the call sees
		return nil
	}
	isRepeat := need(b.RunTransactionOnce(ctx, "count", func(tx *client.Tx) error {
		err := count(tx)
		need(b.RunTransactionOnce(ctx, "count", count))(t)
		return err
	}))(t)
	if wantValue(t, in, "n", "1"); !isRepeat {
		t.Error("the overtaken call is no repeat")
	}

	// The libraries for Python and TypeScript store the same value.
	need(b.RunTransactionOnce(ctx, "format", func(tx *client.Tx) error {
		tx.Put(b.BucketType("bank").Bucket("shop"), "ü?", []byte("1"))
		return nil
	}))(t)
	used := b.BucketType("bank").Bucket("ringd-transactions")
	wantValue(t, used, "format", `"bce0b20244f66193;"`)
}
