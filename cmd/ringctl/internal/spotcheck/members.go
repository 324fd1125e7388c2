package spotcheck

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// storingMembers returns the ids of the members that store data.
func storingMembers(status *ringdv1.StatusResponse) (ids []string) {
	for _, m := range status.GetMembers() {
		if !cli.StoresNothing(m) {
			ids = append(ids, m.Id)
		}
	}
	return ids
}

// memberDoubts returns a doubt for each bucket type in which the members that have departed since the last
// run may have been a majority of a key's owners. The status does not say whether they handed over their data.
// It then remembers the present members.
func (e *Evidence) memberDoubts(ctx context.Context, cluster records.BulkClient) ([]Doubt, error) {
	var status *ringdv1.StatusResponse
	err := cluster.Retry(ctx, func(ctx context.Context) (err error) {
		status, err = cluster.Client.Admin().Status(ctx, &ringdv1.StatusRequest{})
		return err
	})
	if err != nil {
		return nil, err
	}
	types, err := bucketTypes(ctx, cluster)
	if err != nil {
		return nil, err
	}
	present := storingMembers(status)
	e.mu.Lock()
	defer e.mu.Unlock()
	departed := len(slices.DeleteFunc(e.mu.Members, func(id string) bool { return slices.Contains(present, id) }))
	e.mu.Members = present
	var doubts []Doubt
	for _, name := range slices.Sorted(maps.Keys(e.mu.Types)) {
		if n := min(cmp.Or(types[name].GetN(), status.Replicas), status.Replicas); departed > int(n/2) {
			reason := fmt.Sprintf("bucket type %s has n=%d, and may have lost keys with members that have departed since", name, n)
			doubts = append(doubts, Doubt{name, reason})
		}
	}
	return doubts, nil
}
