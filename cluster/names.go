package cluster

import (
	"context"
	"fmt"
	"os"

	"github.com/ringd/ringd/internal/datadir"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// NameFor returns the name that a member would have after OpenDir(path, name). It changes nothing on the disk.
func NameFor(path, name string) (string, error) {
	if name != "" {
		return name, nil
	}
	var have identity
	if found, err := (&Dir{path: path}).read(datadir.IdentityFile, &have); found || err != nil {
		return have.Name, err
	}
	name, err := os.Hostname()
	if err != nil {
		return "", fmt.Errorf("the host's name, which the member gets without --name: %w", err)
	}
	return name, nil
}

// NameOf returns the name that a member of the agreed state calls itself, or "" if the member is not known.
func (b *nodeBase) NameOf(id ring.MemberID) string {
	if s := b.State(); s != nil {
		return s.Members[id].OwnName()
	}
	return ""
}

// checkCaller returns an error if the caller may not act as the member that q says it is, or wants to become.
func (n *Node) checkCaller(ctx context.Context, q question) error {
	if n.config.CheckCaller == nil {
		return nil
	}
	err := n.config.CheckCaller(ctx, n.NameOf(q.From))
	if err == nil && q.Member != nil {
		err = n.config.CheckCaller(ctx, q.Member.Name)
	}
	if err != nil {
		// A refusal of another kind would end the caller, which only needs another certificate.
		return replica.Errorf(replica.KindUnavailable, "%v", err)
	}
	return nil
}
