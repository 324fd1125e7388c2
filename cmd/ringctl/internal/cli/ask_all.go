package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

// MemberResponse holds one member's response to [AskAll], or the error if the request failed.
type MemberResponse[T any] struct {
	Member *ringdv1.Member
	Said   T
	Err    error
}

// roleGateway is the role of members that store nothing.
const roleGateway = "gateway"

// IsGateway reports whether m stores nothing.
func IsGateway(m *ringdv1.Member) bool { return m.GetRole() == roleGateway }

// StoresNothing reports whether m is a gateway, or was removed. A removed member never runs again, but
// is listed until its slots are rebuilt.
func StoresNothing(m *ringdv1.Member) bool { return IsGateway(m) || m.GetState() == "gone" }

// AskAll asks all members that store data, at the same time. Each is asked through its own Admin
// service. The answers are in the order of the members' names.
func AskAll[T any](
	ctx context.Context, c *client.Client, ask func(*ringdv1.Member, ringdv1.AdminClient) (T, error),
) ([]MemberResponse[T], error) {
	r, err := c.Admin().Members(ctx, &ringdv1.MembersRequest{})
	if err != nil {
		return nil, err
	}
	storing := slices.DeleteFunc(r.GetMembers(), StoresNothing)
	answers := make([]MemberResponse[T], len(storing))
	var asked sync.WaitGroup
	for i, m := range storing {
		asked.Go(func() {
			answers[i].Member = m
			answers[i].Said, answers[i].Err = ask(m, c.AdminOf(m.GetId()))
		})
	}
	asked.Wait()
	return answers, ctx.Err()
}

// CountFailed returns the number of answers that are errors. Its second result is the first error
// that lies with the request and not with a member, such as an invalid argument or a missing
// permission.
func CountFailed[T any](answers []MemberResponse[T]) (failed int, refusal error) {
	for _, of := range answers {
		if of.Err == nil {
			continue
		}
		failed++
		lacksGrant := errors.Is(of.Err, client.ErrDenied) && !errors.Is(of.Err, client.ErrTLS) &&
			!errors.Is(of.Err, client.ErrUnauthenticated)
		if code := exit.Of(of.Err).Code; refusal == nil && (code == exit.Usage || code == exit.NotFound || lacksGrant) {
			refusal = of.Err
		}
	}
	return failed, refusal
}

// PrintFailed is like CountFailed, but also lists the failed members on stderr, unless the request
// itself was at fault.
func PrintFailed[T any](s *Session, answers []MemberResponse[T]) (failed int, refusal error) {
	failed, refusal = CountFailed(answers)
	if refusal != nil {
		return failed, refusal
	}
	for _, of := range answers {
		if of.Err != nil {
			fmt.Fprintf(s.Err, "%s: %s\n", printing.Name(of.Member.GetName()), Reason(of.Err))
		}
	}
	return failed, nil
}

// OfAnswering returns the suffix " at the members that answered" if any answers are missing, and ""
// otherwise.
func OfAnswering(missing int) string {
	if missing == 0 {
		return ""
	}
	return " at the members that answered"
}

// Reason returns the bare message of err, for a line of output that already names the member.
func Reason(err error) string {
	if exit.IsOutdated(err) {
		return exit.UpgradeHint
	}
	if e, ok := errors.AsType[*client.Error](err); ok && e.Message != "" {
		return e.Message
	}
	return err.Error()
}
