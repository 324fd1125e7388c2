package client

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"google.golang.org/grpc"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/format/knownerror"
)

// Admin returns the cluster's Admin service. A call goes to the first address given to [Dial] whose
// member can be reached, or else to any other member. If that member can't serve the call:
//   - A read-only call goes to the next member if the first is lost.
//   - A call that changes something returns [ErrUnknown] if the member is lost during the call.
//   - If no member accepts a call and one of them is starting, the call waits for up to the
//     client's Timeout. Status does not wait.
//
// Errors are [*Error]. A context without a deadline gets the client's Timeout. Streams have no
// timeout. They end with [ErrUnavailable] if their member is lost.
func (c *Client) Admin() ringdv1.AdminClient {
	return ringdv1.NewAdminClient(failoverConn{c: c})
}

// AdminOf returns the Admin service of the member with the given id. The Members method of
// [Client.Admin] lists the ids. If that member can't be reached, calls fail: no other member is
// asked in its place.
func (c *Client) AdminOf(memberID string) ringdv1.AdminClient {
	return ringdv1.NewAdminClient(failoverConn{c: c, only: memberID})
}

// Accounts returns the service for users, roles and grants. Its calls behave like those of [Client.Admin].
func (c *Client) Accounts() ringdv1.AccountsClient {
	return ringdv1.NewAccountsClient(c.Conn())
}

// Monitor returns the service for alarms, events and load. Its calls behave like those of [Client.Admin].
func (c *Client) Monitor() ringdv1.MonitorClient {
	return ringdv1.NewMonitorClient(c.Conn())
}

// Conn returns a connection for any service of package ringdv1. Its calls behave like those of [Client.Admin].
func (c *Client) Conn() grpc.ClientConnInterface { return failoverConn{c: c} }

// ConnOf is like [Client.Conn], but its calls go to one member, as those of [Client.AdminOf] do.
func (c *Client) ConnOf(memberID string) grpc.ClientConnInterface {
	return failoverConn{c: c, only: memberID}
}

// adminReads are the methods that change nothing.
var adminReads = []string{
	ringdv1.Admin_Status_FullMethodName, ringdv1.Admin_Ring_FullMethodName,
	ringdv1.Admin_Members_FullMethodName, ringdv1.Admin_Plan_FullMethodName,
	ringdv1.Admin_ListBucketTypes_FullMethodName, ringdv1.Admin_DescribeBucketType_FullMethodName,
	ringdv1.Admin_Inspect_FullMethodName, ringdv1.Admin_GetSettings_FullMethodName,
	ringdv1.Admin_Transfers_FullMethodName, ringdv1.Scrubs_DescribeScrub_FullMethodName,
	ringdv1.Purges_DescribePurge_FullMethodName,
	ringdv1.Accounts_WhoAmI_FullMethodName, ringdv1.Accounts_ExportAccounts_FullMethodName,
	ringdv1.Accounts_ListUsers_FullMethodName, ringdv1.Accounts_DescribeUser_FullMethodName,
	ringdv1.Accounts_ListRoles_FullMethodName, ringdv1.Accounts_DescribeRole_FullMethodName,
	ringdv1.Records_Scan_FullMethodName, ringdv1.Groups_ListGroups_FullMethodName,
	ringdv1.Ranges_ListRange_FullMethodName, ringdv1.Ranges_CountKeys_FullMethodName,
	ringdv1.Indexes_Query_FullMethodName, ringdv1.Indexes_IndexProgress_FullMethodName,
	ringdv1.Queries_Find_FullMethodName, ringdv1.Queries_CountMatches_FullMethodName,
	ringdv1.Notes_ExplainBucket_FullMethodName,
	ringdv1.Monitor_Health_FullMethodName, ringdv1.Monitor_Overview_FullMethodName,
	ringdv1.Monitor_Runbook_FullMethodName, ringdv1.Stops_CheckStop_FullMethodName,
	ringdv1.Monitor_Events_FullMethodName, ringdv1.Monitor_Top_FullMethodName, ringdv1.Sites_ListSites_FullMethodName,
}

// failoverConn is a gRPC connection that sends each call to the first member that can be reached.
type failoverConn struct {
	c    *Client
	only string // if not empty, the id of the only member that may be asked
	skip int    // how many members to move from the front of the list to its end
	// first, if not nil, is the member to try first, unless the client suspects it of being down.
	first *endpoint
}

// Invoke implements grpc.ClientConnInterface.
func (f failoverConn) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	if wrong := cmp.Or(checkMessage(args), f.c.config.checkPrivate(args)); wrong != nil {
		wrong.Op = path.Base(method)
		return wrong
	}
	ctx, cancel := f.c.bounded(ctx)
	defer cancel()
	reads := slices.Contains(adminReads, method)
	last := f.noMemberError()
	attempts := 0
	// Don't wait for a starting member if the call is Status or is addressed to one particular member:
	// such a caller wants to be told that the member is starting.
	mayWait := f.only == "" && method != ringdv1.Admin_Status_FullMethodName
	var wait startupBackoff
rounds:
	for {
		starting := false
		for _, e := range f.members() {
			attempts++
			err := f.invoke(ctx, e, reads, method, args, reply, opts)
			if err == nil {
				return nil
			}
			if f.hasMetProxy(e, err) && ctx.Err() == nil {
				continue rounds
			}
			isUnknownWrite := err.MaybeApplied && !reads
			if !last.fromMember || err.fromMember || isUnknownWrite {
				last = err
			}
			isRetryableRead := reads && !err.final()
			isUnreachable := err.Code == CodeUnavailable && !err.MaybeApplied && !err.Lasting
			again := err.rejection != nil || isRetryableRead || isUnreachable
			if !again || ctx.Err() != nil {
				break rounds
			}
			starting = starting || err.starting()
		}
		if !starting || !mayWait || !wait.pause(ctx, f.c) {
			break
		}
	}
	last.Op = path.Base(method)
	last.Attempts = attempts
	last.cause = f.c.interruption(ctx)
	last.MaybeApplied = last.MaybeApplied && !reads
	if last.MaybeApplied {
		last.Code = CodeUnknown
	}
	return last
}

func (f failoverConn) invoke(
	ctx context.Context, e *endpoint, reads bool, method string, args, reply any, opts []grpc.CallOption,
) *Error {
	cc, err := f.open(ctx, e, reads)
	if err != nil {
		return err
	}
	bound := ctx
	if at, ok := ctx.Deadline(); ok && reads && f.only == "" {
		// Use only half of the remaining time, so that the read can be retried at another member.
		var cancel context.CancelFunc
		bound, cancel = context.WithTimeout(ctx, time.Until(at)/2)
		defer cancel()
	}
	if failure := cc.Invoke(forMember(bound, f.only), method, args, reply, opts...); failure != nil {
		return e.callFailed(bound, failure)
	}
	return nil
}

// open returns the connection to e, after checking the id of the member there. If the argument
// known is true, an earlier check is enough. Calls that change something pass false, so they go
// only to a member that has just answered, and rarely end with an unknown outcome.
func (f failoverConn) open(ctx context.Context, e *endpoint, known bool) (*connection, *Error) {
	if err := f.c.topology.oneCluster(); err != nil {
		return nil, err
	}
	check := e.ensureIdentified
	if !known {
		check = e.identify
	}
	within := openTimeout
	if f.only == "" {
		within /= refreshAsksMax // leaves time for other members
	}
	quick, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	if err := check(quick); err != nil {
		return nil, err
	}
	if who := e.identity.Load(); f.only != "" && who.member != f.only {
		return nil, e.refused(&Error{
			Code:  CodeUnavailable,
			Field: knownerror.OtherMember.Field,
			Message: fmt.Sprintf("member %s answered at the address that the ring lists for member %s",
				who.member, f.only),
		})
	}
	return e.conn()
}

// noMemberError returns the error for a call that is addressed to a member that is not in the ring.
func (f failoverConn) noMemberError() *Error {
	return &Error{Code: CodeUnavailable, Message: fmt.Sprintf("the ring has no member %s", f.only)}
}

// members returns the members to ask, in order: first the addresses given to Dial, then the other members.
// Members that are suspected of being down come last.
func (f failoverConn) members() []*endpoint {
	if f.only != "" {
		if e := f.c.topology.endpointOf(f.only); e != nil {
			return []*endpoint{e}
		}
		return nil
	}
	all := f.c.topology.addresses()
	for _, e := range f.c.topology.current.Load().members {
		if !slices.Contains(all, e) {
			all = append(all, e)
		}
	}
	first := f.skip % len(all)
	all = slices.Concat(all[first:], all[:first])
	if i := slices.Index(all, f.first); i > 0 {
		all = slices.Insert(slices.Delete(all, i, i+1), 0, f.first)
	}
	now := f.c.now()
	suspect := func(e *endpoint) bool { return e.health.until.Load() > int64(now) }
	return slices.Concat(
		slices.DeleteFunc(slices.Clone(all), suspect),
		slices.DeleteFunc(all, func(e *endpoint) bool { return !suspect(e) }),
	)
}
