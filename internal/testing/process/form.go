package process

import (
	"context"
	"fmt"
	"strconv"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// BootstrapArgs returns the arguments with which the first member founds a cluster. The other members
// start with --join. The caller then repeats [CommitFirst], and [CheckServing] for each member, until
// they succeed.
func BootstrapArgs(replicas, partitions int) []string {
	return []string{"--bootstrap", "--replicas", strconv.Itoa(replicas), "--partitions", strconv.Itoa(partitions)}
}

// CommitFirst assigns the partitions of a new cluster. It fails while fewer than the given number of
// members have joined.
func CommitFirst(ctx context.Context, admin ringdv1.AdminClient, members int) error {
	status, err := admin.Status(ctx, &ringdv1.StatusRequest{})
	if err != nil {
		return err
	}
	if len(status.Members) < members {
		return fmt.Errorf("%d of %d members", len(status.Members), members)
	}
	_, err = admin.Commit(ctx, &ringdv1.CommitRequest{Epoch: status.Epoch})
	return err
}

// CheckServing returns an error unless the member that has given the status has the ring, and sees
// at least the given number of members alive. The status may list more, such as removed members whose
// slots are still being rebuilt.
func CheckServing(status *ringdv1.StatusResponse, members int) error {
	alive := 0
	for _, m := range status.Members {
		if m.Liveness == ringdv1.Member_ALIVE {
			alive++
		}
	}
	if !status.HasOwners || alive < members {
		return fmt.Errorf("has owners: %v; sees %d of %d alive", status.HasOwners, alive, members)
	}
	return nil
}
