package member

import (
	"context"
	"errors"
	"net"
)

// listeners has the ports of a member, except for that of gossip. The last two may be nil.
type listeners struct{ grpc, http, redis, sentinel net.Listener }

// openListeners binds all addresses, or none.
func (c *Config) openListeners(ctx context.Context) (l listeners, err error) {
	open := func(flag, addr string) (opened net.Listener) {
		if err == nil && addr != "" {
			opened, err = listen(ctx, c.Logger, flag, addr)
		}
		return opened
	}
	l = listeners{open("listen", c.Listen), open("http", c.HTTP), open("redis", c.Redis), open("redis-sentinel", c.RedisSentinel)}
	if err != nil {
		return listeners{}, errors.Join(err, l.close())
	}
	return l, nil
}

func (l listeners) close() (err error) {
	for _, one := range []net.Listener{l.grpc, l.http, l.redis, l.sentinel} {
		if one != nil {
			err = errors.Join(err, one.Close())
		}
	}
	return err
}

// endpoints returns the addresses that the listeners are bound to.
func (l listeners) endpoints() Endpoints {
	addressOf := func(one net.Listener) string {
		if one == nil {
			return ""
		}
		return one.Addr().String()
	}
	return Endpoints{GRPC: addressOf(l.grpc), HTTP: addressOf(l.http), Redis: addressOf(l.redis), RedisSentinel: addressOf(l.sentinel)}
}
