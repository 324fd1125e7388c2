package onewriter

import (
	"context"
	"fmt"

	"github.com/ringd/ringd/jepsen/onewriter/damage"
)

// damageIndexes corrupts a block of the member-wide indexes.
func damageIndexes(ctx context.Context, e *episode, meanwhile func()) error {
	return e.harm(ctx, meanwhile, func(m *member) (string, error) {
		found, err := damage.Table(m.Dir, damage.EntryBlock, fork(e.rng))
		return fmt.Sprintf("a corrupt %s: %v", damage.EntryBlock, found), err
	})
}
