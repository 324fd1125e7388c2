package everything

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/ringd/ringd/client"
)

// edits checks inserts and batches of deletions, and for strict keys also patches and writes that need a value to exist.
type edits struct {
	values
	isStrict bool
}

func useEdits(isStrict bool) func(*place) usage {
	return func(p *place) usage { return edits{values{p}, isStrict} }
}

func (e edits) store(ctx context.Context) error {
	return errors.Join(e.put(ctx, kept, "eggs"), e.put(ctx, used, `{"id":12345678901234567890,"note":""}`))
}

func (e edits) check(ctx context.Context) error {
	if _, err := e.has(ctx, kept, "eggs"); err != nil {
		return err
	}
	key, _, err := e.bucket().Insert(ctx, "new/", []byte("first"), once)
	if err != nil {
		return err
	}
	replaces := client.Overwrite()
	if e.isStrict {
		replaces = client.IfExists()
	}
	if err := e.put(ctx, key, "second", replaces); err != nil {
		return err
	}
	if _, err := e.has(ctx, key, "second"); err != nil {
		return err
	}
	for _, r := range e.bucket().BatchDelete(ctx, []client.DeleteItem{{Key: key}, {Key: key + " was never written"}}, once) {
		if r.Err != nil {
			return r.Err
		}
	}
	if !e.isStrict {
		_, err := e.has(ctx, key)
		return errors.Join(err, refused(e.put(ctx, key, "third", client.IfExists()), client.ErrInvalid))
	}
	if err := (strict{e.values}).refuses(ctx, key, client.IfExists()); err != nil {
		return err
	}
	note := rand.Text()
	if _, err := e.bucket().Patch(ctx, used, fmt.Appendf(nil, `{"note":%q}`, note), once); err != nil {
		return err
	}
	_, err = e.has(ctx, used, fmt.Sprintf(`{"id":12345678901234567890,"note":%q}`, note))
	return err
}
