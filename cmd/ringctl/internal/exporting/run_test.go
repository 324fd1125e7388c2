package exporting

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/fakecluster"
)

// TestBadKeysStopNothing: some keys can't be read although others can. The export names them, whatever their
// errors are, and exports the others.
func TestBadKeysStopNothing(t *testing.T) {
	const keys = 20
	cluster := fakecluster.New(t, 3)
	c, err := client.Dial(t.Context(), cluster.Addresses()...)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	bucket := c.Bucket("b")
	for i := range keys {
		if _, err := bucket.Put(t.Context(), fmt.Sprintf("k%03d", i), []byte("v")); err != nil {
			t.Fatal(err)
		}
	}
	bad := map[string]codes.Code{"k007": codes.Unavailable, "k011": codes.Internal, "k012": codes.Unavailable}
	cluster.SetHook(func(r *ringdv1.PipelineRequest) *ringdv1.ErrorDetail {
		if code, ok := bad[string(r.GetGet().GetKey().GetKey())]; ok {
			return fakecluster.Refuse(code, "the record is corrupt")
		}
		return nil
	})
	var out bytes.Buffer
	config := Config{Bucket: bucket, Workers: 4}
	r := Run(t.Context(), Stream(&out), config)
	if r.Stopped != nil || r.Keys != keys-int64(len(bad)) || r.Failed != int64(len(bad)) || strings.Count(out.String(), "\n") != keys-len(bad) {
		t.Errorf("%+v, and %d lines", r, strings.Count(out.String(), "\n"))
	}
	for _, f := range r.Failures {
		if _, ok := bad[f.Key]; !ok {
			t.Errorf("%s failed: %v", f.Key, f.Err)
		}
	}
}
