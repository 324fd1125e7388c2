package importing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/spotcheck"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

// readsInFlightMax bounds the reads of a presenceCheck. That many share network frames, and don't crowd out clients.
const readsInFlightMax = 256

// presenceCheck checks that the cluster still has the key of every item that an earlier run has stored. It
// does not compare values, because clients may have updated them.
type presenceCheck struct {
	*importer
	// permits has an element for each read in flight.
	permits chan struct{}
	// through is the number of the last item to check. It is 0 if nothing is checked.
	through int64
	reading sync.WaitGroup

	found struct {
		sync.Mutex
		missing int64
		// example is the key of one of the missing items.
		example string
	}
}

// newPresenceCheck returns the check for the importer's journal. The caller must call its wait method.
func (im *importer) newPresenceCheck() *presenceCheck {
	p := &presenceCheck{importer: im, permits: make(chan struct{}, min(im.config.Cluster.Workers, readsInFlightMax))}
	if j := im.config.Journal; j != nil && !j.isTrusted {
		p.through = j.Through()
	}
	return p
}

// add starts the read for an item that an earlier run has stored. A read that fails stops the import.
func (p *presenceCheck) add(item Item) {
	e := item.Entry
	if item.Number > p.through || item.Blank || item.Err != nil || !dropExpired(&e, time.Now().Add(spotcheck.ClockSkew)) {
		return
	}
	d, err := p.destinationOf(e)
	if err != nil { // the bucket type has been deleted
		p.countMissing(e.Key)
		return
	}
	key, part := e.Key, e.Part // the values are not kept in memory
	p.permits <- struct{}{}
	p.reading.Go(func() {
		defer func() { <-p.permits }()
		var isPresent bool
		err := p.retry(p.ctx, func(ctx context.Context) (err error) {
			isPresent, err = d.has(ctx, key, part)
			return err
		})
		switch {
		case errors.Is(err, client.ErrDenied):
			p.stop(fmt.Errorf("%w: bucket type %s can't be checked: the user may not read its keys", ErrUnsafeResume, d.bucketType.Name))
		case err != nil && !errors.Is(err, client.ErrNotFound):
			p.stop(fmt.Errorf("checking the stored key %s: %w", printing.Short(key), err))
		case !isPresent:
			p.countMissing(key)
		}
	})
}

func (p *presenceCheck) countMissing(key string) {
	p.found.Lock()
	defer p.found.Unlock()
	p.found.missing++
	p.found.example = cmp.Or(p.found.example, key)
}

// wait waits for all reads. It returns ErrUnsafeResume if keys are missing, unless the import has stopped for
// another reason.
func (p *presenceCheck) wait() error {
	p.reading.Wait()
	if p.found.missing == 0 || p.ctx.Err() != nil {
		return nil
	}
	return fmt.Errorf("%w: %d of the stored lines are missing in the cluster, such as key %s: they were lost or deleted, or have expired",
		ErrUnsafeResume, p.found.missing, printing.Short(p.found.example))
}

// has reports whether a majority of its owners shows the key, or the given part of a data type.
func (d destination) has(ctx context.Context, key string, part *lines.DataTypeEntry) (bool, error) {
	if part == nil && d.bucketType.Name != redisrecord.Type {
		_, err := d.bucket.Get(ctx, key, client.Head(), client.R(client.Quorum), client.Sloppy(false))
		return err == nil, err
	}
	var entry *ringdv1.Entry
	if part != nil {
		entry = part.Entry
	}
	name := &ringdv1.Key{BucketType: d.bucket.Type(), Bucket: []byte(d.bucket.Name()), Key: []byte(key)}
	return spotcheck.Has(ctx, d.config.Cluster.Client, d.bucketType, name, entry)
}
