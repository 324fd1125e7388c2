package client

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
)

// RunTransaction calls f, and commits what f has written if nothing that f has read has changed
// meanwhile. Otherwise it calls f again after a pause, so f should have no other effects. All calls
// together may last until ctx ends, or for Config.Timeout if ctx has no deadline. If that time runs
// out while retrying a conflict, the error is [ErrAborted].
//
// If f returns an error, nothing is written. The reads in f are not a snapshot, so RunTransaction
// first checks that they were consistent with each other. If they were not, it calls f again
// instead of returning the error.
//
// The writes take effect once, even if an answer is lost. The error is [ErrUnknown] only if the
// client can't find out in time whether they did. The limits are those of a [Transaction]. The user
// needs a grant to read the written keys too.
func (c *Client) RunTransaction(ctx context.Context, f func(*Tx) error) error {
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	for conflicts := 0; ; conflicts++ {
		tx := &Tx{c: c, ctx: ctx, found: make(map[objectKey]Object)}
		err := tx.run(f)
		if !tx.hasConflict {
			return err
		}
		if !clock.Sleep(ctx, jitter(conflicts)) {
			return &Error{
				Op:      "transact",
				Code:    CodeAborted,
				Message: "every attempt conflicted with concurrent writes",
				cause:   context.Cause(ctx),
			}
		}
	}
}

// The idempotency keys of committed transactions are keys in the bucket onceBucket. The libraries for
// Python and TypeScript use the same bucket, values and TTL.
const (
	onceBucket = "ringd-transactions"
	onceTTL    = 24 * time.Hour
)

// RunTransactionOnce is like [Client.RunTransaction], but of all calls with one idempotency key, at
// most one commits within 24 hours. The others write nothing, and report isRepeat. They may still call
// f: ignore what it has computed. After [ErrUnknown], call RunTransactionOnce again.
//
// A repeat has to use only keys that the committed call has used, and at least one that it has written.
// Any other call with that idempotency key fails with [ErrInvalid], whose Field is "idempotency_key".
//
// The transaction stores the idempotency key in the bucket "ringd-transactions" of the bucket type that f
// uses first. So f must always begin with the same type, and the user needs grants to read and write that bucket.
func (c *Client) RunTransactionOnce(
	ctx context.Context, idempotencyKey string, f func(*Tx) error,
) (isRepeat bool, err error) {
	if idempotencyKey == "" {
		return false, invalid("idempotency_key", "is empty: use RunTransaction")
	}
	err = c.RunTransaction(ctx, func(tx *Tx) error {
		own := f(tx)
		if tx.firstType == "" {
			return own
		}
		read, written := hashKeys(tx.gets), hashKeys(tx.writes)
		// Read after f, and even if f has failed: the cause may be what the earlier call has written.
		used := &Bucket{bucketType: tx.firstType, name: onceBucket}
		found, err := tx.GetAll(used, idempotencyKey)
		if err != nil {
			return err
		}
		if earlier := found[0].Siblings; len(earlier) > 0 {
			// A failure needs no check of the other reads.
			tx.failure = invalid("idempotency_key", "another transaction has committed with it, and has used other keys")
			isRepeat = repeats(string(earlier[0].Value), slices.Concat(read, written))
			return nil
		}
		if len(written) > 0 {
			hashes := strings.Join(written, " ") + ";" + strings.Join(read, " ")
			tx.Put(used, idempotencyKey, []byte(`"`+hashes+`"`), WithTTL(onceTTL))
		}
		return own
	})
	if isRepeat {
		return true, nil
	}
	return false, err
}

// hashKeys returns a hash of each operation's key. The value of an idempotency key lists the written keys,
// a semicolon, and the keys that were read. It has hashes, because users without grants on these keys may read it.
func hashKeys(operations []Operation) []string {
	encode := base64.StdEncoding.EncodeToString
	var hashes []string
	for _, op := range operations {
		hash := sha256.Sum256([]byte(encode([]byte(op.key.bucket)) + " " + encode([]byte(op.key.key))))
		hashes = append(hashes, hex.EncodeToString(hash[:8]))
	}
	return hashes
}

// repeats reports whether a call is a repeat. committed is the stored value of its idempotency key, and
// hashes stands for the keys that the call has used.
func repeats(committed string, hashes []string) bool {
	written, _, _ := strings.Cut(committed, ";")
	wasWritten := func(hash string) bool { return strings.Contains(written, hash) }
	isNew := func(hash string) bool { return !strings.Contains(committed, hash) }
	return slices.ContainsFunc(hashes, wasWritten) && !slices.ContainsFunc(hashes, isNew)
}

// Tx is the transaction that [Client.RunTransaction] passes to its function. It is valid only
// during that call, and is not safe for concurrent use.
type Tx struct {
	c   *Client
	ctx context.Context
	// found caches the objects read from the cluster. The field gets lists the operations that read
	// them.
	found map[objectKey]Object
	gets  []Operation
	// writes has one operation for each key that was written.
	writes []Operation
	// patched has the results that the commit fills in, one for each patch with ReturnBody.
	patched []*Patched
	// firstType is the bucket type of the first key that was read or written.
	firstType string
	// fetches counts the read requests sent so far. Each request reads a consistent snapshot of its
	// keys.
	fetches int
	// failure is the first error of a read, or of a misused patch. It ends the transaction, even if the
	// caller's function ignores it.
	failure     error
	hasConflict bool
}

// Get reads a key, or what the transaction has written to it. If the key has no value, the error is
// [ErrNotFound]. A value that the transaction has written has no version and no timestamps yet.
func (tx *Tx) Get(b *Bucket, key string) (Object, error) {
	all, err := tx.GetAll(b, key)
	if err != nil {
		return Object{}, err
	}
	if len(all[0].Siblings) == 0 {
		return Object{}, &Error{Code: CodeNotFound, Op: "get", Bucket: b.name, Key: key}
	}
	return all[0], nil
}

// GetAll is Get for several keys, with one request. The Object of a key without a value is empty.
func (tx *Tx) GetAll(b *Bucket, keys ...string) ([]Object, error) {
	var missing []Operation
	for _, key := range keys {
		get := b.GetOp(key)
		tx.firstType = cmp.Or(tx.firstType, get.key.bucketType)
		if i := indexOfKey(tx.writes, get.key); i >= 0 && tx.writes[i].isPatch() {
			tx.refuse("a transaction can't read a key that it has patched: patch with ReturnBody")
		}
		if _, isKnown := tx.lookUp(get.key); !isKnown && indexOfKey(missing, get.key) < 0 {
			missing = append(missing, get)
		}
	}
	if err := tx.fetch(missing); err != nil {
		return nil, err
	}
	all := make([]Object, len(keys))
	for i, key := range keys {
		all[i], _ = tx.lookUp(b.objectKey(key))
	}
	return all, nil
}

// Put writes a value when the transaction commits. The options are those of [Bucket.PutOp]. Like
// [Bucket.Put], it replaces the metadata and the expiry too. To keep them, use [Tx.Update].
func (tx *Tx) Put(b *Bucket, key string, value []byte, opts ...PutOption) {
	if i := indexOfKey(tx.writes, b.objectKey(key)); i >= 0 {
		opts = append(slices.Clip(opts), afterWrite(tx.writes[i]))
	}
	tx.write(b.PutOp(key, value, opts...))
}

// Update is like [Tx.Put], but an existing value keeps its content type, its metadata and its expiry,
// unless options set them. It reads the key, if the transaction has not done so yet.
func (tx *Tx) Update(b *Bucket, key string, value []byte, opts ...PutOption) error {
	found, err := tx.GetAll(b, key)
	if err != nil {
		return err
	}
	var kept []PutOption
	if old := found[0].Siblings; len(old) > 0 {
		kept = append(kept, ContentType(old[0].ContentType), Metadata(old[0].Metadata))
		if given := b.put(key, nil, opts); given.ttl == nil && given.expiry == nil {
			kept = append(kept, KeepTTL())
		}
	}
	tx.Put(b, key, value, append(kept, opts...)...)
	return nil
}

// Patch applies a merge patch when the transaction commits. It takes the options of [Bucket.PatchOp],
// and [ReturnBody], without which its result stays empty. If the patch fails, nothing is written, and
// the transaction has the error that [Bucket.PatchOp] describes.
//
// A patch must be the only write of its key, and the transaction can't read the key after it.
func (tx *Tx) Patch(b *Bucket, key string, patch []byte, opts ...PutOption) *Patched {
	return tx.patch(b.patchOp(key, mergePatch, patch, opts))
}

// JSONPatch is like [Tx.Patch], for the patches of [Bucket.JSONPatch].
func (tx *Tx) JSONPatch(b *Bucket, key string, patch []byte, opts ...PutOption) *Patched {
	return tx.patch(b.patchOp(key, jsonPatch, patch, opts))
}

// Patched is the result of a patch in a [Tx].
type Patched struct {
	// Object is what the patch has made. It is set when the transaction commits, and stays empty if
	// the answer to the commit is lost.
	Object
	key objectKey
}

func (tx *Tx) patch(op *patchOp) *Patched {
	result := &Patched{key: op.key}
	if op.answer == ringdv1.PutRequest_RETURN_BODY {
		op.answer = ringdv1.PutRequest_RETURN_NOTHING // a get after the patch returns the value
		tx.patched = append(tx.patched, result)
	}
	tx.write(op.inTransaction())
	return result
}

// isPatch reports whether o changes parts of a value. A put with KeepTTL does not, although it is sent as a patch.
func (o Operation) isPatch() bool {
	p := o.message.GetPatch()
	return p != nil && p.Value == nil
}

// refuse ends the transaction with ErrInvalid, unless it has failed already.
func (tx *Tx) refuse(reason string) {
	if tx.failure == nil {
		tx.failure = invalid("patch", reason)
	}
}

// afterWrite makes [KeepTTL] keep the expiry that an earlier write of the transaction has left. Members
// see only the last write of a key, and would keep the stored expiry.
func afterWrite(earlier Operation) PutOption {
	return putOption(func(p *putOp) {
		if !p.keepsTTL {
			return
		}
		p.keepsTTL = earlier.message.GetPatch().GetKeepTtl()
		if put := earlier.asPut(); put != nil {
			p.ttl = put.Ttl
			p.expiry = put.ExpiryUnixMs
		}
	})
}

// Delete removes a key's value when the transaction commits.
func (tx *Tx) Delete(b *Bucket, key string) { tx.write(b.DeleteOp(key)) }

func (tx *Tx) write(op Operation) {
	tx.firstType = cmp.Or(tx.firstType, op.key.bucketType)
	switch i := indexOfKey(tx.writes, op.key); {
	case i < 0:
		tx.writes = append(tx.writes, op)
	case op.isPatch(), tx.writes[i].isPatch():
		tx.refuse("must be the only write of its key in a transaction")
	default:
		tx.writes[i] = op
	}
}

func indexOfKey(ops []Operation, k objectKey) int {
	return slices.IndexFunc(ops, func(op Operation) bool { return op.key == k })
}

// lookUp returns a key as the transaction sees it, and reports false if it has to be read first.
func (tx *Tx) lookUp(k objectKey) (o Object, isKnown bool) {
	i := indexOfKey(tx.writes, k)
	if i < 0 {
		o, isKnown = tx.found[k]
	} else if p := tx.writes[i].asPut(); p != nil {
		o.Siblings = []Sibling{{
			Value:       slices.Clone(p.Value),
			Size:        len(p.Value),
			ContentType: p.ContentType,
			Metadata:    maps.Clone(p.Metadata),
		}}
	}
	return o, isKnown || i >= 0
}

// fetch executes the given reads atomically, and caches the results in tx.found.
func (tx *Tx) fetch(gets []Operation) error {
	if len(gets) == 0 || tx.failure != nil {
		return tx.failure
	}
	read, err := tx.c.Transact(tx.ctx, Transaction{Then: gets})
	tx.failure = err
	if err != nil {
		return err
	}
	for i, o := range read.Results {
		tx.found[gets[i].key] = o
	}
	tx.gets = append(tx.gets, gets...)
	tx.fetches++
	return nil
}

// asPut returns the value that a write of a Tx stores, or nil for a deletion.
func (o Operation) asPut() *ringdv1.TransactRequest_Put {
	if p := o.message.GetPatch(); p != nil { // a put with KeepTTL
		return &ringdv1.TransactRequest_Put{
			Value: p.Value, ContentType: p.GetContentType(), Metadata: p.Metadata,
			Ttl: p.Ttl, ExpiryUnixMs: p.ExpiryUnixMs,
		}
	}
	return o.message.GetPut()
}

// run calls f, and ends the transaction. It sets hasConflict if f has to be called again.
func (tx *Tx) run(f func(*Tx) error) error {
	own := f(tx)
	var err error
	switch {
	case tx.failure != nil:
		return tx.failure
	case own == nil && len(tx.writes) > 0:
		err = tx.commit()
	case tx.fetches > 1:
		_, err = tx.c.Transact(tx.ctx, tx.onCondition(nil))
	}
	_, tx.hasConflict = errors.AsType[*ConditionsError](err)
	return cmp.Or(err, own)
}

// onCondition returns a Transaction that applies the given writes if none of the keys that tx read
// has changed.
func (tx *Tx) onCondition(writes []Operation) Transaction {
	t := Transaction{Then: writes}
	for _, get := range tx.gets {
		t.If = append(t.If, bucketOf(get.key).HasVersion(get.key.key, tx.found[get.key].Version))
	}
	return t
}

// commit sends the writes in a form that is safe to retry: with a version condition on one of the
// written keys, or else as an exactly-once request. It prefers the condition, and reads a key first
// if necessary, because a key remembers only a limited number of exactly-once ids.
func (tx *Tx) commit() error {
	isDecisive := func() bool {
		return slices.ContainsFunc(tx.writes, func(op Operation) bool { return tx.found[op.key].Version != 0 })
	}
	unread := slices.IndexFunc(tx.writes, func(op Operation) bool { return indexOfKey(tx.gets, op.key) < 0 })
	if unread >= 0 && !isDecisive() {
		k := tx.writes[unread].key
		if err := tx.fetch([]Operation{bucketOf(k).GetOp(k.key)}); err != nil {
			return err
		}
	}
	t := tx.onCondition(slices.Clone(tx.writes))
	for _, p := range tx.patched {
		t.Then = append(t.Then, bucketOf(p.key).GetOp(p.key.key))
	}
	if !isDecisive() {
		// None of the written keys is known to have a version, so use exactly-once delivery to make
		// retries safe. A key that is often created and deleted may have no room for another
		// request id. The transaction is then sent again below, without retries.
		err := tx.send(t, Deliver(ExactlyOnce))
		if e, ok := errors.AsType[*Error](err); !ok || !e.isKeyFull() {
			return err
		}
	}
	return tx.send(t)
}

// send carries out t, which ends with a get for each of tx.patched.
func (tx *Tx) send(t Transaction, opts ...WriteOption) error {
	done, err := tx.c.Transact(tx.ctx, t, opts...)
	if err != nil || done.Replayed {
		return err
	}
	for i, o := range done.Results[len(tx.writes):] {
		tx.patched[i].Object = o
	}
	return nil
}

// bucketOf returns the bucket of k, without a client. It can only be used to build the conditions
// and operations of a transaction.
func bucketOf(k objectKey) *Bucket { return &Bucket{bucketType: k.bucketType, name: k.bucket} }

// isKeyFull reports whether a strict key has refused a write because it already remembers once_ids_max request ids.
func (e *Error) isKeyFull() bool { return e.Code == CodeOverloaded && e.Field == "once_ids_max" }
