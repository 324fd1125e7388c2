package keys

import (
	"context"
	"errors"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

// checkKeepsSiblings refuses a put with --overwrite=false if b's bucket type is strict, because that put
// would replace the key's value.
func checkKeepsSiblings(ctx context.Context, b *client.Bucket) error {
	isStrict, err := b.Strict(ctx)
	if err != nil || !isStrict {
		return err
	}
	return exit.New(exit.Usage, "use --if-absent to keep the key's value, or leave out --overwrite=false to replace it",
		"bucket type %q is strict, so --overwrite=false can't add a sibling", b.Type())
}

// Hints shown when a write to a strict (linearizable) key may or may not have been applied.
const (
	unknownPutAdvice    = "read the key and see whether the value is your own: repeating the put could replace a newer value"
	unknownPatchAdvice  = "read the key and see whether its fields have changed: repeating the patch could replace newer ones, or count twice"
	unknownDeleteAdvice = "read the key and see whether the old value is gone: repeating the delete could remove a newer value"
)

// withStrictAdvice replaces err's hint with advice, if the write may have been applied and b's
// bucket type is or may be strict (linearizable). The default hint suggests a retry, which could
// overwrite a newer value of a strict key.
func withStrictAdvice(ctx context.Context, b *client.Bucket, err error, advice string) error {
	if e, ok := errors.AsType[*client.Error](err); !ok || !e.MaybeApplied {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, cli.ExplainTimeout)
	defer cancel()
	if strict, lookupErr := b.Strict(ctx); lookupErr == nil && !strict {
		return err
	}
	e := exit.Of(err)
	e.Hint = advice
	return e
}
