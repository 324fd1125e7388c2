package onewriter

import (
	"context"
	"fmt"
	"slices"

	"github.com/ringd/ringd/jepsen/onewriter/damage"
)

// damageIndexes corrupts a block of the member-wide indexes.
func damageIndexes(ctx context.Context, e *episode, meanwhile func()) error {
	return e.harm(ctx, meanwhile, func(m *member) (string, error) {
		found, err := damage.Table(m.Dir, damage.EntryBlock, fork(e.rng))
		return fmt.Sprintf("a corrupt %s: %v", damage.EntryBlock, found), err
	})
}

// downgrade has the victim speak the protocol of release 0.5 for a while. All members then convert
// their secondary indexes, and convert them back. No type can be ordered meanwhile.
func downgrade(ctx context.Context, e *episode, meanwhile func()) error {
	ordered := filter(e.types, func(t *bucketType) bool { return t.ordered })
	if err := e.setOrdered(ctx, ordered, false); err != nil {
		return err
	}
	restartWith := func(args []string) error {
		e.kill(e.victim)
		e.victim.Args = args
		return e.restart(ctx, e.victim)
	}
	usual := e.victim.Args
	if err := restartWith(slices.Concat(usual, []string{"--wire-max", "9"})); err != nil {
		return err
	}
	meanwhile()
	e.readAll(ctx, readPlan{listings: 2, favourite: e.victim})
	if err := restartWith(usual); err != nil {
		return err
	}
	return e.setOrdered(ctx, ordered, true)
}

func (r *clusterRun) setOrdered(ctx context.Context, types []*bucketType, ordered bool) error {
	for _, t := range types {
		t.ordered = ordered
		r.tell(t, "the type becomes "+t.String())
		if err := r.define(ctx, t, []string{"bucket-type", "update", t.name, "--no-wait"}); err != nil {
			return err
		}
	}
	return r.awaitTypes(ctx, types)
}
