package coord

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/ringd/ringd/client"
)

// ErrForgotten means that the response to a write was lost, and the counter no longer records which
// caller received the number. That number may have been skipped. The error message includes it.
var ErrForgotten = errors.New("the counter no longer records which caller took the number")

// takersMax limits the list in the counter's key that records the last number given to each
// Counter. Each entry adds about 30 bytes to every write.
const takersMax = 256

// Counter hands out the numbers 1, 2, 3, ..., for example for invoices. Among all Counters of the
// same name, no number is returned twice, and none is left out. That holds when answers are lost or
// members fail, because the key remembers the last number that each Counter has taken. A number can
// go missing in only two ways:
//
//   - The process ends, or drops the Counter, during a call of Next or after a call that failed.
//   - An answer is lost, and 256 other Counters take numbers before this one can read the key
//     again. Next then returns [ErrForgotten].
//
// So keep one Counter for each process. Goroutines may share it, and then take turns. Each number
// costs a read and a write, and a counter gets no faster with more callers. If gaps do no harm, the
// Version of a put to a strict key is cheaper.
type Counter struct {
	key strictKey
	id  string
	// sem is a semaphore that is held while Next runs. It guards inDoubt.
	sem chan struct{}
	// inDoubt is the number that this Counter tried to claim in a write whose outcome is unknown, or 0.
	inDoubt uint64
}

// counterValue is the value of a counter's key.
type counterValue struct {
	// Last is the highest number that was taken.
	Last uint64 `json:"last"`
	// Takers lists the last number that each Counter took, in ascending order.
	Takers []takenNumber `json:"takers"`
	// Forgotten is the highest number whose entry was evicted from Takers to keep the list within
	// takersMax. A Counter whose last number is at most Forgotten is no longer listed.
	Forgotten uint64 `json:"forgotten"`
}

type takenNumber struct {
	ID     string `json:"id"`
	Number uint64 `json:"n"`
}

// NewCounter returns the counter with the given name. A counter need not be created.
func NewCounter(ctx context.Context, b *client.Bucket, name string) (*Counter, error) {
	if err := requireStrict(ctx, b); err != nil {
		return nil, err
	}
	const idLength = 14 // 70 random bits
	return &Counter{key: strictKey{b, name, kindCounter}, id: rand.Text()[:idLength], sem: make(chan struct{}, 1)}, nil
}

// Next takes the next number. If Next fails, it may have taken a number all the same. The next call
// then returns that number, even if other Counters have returned higher ones since.
func (c *Counter) Next(ctx context.Context) (uint64, error) {
	ctx, cancel := bounded(ctx)
	defer cancel()
	select {
	case c.sem <- struct{}{}:
		defer func() { <-c.sem }()
	case <-ctx.Done():
		return 0, context.Cause(ctx)
	}
	var number uint64
	err := retry(ctx, attemptTimeout, func(ctx context.Context) (err error) {
		number, err = c.take(ctx)
		return err
	})
	return number, err
}

// take makes one attempt to take a number.
func (c *Counter) take(ctx context.Context) (uint64, error) {
	s, n, err := c.read(ctx)
	if err != nil {
		return 0, err
	}
	// Find out whether an earlier write with an unknown outcome claimed c.inDoubt. If the counter is
	// still below that number, the write may yet be applied. The write below then claims the same
	// number under the same condition, so only one of the two can succeed.
	if inDoubt := c.inDoubt; inDoubt != 0 && n.Last >= inDoubt {
		c.inDoubt = 0
		if slices.Contains(n.Takers, takenNumber{c.id, inDoubt}) {
			return inDoubt, nil
		}
		if n.Forgotten >= inDoubt {
			return 0, fmt.Errorf("counter %q: %w %d", c.key.name, ErrForgotten, inDoubt)
		}
	}
	if n.Last == math.MaxUint64 {
		return 0, fmt.Errorf("counter %q has no numbers left", c.key.name)
	}
	n.giveNext(c.id)
	value, err := json.Marshal(n)
	if err != nil {
		return 0, err
	}
	if _, err := c.key.replace(ctx, s, value, nil, neverExpires); err != nil {
		if mayBeApplied(err) {
			c.inDoubt = n.Last
		}
		return 0, err
	}
	c.inDoubt = 0
	return n.Last, nil
}

// giveNext gives the next number to the Counter with the given id.
func (n *counterValue) giveNext(id string) {
	n.Last++
	n.Takers = append(slices.DeleteFunc(n.Takers, func(t takenNumber) bool { return t.ID == id }),
		takenNumber{id, n.Last})
	if extra := len(n.Takers) - takersMax; extra > 0 {
		n.Forgotten, n.Takers = n.Takers[extra-1].Number, n.Takers[extra:]
	}
}

// Last returns the highest number that any Counter of this name has taken, or 0 if there is none.
func (c *Counter) Last(ctx context.Context) (uint64, error) {
	var n counterValue
	err := retryBounded(ctx, func(ctx context.Context) (err error) {
		_, n, err = c.read(ctx)
		return err
	})
	return n.Last, err
}

func (c *Counter) read(ctx context.Context) (s keyState, n counterValue, err error) {
	if s, err = c.key.read(ctx); err != nil || !s.exists() {
		return s, n, err
	}
	if err := json.Unmarshal(s.value, &n); err != nil {
		return s, counterValue{}, fmt.Errorf("%w: %q is not a counter: %w", ErrWrongKind, c.key.name, err)
	}
	return s, n, nil
}
