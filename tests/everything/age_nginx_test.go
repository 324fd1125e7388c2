//go:build nightly

package everything

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/tests/everything/aging"
)

// nginxConfig keeps nginx's default limits: 4 KB for the headers of an answer, and 8 KB for one of a request.
const nginxConfig = `daemon off; master_process off; pid DIR/pid; events {}
http {
	access_log off;
	client_body_temp_path DIR/temp; proxy_temp_path DIR/temp; fastcgi_temp_path DIR/temp; uwsgi_temp_path DIR/temp; scgi_temp_path DIR/temp;
	server {
		listen unix:DIR/socket;
		location / {
			proxy_pass https://MEMBER;
			proxy_http_version 1.1;
			proxy_ssl_protocols TLSv1.3;
			proxy_ssl_certificate LOGIN/tls.crt;
			proxy_ssl_certificate_key LOGIN/tls.key;
		}
	}
}`

// startNginx returns a client that reaches the first member through nginx, as the administrator.
func (w *world) startNginx() *http.Client {
	dir, err := os.MkdirTemp("", "nginx") // the path of a socket has to be short
	w.must(err)
	w.t.Cleanup(func() { _ = os.RemoveAll(dir) })
	config := strings.NewReplacer("DIR", dir, "MEMBER", w.Members[0].At.HTTP, "LOGIN", w.ca.ClientDir("admin")).Replace(nginxConfig)
	w.must(os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(config), 0o600))
	nginx := exec.Command("nginx", "-e", "stderr", "-c", filepath.Join(dir, "nginx.conf"))
	nginx.Stderr = w.t.Output()
	nginx.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	w.must(nginx.Start())
	w.t.Cleanup(func() { _, _ = nginx.Process.Kill(), nginx.Wait() })
	web := &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(dir, "socket"))
	}}}
	wait.For(w.t, "nginx to serve", func(ctx context.Context) error {
		_, err := webRequest{url: "http://nginx/healthz"}.send(ctx, web)
		return err
	})
	return web
}

// modifyBehindNginx appends to keys that every ended actor has written. Each put has to replace what was read.
func (w *world) modifyBehindNginx(aged *aging.Aged) {
	web := w.startNginx()
	for _, bucketType := range []string{agePlain, ageEverywhere} {
		history := aged.Context(bucketType, "shop", kept, bucketType == ageEverywhere)
		b := w.admin.BucketType(bucketType).Bucket("shop")
		_, err := b.Put(w.t.Context(), kept, []byte("0"), client.Replaces(history), client.W(client.All), once)
		w.must(err)
		url := "http://nginx/v1/types/" + bucketType + "/buckets/shop/keys/" + kept
		for i := range 3 {
			if err := appendTo(w.t.Context(), web, url, fmt.Sprint(i+1)); err != nil {
				w.t.Fatalf("%s: %v", bucketType, err)
			}
		}
		got, err := webRequest{url: url + "?r=all"}.send(w.t.Context(), web)
		w.must(errors.Join(err, same(bucketType, got, "0123")))
	}
}

// appendTo reads a key, and writes it back with a suffix. It sends the ETag as the context.
func appendTo(ctx context.Context, web *http.Client, url, suffix string) error {
	read, err := web.Get(url + "?r=all")
	if err != nil {
		return err
	}
	defer read.Body.Close()
	value, err := io.ReadAll(read.Body)
	if err != nil || read.StatusCode != http.StatusOK {
		return errors.Join(err, fmt.Errorf("reading: %s %s", read.Status, value))
	}
	write := webRequest{method: http.MethodPut, url: url + "?w=all", body: string(value) + suffix, header: http.Header{"Ringd-Context": {read.Header.Get("ETag")}}}
	_, err = write.send(ctx, web)
	return err
}

// resumeBehindNginx resumes a feed from the id of an event, which must not bring the earlier changes again.
func (w *world) resumeBehindNginx() {
	const keys = 100
	web, b := w.startNginx(), w.admin.BucketType(ageFeed).Bucket("shop")
	var id string
	for round := range 3 {
		for i := range keys {
			_, err := b.Put(w.t.Context(), fmt.Sprint(round, "-", i), []byte("v"), client.W(client.All), once)
			w.must(err)
		}
		events, err := resumeRequest("http://nginx/v1/types/"+ageFeed+"/buckets/shop/changes?follow=false", id).open(w.t.Context(), web)
		w.must(err)
		var changes int
		id, changes, err = readUntilCaughtUp(events)
		w.must(errors.Join(err, events.Close()))
		if changes < keys || changes > keys*3/2 {
			w.t.Errorf("after %d further writes, reading %d has %d changes", keys, round, changes)
		}
	}
}
