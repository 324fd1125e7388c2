package everything

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/ringd/ringd/client"
)

// patches checks that an atomic update takes effect once, alone and in a transaction.
type patches struct{ values }

func usePatches(p *place) usage { return patches{values{p}} }

// addOne is a JSON Patch for a value that is a number, or is missing.
var addOne = []byte(`[{"op":"default","path":"","value":0},{"op":"increment","path":"","value":1}]`)

func (p patches) store(ctx context.Context) error {
	_, err := p.bucket().JSONPatch(ctx, kept, addOne, once)
	return errors.Join(err, p.put(ctx, used, "0"))
}

func (p patches) check(ctx context.Context) error {
	b := p.bucket()
	read, err := b.Get(ctx, used)
	if err != nil {
		return err
	}
	before, err := strconv.Atoi(string(read.Siblings[0].Value))
	if err != nil {
		return err
	}
	id := client.WithRequestID(client.NewRequestID())
	_, errFirst := b.JSONPatch(ctx, used, addOne, once, id)
	_, errTransact := p.w.app.Transact(ctx, client.Transaction{Then: []client.Operation{b.JSONPatchOp(used, addOne), b.GetOp(kept)}}, once)
	_, errAgain := b.JSONPatch(ctx, used, addOne, once, id)
	_, miscounted := p.has(ctx, used, fmt.Sprint(before+2))
	_, lost := p.has(ctx, kept, "1")
	return errors.Join(errFirst, errTransact, errAgain, miscounted, lost)
}
