package ordered

import (
	"iter"

	"github.com/ringd/ringd/internal/format/scanpage"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// RangePages returns an iterator over the pages of a range of records in one partition. It calls
// the function read once for each page. The argument ask is the request for the first page. A page
// may be empty and yet not the last one.
//
// The iterator ends after the last page, or after it has yielded an error. To cancel it, make the
// function read fail. It never reads ahead, so a caller that stops early causes no further read.
// Each loop over the iterator begins at the first page.
func RangePages(ask replica.Range, read func(replica.Range) (quorum.Parts, error)) iter.Seq2[quorum.Parts, error] {
	return pages(ask, read, func(ask replica.Range, page quorum.Parts) (replica.Range, bool) {
		return RangeAfter(ask, page), !page.Done
	})
}

// PartPages is like [RangePages], for the parts of an object or the records of a bucket.
func PartPages(ask replica.Parts, read func(replica.Parts) (quorum.Parts, error)) iter.Seq2[quorum.Parts, error] {
	return pages(ask, read, func(ask replica.Parts, page quorum.Parts) (replica.Parts, bool) {
		ask.After = page.Through
		return ask, !page.Done
	})
}

// NamePages is like [RangePages], for the names of buckets or keys.
func NamePages(ask replica.List, read func(replica.List) (quorum.List, error)) iter.Seq2[quorum.List, error] {
	return pages(ask, read, func(ask replica.List, page quorum.List) (replica.List, bool) {
		ask.After, ask.Started = page.Through, true
		return ask, !page.Done
	})
}

// pages iterates over pages of any kind. The function next returns the request for the following
// page, and whether there is one.
func pages[Request, Page any](
	first Request, read func(Request) (Page, error), next func(Request, Page) (Request, bool),
) iter.Seq2[Page, error] {
	return func(yield func(Page, error) bool) {
		for ask, hasMore := first, true; hasMore; {
			page, err := read(ask)
			if !yield(page, err) || err != nil {
				return
			}
			ask, hasMore = next(ask, page)
		}
	}
}

// RangeAfter returns the request for the next page, given a request and the page that answered it.
// That page must not be the last one. RangeAfter is for callers that resume later, or that read
// several partitions concurrently.
func RangeAfter(ask replica.Range, page quorum.Parts) replica.Range {
	if ask.Reverse {
		ask.Keys.To = page.Through
	} else {
		ask.Keys.From = scanpage.Only(page.Through).To
	}
	return ask
}

// NameAfter returns the smallest name with which the next page can begin. The given page must not be the last one.
func NameAfter(page quorum.List) string { return scanpage.Only(page.Through).To }
