package backingup

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// Scan is like BulkClient.Scan, for sorted sections of the given bucket types. Once a type turns out to be
// deleted, the rest of it counts as empty.
func Scan(
	ctx context.Context, c records.BulkClient, types []*ringdv1.BucketType, sections []records.Section,
) iter.Seq2[records.Page, error] {
	return func(yield func(records.Page, error) bool) {
		for rest := sections; len(rest) > 0; {
			n := 1
			for n < len(rest) && rest[n].BucketType == rest[0].BucketType {
				n++
			}
			i := slices.IndexFunc(types, func(t *ringdv1.BucketType) bool { return t.Name == rest[0].BucketType })
			if !scanType(ctx, c, types[i], rest[:n], yield) {
				return
			}
			rest = rest[n:]
		}
	}
}

// scanType yields the pages of one bucket type, and reports whether the scan goes on.
func scanType(
	ctx context.Context, c records.BulkClient, t *ringdv1.BucketType, sections []records.Section,
	yield func(records.Page, error) bool,
) bool {
	if !isReplaced(ctx, c.Client, t) {
		for page, err := range c.Scan(ctx, sections, "") {
			if errors.Is(err, client.ErrNotFound) {
				break
			}
			if !yield(page, err) || err != nil {
				return false
			}
			if page.Last {
				sections = sections[1:]
			}
		}
	}
	for i, s := range sections {
		if !yield(records.Page{Section: s, Last: true, IsTypeDeleted: i == 0}, nil) {
			return false
		}
	}
	return true
}

// isReplaced reports whether the name of t is known to belong to a new bucket type, whose records t would
// refuse in a restore.
func isReplaced(ctx context.Context, c *client.Client, t *ringdv1.BucketType) bool {
	got, err := c.Admin().DescribeBucketType(ctx, &ringdv1.DescribeBucketTypeRequest{Name: t.Name})
	present := got.GetBucketType()
	return err == nil && (present.GetData() != t.Data || present.GetPrecision() != t.Precision)
}

// DeletedTypeNote returns the message to the operator for a page with IsTypeDeleted.
func DeletedTypeNote(p records.Page) string {
	return fmt.Sprintf("bucket type %s was deleted during the backup, which lacks some or all of its keys",
		p.Section.BucketType)
}
