package sites

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/internal/hosts"
	"github.com/ringd/ringd/jepsen/internal/slowlink"
)

// settleFor is how long a link takes to fall idle after a copy: the sites still tell each other how far they have got.
const settleFor = 90 * time.Second

func runCopy(ctx context.Context, w *linkedSites) error {
	sites, err := w.createSites(ctx, defaultSiteConfig("near"), defaultSiteConfig("far"))
	if err != nil {
		return err
	}
	near, far := sites[0], sites[1]
	if err := near.create(ctx, new(ringdv1.BucketType)); err != nil {
		return err
	}
	line, err := w.network.Meter(hosts.Between(near.hosts, far.hosts))
	if err != nil {
		return err
	}
	measured := func(what string, steps ...scenarioStep) scenarioStep {
		return func(ctx context.Context) error {
			before, errBefore := line.Bytes()
			began := time.Now()
			nearBefore := near.cpu()
			farBefore := far.cpu()
			if err := inOrder(ctx, steps...); err != nil {
				return err
			}
			took := time.Since(began)
			after, errAfter := line.Bytes()
			w.say("%s: %.1f s, %d bytes on the line; CPU time %v near, %v far",
				what, took.Seconds(), after-before, near.cpu()-nearBefore, far.cpu()-farBefore)
			return errors.Join(errBefore, errAfter)
		}
	}
	var written bucketContents
	var plain []byte
	return inOrder(ctx,
		measured("writing the keys in bulk, without a link", func(ctx context.Context) (err error) {
			written, err = near.load(ctx, numbered("k", w.Keys))
			return err
		}),
		func(context.Context) error { plain = written.lines(); return nil },
		measured("a plain copy", func(context.Context) error { return copyPlainly(near, far, plain) }),
		measured("the first copy", far.link(near), far.awaitCaughtUp),
		measured("a comparison of the equal sites", far.verify(near)),
		measured("the time after the copy", func(ctx context.Context) error { return pause(ctx, settleFor) }),
		measured("the idle link", func(ctx context.Context) error { return pause(ctx, w.Time) }),
		func(ctx context.Context) error { return checkHold(ctx, written, far) },
	)
}

// lines returns each key with its first value.
func (c bucketContents) lines() (text []byte) {
	for key, values := range c {
		text = append(text, key+" "+values[0]+"\n"...)
	}
	return text
}

// copyPlainly sends data over one TCP connection from a host of one site to a host of the other,
// and into a synced file.
func copyPlainly(from, to *site, data []byte) error {
	sender, receiver, err := connectHosts(from.hosts[0], to.hosts[0])
	if err != nil {
		return err
	}
	sent := make(chan error)
	go func() {
		_, err := sender.Write(data)
		sent <- errors.Join(err, sender.Close())
	}()
	file, err := os.Create(filepath.Join(to.Data(), "plain"))
	if err == nil {
		_, err = io.Copy(file, receiver)
		err = errors.Join(err, file.Sync(), file.Close())
	}
	return errors.Join(err, receiver.Close(), <-sent)
}

// connectHosts returns both ends of a TCP connection.
func connectHosts(from, to *hosts.Host) (dialled, accepted net.Conn, err error) {
	var listener net.Listener
	err = slowlink.Within(to.Namespace, func() (err error) {
		listener, err = net.Listen("tcp", net.JoinHostPort(to.IP, "0"))
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	defer listener.Close()
	err = slowlink.Within(from.Namespace, func() (err error) {
		dialled, err = net.DialTimeout("tcp", listener.Addr().String(), time.Minute)
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	if accepted, err = listener.Accept(); err != nil {
		return nil, nil, errors.Join(err, dialled.Close())
	}
	return dialled, accepted, nil
}
