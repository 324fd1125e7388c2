package cut

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/extsort"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

// keysOf returns the first n keys of the type "t". The even ones are in partition 0, and the others in 1.
func keysOf(n int) (keys []*ringdv1.Key) {
	for i := range n {
		keys = append(keys, &ringdv1.Key{BucketType: "t", Bucket: []byte("b"), Key: fmt.Append(nil, i)})
	}
	return keys
}

// scripted returns a backup of a cluster whose polls after the scan have the given answers, and then none. A key's value
// has the given size, and begins with the number of polls so far.
func scripted(t *testing.T, valueBytes int, answers ...*ringdv1.WatchTransactionsResponse) (Config, Backup) {
	types := []*ringdv1.BucketType{{Name: "t", Strict: true}}
	var polls atomic.Int32
	cluster := fakecluster.DialScripted(t, func(_ context.Context, request any) (any, error) {
		switch r := request.(type) {
		case *ringdv1.ListBucketTypesRequest:
			return &ringdv1.ListBucketTypesResponse{BucketTypes: types}, nil
		case *ringdv1.ScanRequest:
			out := new(ringdv1.ScanResponse)
			for _, k := range r.Keys {
				value := bytes.Repeat([]byte{byte(polls.Load())}, valueBytes)
				out.Records = append(out.Records, &ringdv1.Record{Key: k, Partition: uint32(k.Key[len(k.Key)-1] % 2), Sketch: value})
			}
			return out, nil
		case *ringdv1.WatchTransactionsRequest:
			out := &ringdv1.WatchTransactionsResponse{Cursor: []byte("cursor")}
			if n := int(polls.Load()); len(r.Cursor) > 0 && !r.End && !r.AddsOwners && n < len(answers) {
				polls.Add(1)
				out.Keys = answers[n].Keys
				out.Gaps = answers[n].Gaps
			}
			return out, nil
		}
		return nil, nil
	})
	return Config{Cluster: records.BulkClient{Client: cluster, Workers: 1}, Scratch: extsort.Space{Dir: t.TempDir()}}, Backup{
		Header:     backupfile.Header{Partitions: 2, BucketTypes: types},
		Read:       func(context.Context) error { return nil },
		AddOverlay: func(*ringdv1.Record) error { return nil },
	}
}

func TestTheOverlayHasNoLimit(t *testing.T) {
	// Records of about chunkBytes end on either side of a chunk's end, as the names of their keys grow.
	for keys, valueBytes := range map[int]int{60_000: 300, 1100: chunkBytes - 18} {
		config, b := scripted(t, valueBytes, &ringdv1.WatchTransactionsResponse{Keys: keysOf(keys)},
			&ringdv1.WatchTransactionsResponse{Keys: keysOf(10)})
		var last *ringdv1.Record
		byPoll := make(map[byte]int)
		b.AddOverlay = func(r *ringdv1.Record) error {
			if len(r.Sketch) != valueBytes || (last != nil && records.Compare(last, r) >= 0) {
				return fmt.Errorf("key %s has %d bytes, and follows %v", r.Key.Key, len(r.Sketch), last.GetKey())
			}
			last = r
			byPoll[r.Sketch[0]]++
			return nil
		}
		if got, err := Run(t.Context(), config, b); err != nil || !got.IsWhole || byPoll[1] != keys-10 || byPoll[2] != 10 {
			t.Errorf("%d keys: got %+v, %v, and the values of the polls %v", keys, got, err, byPoll)
		}
	}
}

func TestABackupWithoutRoomForItsOverlayFails(t *testing.T) {
	config, b := scripted(t, 64<<10, &ringdv1.WatchTransactionsResponse{Keys: keysOf(300)})
	errFull := errors.New("the disk is full")
	config.Scratch.CheckRoom = func() error { return errFull }
	if _, err := Run(t.Context(), config, b); !errors.Is(err, errFull) {
		t.Errorf("got %v", err)
	}
}

func TestAGapReplacesOnlyItsSections(t *testing.T) {
	gap := &ringdv1.WatchTransactionsResponse{Gaps: []*ringdv1.WatchGap{{BucketType: "t", Partitions: []uint32{1}, Reason: "why"}}}
	config, b := scripted(t, 1, &ringdv1.WatchTransactionsResponse{Keys: keysOf(4)}, gap, gap, gap)
	b.ReadAgain = func(_ context.Context, sections []records.Section, toOverlay AddFunc) error {
		if len(sections) != 1 {
			return fmt.Errorf("%v are read again", sections)
		}
		return toOverlay(&ringdv1.Record{Key: keysOf(4)[3], Partition: sections[0].Partition, Sketch: []byte{9}})
	}
	var got []string
	b.AddOverlay = func(r *ringdv1.Record) error {
		got = append(got, fmt.Sprintf("%s=%d", r.Key.Key, r.Sketch[0]))
		return nil
	}
	if _, err := Run(t.Context(), config, b); err != nil || strings.Join(got, " ") != "0=1 2=1 3=9" {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestHotKeysTakeNoSpace(t *testing.T) {
	set := newKeySet(extsort.Space{CheckRoom: func() error { return errors.New("the set needs a file") }})
	defer set.close()
	hot := &ringdv1.Key{BucketType: "t", Bucket: []byte("b"), Key: make([]byte, 1000)}
	for range 2 * extsort.RunBytes / len(hot.Key) {
		if err := set.add(hot); err != nil {
			t.Fatal(err)
		}
	}
}
