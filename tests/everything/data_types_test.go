package everything

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/ringd/ringd/client"
)

// dataType describes the objects of a data type by a number, which each step raises by one.
type dataType struct {
	// read returns the number of an object.
	read func(ctx context.Context, b *client.Bucket, key string) (int, error)
	// step returns the changes that take an object from n to n+1.
	step func(n int) []client.Change
	// period is after how many steps the numbers repeat, or 0 if they never do.
	period int
}

var counter = dataType{
	read: func(ctx context.Context, b *client.Bucket, key string) (int, error) {
		n, err := b.Counter(key).Value(ctx)
		return int(n), err
	},
	step: func(int) []client.Change { return []client.Change{client.Increment(1)} },
}

var set = dataType{
	read: func(ctx context.Context, b *client.Bucket, key string) (int, error) { return b.Set(key).Size(ctx) },
	step: func(int) []client.Change { return []client.Change{client.Add(rand.Text())} },
}

var nestedMap = dataType{
	read: func(ctx context.Context, b *client.Bucket, key string) (int, error) {
		m, err := b.Map(key).Value(ctx)
		if err != nil {
			return 0, err
		}
		n := len(m.Sets["items"])
		if inner := m.Maps["inner"]; inner == nil || len(inner.Registers["last"]) != n {
			return n, fmt.Errorf("the fields of %s don't fit each other: %+v, %+v", key, m, inner)
		}
		return n, nil
	},
	step: func(n int) []client.Change {
		return []client.Change{client.In("items", client.Add(rand.Text())), client.In("inner", client.In("last", client.Assign(make([]byte, n+1))))}
	},
}

var register = dataType{
	read: func(ctx context.Context, b *client.Bucket, key string) (int, error) {
		value, err := b.Register(key).Value(ctx)
		return len(value), err
	},
	step: func(n int) []client.Change { return []client.Change{client.Assign(make([]byte, n+1))} },
}

var flag = dataType{
	read: func(ctx context.Context, b *client.Bucket, key string) (int, error) {
		if on, err := b.Flag(key).Enabled(ctx); !on {
			return 0, err
		}
		return 1, nil
	},
	step:   func(n int) []client.Change { return []client.Change{client.Enable(n == 0)} },
	period: 2,
}

// A HyperLogLog counts these few elements exactly.
var hyperLogLog = dataType{
	read: func(ctx context.Context, b *client.Bucket, key string) (int, error) {
		n, err := b.HyperLogLog(key).Cardinality(ctx)
		return int(n), err
	},
	step: func(n int) []client.Change { return []client.Change{client.Observe(fmt.Sprint(n))} },
}

// objects checks that an object of a data type keeps its value, and that changes build on it.
type objects struct {
	*place
	dataType
}

// storedSteps is odd, so that a stored flag is enabled.
const storedSteps = 3

func (d dataType) use(p *place) usage { return objects{p, d} }

func (d dataType) wrapped(n int) int {
	if d.period > 0 {
		return n % d.period
	}
	return n
}

// advance takes an object that has the number n one step further.
func (o objects) advance(ctx context.Context, key string, n int) error {
	return o.bucket().Update(ctx, key, o.step(o.wrapped(n)), o.delivery())
}

func (o objects) has(ctx context.Context, key string, want int) error {
	n, err := o.read(ctx, o.bucket(), key)
	if err != nil {
		return err
	}
	return same("the number of "+key, n, o.wrapped(want))
}

func (o objects) store(ctx context.Context) (err error) {
	for n := range storedSteps {
		err = errors.Join(err, o.advance(ctx, kept, n), o.advance(ctx, used, n))
	}
	return err
}

func (o objects) check(ctx context.Context) error {
	n, err := o.read(ctx, o.bucket(), used)
	if err != nil {
		return err
	}
	return errors.Join(o.has(ctx, kept, storedSteps), o.advance(ctx, used, n), o.has(ctx, used, n+1))
}

func (o objects) look(ctx context.Context) error {
	_, err := o.read(ctx, o.bucket(), kept)
	return err
}

func (o objects) spoil(ctx context.Context) error { return o.advance(ctx, kept, storedSteps) }
