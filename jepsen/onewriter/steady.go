package onewriter

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
)

// whileServing is whileChanging for a change during which all members run. Such a change lasts longer
// than an episode's phase, so further clients work until its end, in types of every n. These types
// exist only meanwhile, because those with few replicas would not survive the other faults.
func (e *episode) whileServing(ctx context.Context, meanwhile func(), words ...string) (err error) {
	var types []*bucketType
	rngs := map[*bucketType]*rand.Rand{}
	for n := 1; n <= replicasAtFirst; n++ {
		t := e.generateType(fmt.Sprint("steady-", e.next()), pick(e.rng, plain, plain, lww, set), 0)
		t.flags = append(t.flags, "--n", strconv.Itoa(n))
		types = append(types, t)
		rngs[t] = fork(e.rng)
	}
	if err := eachOrError(types, func(t *bucketType) error { return e.create(ctx, t) }); err != nil {
		return err
	}
	if err := e.awaitTypes(ctx, types); err != nil {
		return err
	}
	changing, done := context.WithCancel(ctx)
	defer done()
	together(func() {
		each(types, func(t *bucketType) {
			for n := 0; changing.Err() == nil; n++ {
				each(e.newBucket(t, n, rngs[t]).keys, func(k *key) { k.writeAndRead(ctx) })
			}
		})
	}, func() {
		err = e.whileChanging(ctx, meanwhile, words...)
		done()
	})
	for _, t := range types {
		err = errors.Join(err, e.remove(ctx, e.newBucket(t, 0, rngs[t])))
	}
	return err
}

// writeAndRead stores the key and changes it once more. It reads the key after each write.
func (k *key) writeAndRead(ctx context.Context) {
	for _, aim := range []operationClass{stores, pick(k.rng, mixed.aims...)} {
		k.write(ctx, aim, phaseOptions{})
		k.get(ctx, readPlan{})
	}
}
