package command

import (
	"context"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/backup/backupfile"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

func TestRestoreOfAStrictTypeChangesNothingInAnOlderCluster(t *testing.T) {
	older := grpc.ChainUnaryInterceptor(func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		response, err := next(ctx, request)
		if status, _ := response.(*ringdv1.StatusResponse); status != nil {
			status.Members[2].Capabilities = nil
		}
		return response, err
	})
	s := &session{t: t, cluster: fakecluster.New(t, 3, older), in: strings.NewReader("")}
	dir := t.TempDir()
	h := backupfile.Header{ID: "1", Number: 1, BucketTypes: backupfile.BucketTypes{{Name: "first", N: 3}, {Name: "locks", N: 3, Strict: true}}}
	d, err := backupfile.OpenDir(dir)
	must(err)
	w, err := d.Begin(h)
	must(err)
	must(w.End(time.Time{}))
	_, err = d.Commit(h)
	must(err)
	d.Close()

	before := s.ok("bucket-type", "list")
	s.fails(exit.Precondition, "node2 runs a release without strict bucket types", "restore", dir)
	if after := s.ok("bucket-type", "list"); after != before {
		t.Errorf("the failed restore has left these bucket types:\n%s", after)
	}
}
