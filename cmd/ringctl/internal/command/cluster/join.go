package cluster

import (
	"context"
	"math"
	"net"
	"slices"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/internal/base/clock"
)

const (
	// appearsWithin is how long join waits for a member whose ringd has only just started.
	appearsWithin    = 5 * time.Second
	listMembersEvery = 100 * time.Millisecond
)

func joinCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "join NAME...",
		Short: "Stage the addition of members (scale out)",
		Long: `join stages a change that gives a member its share of the slots. The member must
have been started with "ringd --join", and join waits five seconds for it to appear.
In place of a name, you may give the address that "ringctl members" shows, or that of
the member's HTTP or gossip port. Nothing moves before "ringctl commit". Before
the first commit it is not needed: that gives slots to all members.`,
		Example: `  ringctl join node4
  ringctl plan
  ringctl commit`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: completeMembers(ctl, math.MaxInt),
		RunE: func(cmd *cobra.Command, args []string) error {
			var names []string
			err := ctl.WithAdmin(cmd, func(ctx context.Context, admin ringdv1.AdminClient) (err error) {
				names, err = awaitMembers(ctx, admin, args)
				return err
			})
			if err != nil {
				return err
			}
			return stageForEach(ctl, cmd, joins, names)
		},
	}
}

// awaitMembers waits until the cluster lists the given members, and returns their names. An argument
// that names no member after appearsWithin is returned as it is, for the cluster to refuse.
func awaitMembers(ctx context.Context, admin ringdv1.AdminClient, args []string) ([]string, error) {
	end := clock.Now().Add(appearsWithin)
	forms := make([][]string, len(args))
	for i, arg := range args {
		forms[i] = addressForms(ctx, arg)
	}
	for {
		r, err := admin.Members(ctx, &ringdv1.MembersRequest{})
		if err != nil {
			return nil, err
		}
		names, hasAll := namesOf(r.GetMembers(), args, forms)
		if hasAll || clock.Now().After(end) {
			return names, nil
		}
		if !clock.Sleep(ctx, listMembersEvery) {
			return nil, ctx.Err()
		}
	}
}

// addressForms returns an address as it is, and with each IP address of its host. It returns nil if arg is no address.
func addressForms(ctx context.Context, arg string) []string {
	host, port, err := net.SplitHostPort(arg)
	if err != nil {
		return nil
	}
	forms := []string{arg}
	ips, _ := net.DefaultResolver.LookupHost(ctx, host) // a member may advertise a name that only members resolve
	for _, ip := range ips {
		forms = append(forms, net.JoinHostPort(ip, port))
	}
	return forms
}

// namesOf replaces the addresses in args with the names of their members, given the addressForms of each.
// It reports whether every argument stands for a member.
func namesOf(members []*ringdv1.Member, args []string, forms [][]string) (names []string, hasAll bool) {
	names = slices.Clone(args)
	hasAll = true
	for i, arg := range args {
		isNamed := func(m *ringdv1.Member) bool { return arg == m.GetName() || arg == m.GetId() }
		isAddressed := func(m *ringdv1.Member) bool {
			// A lost member stays in the list for a while, and its successor may have the same address.
			addresses := []string{m.GetGrpcAddress(), m.GetHttpAddress(), m.GetGossipAddress()}
			isGiven := func(address string) bool { return slices.Contains(forms[i], address) }
			return m.GetState() != "gone" && slices.ContainsFunc(addresses, isGiven)
		}
		if at := slices.IndexFunc(members, isAddressed); at >= 0 {
			names[i] = members[at].GetName()
		} else if !slices.ContainsFunc(members, isNamed) {
			hasAll = false
		}
	}
	return names, hasAll
}
