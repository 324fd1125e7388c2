package client_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

func (m *member) CreateBucketType(_ context.Context, r *ringdv1.CreateBucketTypeRequest) (*ringdv1.CreateBucketTypeResponse, error) {
	m.c.record(m, "create", "", "unary")
	return &ringdv1.CreateBucketTypeResponse{BucketType: r.BucketType}, nil
}

func TestCreateStrict(t *testing.T) {
	for name, c := range map[string]struct {
		exists, strict bool
		want           string
		creates        int
	}{
		"a new type":        {want: "<nil>", creates: 1},
		"strict already":    {exists: true, strict: true, want: "<nil>"},
		"exists, but plain": {exists: true, want: "exists and is not strict"},
	} {
		t.Run(name, func(t *testing.T) {
			with(t, 3, func(t *testing.T, f *cluster) {
				f.describe = func(*member) (bool, error) {
					if !c.exists {
						return false, status.Error(codes.NotFound, "no such type")
					}
					return c.strict, nil
				}
				cl := f.client(t, nil)
				defer cl.Close()
				err := cl.BucketType("t").CreateStrict(t.Context())
				if !strings.Contains(fmt.Sprint(err), c.want) || len(f.log()) != c.creates {
					t.Errorf("error %v after %d creations, want %q after %d", err, len(f.log()), c.want, c.creates)
				}
			})
		})
	}
}
