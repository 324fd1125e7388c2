package rights_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
)

func TestAdministratorOfAPrefixLeavesRoomForOthers(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	all := []ringdv1.Action{ringdv1.Action_ACTION_READ, ringdv1.Action_ACTION_WRITE, ringdv1.Action_ACTION_LIST, ringdv1.Action_ACTION_ADMINISTER}
	administrator := func(name string) ringdv1.AccountsClient {
		return ringdv1.NewAccountsClient(s.NewUser(t, name, &ringdv1.Range{BucketType: "default", Bucket: []byte(name), Prefix: true}, all[3]))
	}
	long := func(prefix string, i int) *ringdv1.Range {
		return membertest.OneBucket(fmt.Sprint(prefix, i, strings.Repeat("x", 1000)))
	}
	grant := func(by ringdv1.AccountsClient, prefix string, i int) error {
		return expect.ErrOf(by.Grant(t.Context(), &ringdv1.GrantRequest{User: prefix, Actions: all, Range: long(prefix, i)}))
	}
	shop, mail := administrator("shop"), administrator("mail")
	expect.NoError(t, grant(shop, "shop", 0))
	var asked sync.WaitGroup
	for i := 1; i < 40; i++ {
		asked.Go(func() { _ = grant(shop, "shop", i) })
	}
	asked.Wait()
	expect.RefusedWith(t, grant(shop, "shop", 40), codes.FailedPrecondition, "the ranges that you administer")
	expect.Equal(t, "grants of 1,400 bytes in 128 KiB", len(s.State().Accounts.Users["shop"].Grants), 1+4*23)
	expect.NoError(t, grant(mail, "mail", 0))

	expect.NoError(t, grant(s.Accounts, "shop", 41)) // beyond the share
	expect.NoError(t, grant(shop, "shop", 0))        // adds nothing
	expect.NoError(t, expect.ErrOf(shop.Revoke(t.Context(), &ringdv1.RevokeRequest{User: "shop", Actions: all, Range: long("shop", 0)})))
}
