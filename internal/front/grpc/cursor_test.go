package grpc

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
)

// listing is what a client has received of a listing.
type listing struct {
	pages   []string // the names of each page, joined
	cursors [][]byte
	err     error
}

func (l *listing) add(names [][]byte, cursor []byte) {
	l.pages, l.cursors = append(l.pages, string(bytes.Join(names, nil))), append(l.cursors, cursor)
}

// list lists the buckets, or the keys of the bucket "b". If leaveAfter is not 0, the client leaves after so many pages.
func (f *fixture) list(buckets bool, fields string, leaveAfter int) listing {
	f.calls, f.admitted = nil, nil
	var l listing
	if buckets {
		s := &sent[ringdv1.ListBucketsResponse]{ctx: f.ctx, fails: leaveAfter}
		l.err = f.kv.ListBuckets(message[ringdv1.ListBucketsRequest](fields), s)
		for _, r := range s.got {
			l.add(r.Buckets, r.Cursor)
		}
		return l
	}
	s := &sent[ringdv1.ListKeysResponse]{ctx: f.ctx, fails: leaveAfter}
	l.err = f.kv.ListKeys(message[ringdv1.ListKeysRequest](`bucket:"b" `+fields), s)
	for _, r := range s.got {
		l.add(r.Keys, r.Cursor)
	}
	return l
}

// A listing has every name, whatever the size of the pages. It can be resumed at each cursor, and fails if any
// page can't be read or sent.
func TestListingsAreComplete(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		for p, names := range []string{"dkmz", "", "abcde", "y", "", "befgh", "a", "cwx"} {
			f.names[p] = strings.Split(names, "")
		}
		for buckets, want := range map[bool]string{false: "dkmzabcdeybefghacwx", true: "abcdefghkmwxyz"} {
			for f.pageMax = 1; f.pageMax <= 4; f.pageMax++ {
				all := f.list(buckets, "", 0)
				equal(t, "error", all.err, nil)
				equal(t, "names", strings.Join(all.pages, ""), want)
				for f.failAt = len(f.calls); f.failAt > 0; f.failAt-- {
					equal(t, "with a failed page", status.Code(f.list(buckets, "", 0).err), codes.Unavailable)
				}
				for i, cursor := range all.cursors {
					rest := f.list(buckets, fmt.Sprintf("cursor:%q", cursor), 0)
					equal(t, "error after a cursor", rest.err, nil)
					equal(t, "names after a cursor", strings.Join(rest.pages, ""), strings.Join(all.pages[i+1:], ""))
				}
				equal(t, "fails if the client leaves", f.list(buckets, "", 1).err != nil, true)
			}
		}
	})
}

// A listing is admitted as a read, and passes its options to every page. It shows objects of data types by their keys.
func TestListingOptions(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.names[3] = []string{crdt.Part{}.Name("k")}
		equal(t, "keys", f.list(false, `bucket_type:"set"`, 0).pages, []string{"k"})
		equal(t, "unknown type", status.Code(f.list(false, `bucket_type:"unknown"`, 0).err), codes.NotFound)
		for _, ask := range []replica.List{{Type: "set", Bucket: "b", Wholes: true, Limit: listPage}, {Type: "set", Buckets: true, Limit: listPage}} {
			f.refusal = nil
			f.list(ask.Buckets, `bucket_type:"set" r{number:3} timeout{seconds:1}`, 0)
			f.wantCalls(slices.Repeat([]any{listCall{ask, replica.Options{R: 3, Timeout: time.Second}}}, len(f.names))...)
			equal(t, "admitted", f.admitted, []string{"read set"})
			f.list(ask.Buckets, "", 0)
			equal(t, "bucket type", f.calls[0].(listCall).Type, "default")
			f.refusal = errBusy
			equal(t, "refusal", status.Code(f.list(ask.Buckets, "", 0).err), codes.ResourceExhausted)
			f.wantCalls()
		}
	})
}

// A listing refuses invalid options, damaged cursors, and the cursors of other listings.
func TestInvalidListings(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.names[0] = []string{"a"}
		for _, buckets := range []bool{false, true} {
			good := f.list(buckets, "", 0).cursors[0]
			cursors := [][]byte{good[:cursorHead-1], f.list(!buckets, "", 0).cursors[0]}
			for at, value := range map[int]byte{0: cursorVersion + 1, 4: byte(len(f.names) + 1), 13: 2} {
				cursors = append(cursors, slices.Replace(slices.Clone(good), at, at+1, value))
			}
			invalid := map[string]string{"r{symbol:9}": "r", "timeout{}": "timeout", fmt.Sprintf(`bucket_type:"set" cursor:%q`, good): "cursor"}
			invalid[fmt.Sprintf(`bucket_type:"%099d"`, 0)] = "bucket_type"
			for _, c := range cursors {
				invalid[fmt.Sprintf("cursor:%q", c)] = "cursor"
			}
			for fields, field := range invalid {
				equal(t, fields, detailOf(f.list(buckets, fields, 0).err).GetField(), field)
			}
		}
	})
}
