package cli

import (
	"context"
	"errors"
	"slices"
	"strings"

	"google.golang.org/grpc"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

// wireOf09 is the wire version of release 0.9, from which removals revoke certificates and grants.
const wireOf09 = 12

// Upgrade says how far a cluster's upgrade from release 0.8 has come. ringctl has to look itself,
// because a member of 0.8 reports success for an order that it carries out only in part.
type Upgrade struct {
	old          []string // names of the members that run 0.8, or have --wire-max=11
	upgradedID   string   // a live member of 0.9, if one is known
	hasPlaintext bool     // a member accepts callers without a certificate
}

// AskUpgrade returns the state of the cluster's upgrade.
func AskUpgrade(ctx context.Context, c *client.Client) (Upgrade, error) {
	var u Upgrade
	r, err := c.Admin().Members(ctx, &ringdv1.MembersRequest{})
	for _, m := range r.GetMembers() {
		if m.GetState() == "gone" {
			continue
		}
		if !slices.Contains(m.GetCapabilities(), "tls-only") {
			u.hasPlaintext = true
		}
		if m.GetWireVersion() < wireOf09 {
			u.old = append(u.old, printing.Name(m.GetName()))
		} else if m.GetLiveness() == ringdv1.Member_ALIVE {
			u.upgradedID = m.GetId()
		}
	}
	return u, err
}

// WhyNoRevocation returns the reason why a removal would leave certificates valid. It returns "" if a
// removal revokes them, or if the cluster does not require any.
func (u Upgrade) WhyNoRevocation() string {
	if u.hasPlaintext || len(u.old) == 0 {
		return ""
	}
	return "some members run release 0.8 or have --wire-max=11 (" + strings.Join(u.old, ", ") + ")"
}

// PreferUpgraded passes call a connection to a member of 0.9, which refuses what it can't do in full.
// If the upgrade is over, or no such member can be reached, the connection goes to any member.
func (u Upgrade) PreferUpgraded(c *client.Client, call func(grpc.ClientConnInterface) error) error {
	if len(u.old) > 0 && u.upgradedID != "" {
		if err := call(c.ConnOf(u.upgradedID)); !errors.Is(err, client.ErrUnavailable) {
			return err
		}
	}
	return call(c.Conn())
}
