package everything

import (
	"context"
	"errors"
	"path/filepath"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/wait"
)

const usersBucket = "shop"

// users checks that a user logs in with its password, and may do what its grants allow and no more. The other features
// check a user with a certificate and a role.
type users struct{ values }

func useUsers(p *place) usage { return users{values{p}} }

func (u users) store(ctx context.Context) error { return u.put(ctx, kept, "prices") }

func (u users) logIn(ctx context.Context, password string) (*client.Client, error) {
	config := client.DefaultConfig()
	config.CAFile, config.User, config.Password = filepath.Join(u.w.Members[0].TLSDir, "ca.crt"), clerk, password
	return client.DialConfig(ctx, config, u.w.Addrs()...)
}

func (u users) check(ctx context.Context) error {
	_, wrong := u.logIn(ctx, "not "+password)
	if err := refused(wrong, client.ErrUnauthenticated); err != nil {
		return err
	}
	c, err := u.logIn(ctx, password)
	if err != nil {
		return err
	}
	defer c.Close()
	o, err := u.bucketAs(c).Get(ctx, kept, client.Sloppy(false))
	if err != nil {
		return err
	}
	_, write := u.bucketAs(c).Put(ctx, kept, nil)
	_, otherType := c.BucketType("plain").Bucket(u.name()).Get(ctx, kept)
	return errors.Join(same("the value", string(o.Siblings[0].Value), "prices"), refused(write, client.ErrDenied), refused(otherType, client.ErrDenied))
}

func (u users) spoil(ctx context.Context) error {
	return wait.Poll(ctx, askEvery, func() error {
		_, err := u.w.admin.Accounts().GrantRole(ctx, &ringdv1.GrantRoleRequest{User: clerk, Role: "readwrite"})
		return err
	})
}
