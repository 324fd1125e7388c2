//go:build box

package kubetest

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	corev1 "k8s.io/api/core/v1"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/format/resp"
)

// requestTimeout is for HTTP and Redis what the default timeout is for the Go client.
const requestTimeout = 5 * time.Second

// route is one way in which a program writes and reads keys.
//
// The Go client has its default settings. It asks the Service for the members, and then talks to them directly, with
// the attempts that its documentation describes. HTTP and Redis send each write once, to the Service. With a new
// connection for each, they notice if it leads to a pod that does not serve.
type route struct {
	name string
	put  func(ctx context.Context, key, value string) error
	get  func(ctx context.Context, key string) (string, error)
}

// access is what a client needs to reach a cluster as the user admin.
type access struct {
	node         *node
	ip, host     string // of the Service
	ca, password string
}

// access reads the secrets that the manual gives to clients.
func (c *cluster) access(t *testing.T) access {
	var service corev1.Service
	var ca, admin corev1.Secret
	must(t, c.node.get(t.Context(), c.path("api/v1", "services/ringd"), &service))
	must(t, c.node.get(t.Context(), c.path("api/v1", "secrets/ringd-ca"), &ca))
	must(t, c.node.get(t.Context(), c.path("api/v1", "secrets/ringd-admin"), &admin))
	return access{
		node: c.node, ip: service.Spec.ClusterIP, host: "ringd." + c.namespace + ".svc",
		ca: string(ca.Data["tls.crt"]), password: strings.TrimSpace(string(admin.Data["password"])),
	}
}

func (a access) allRoutes(t *testing.T) []route {
	return append(a.goRoutes(t), a.otherRoutes()...)
}

// otherRoutes returns the routes of programs that are not written in Go.
func (a access) otherRoutes() []route {
	return []route{a.httpRoute("HTTP", false), a.httpRoute("HTTP with keep-alive", true), a.redisRoute()}
}

// goRoutes returns a route to plain keys and one to strict keys.
func (a access) goRoutes(t *testing.T) []route {
	config := client.DefaultConfig()
	config.CAFile, config.ServerName = filepath.Join(t.TempDir(), "ca.crt"), a.host
	config.User, config.Password = "admin", a.password
	config.DialOptions = []grpc.DialOption{grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		return a.node.DialContext(ctx, "tcp", address)
	})}
	must(t, os.WriteFile(config.CAFile, []byte(a.ca), 0o600))
	c, err := client.DialConfig(t.Context(), config, a.ip+":7600")
	must(t, err)
	t.Cleanup(func() { c.Close() })
	strict := c.BucketType("strict")
	must(t, strict.CreateStrict(t.Context()))
	return []route{goRoute("plain keys in Go", c.Bucket("go")), goRoute("strict keys in Go", strict.Bucket("go"))}
}

// goRoute creates each key and then replaces its value, because members treat the two in different ways.
func goRoute(name string, bucket *client.Bucket) route {
	return route{
		name: name,
		put: func(ctx context.Context, key, value string) error {
			draft, err := bucket.Put(ctx, key, []byte("draft"))
			if err == nil {
				_, err = bucket.Put(ctx, key, []byte(value), client.Replaces(draft.Context))
			}
			return err
		},
		get: func(ctx context.Context, key string) (string, error) {
			object, err := bucket.Get(ctx, key)
			if err != nil {
				return "", err
			}
			value, err := object.Value()
			return string(value), err
		},
	}
}

func (a access) httpRoute(name string, keepAlive bool) route {
	c := &http.Client{Timeout: requestTimeout, Transport: &http.Transport{
		DialContext: a.node.DialContext, TLSClientConfig: a.tlsConfig(), DisableKeepAlives: !keepAlive,
	}}
	do := func(ctx context.Context, method, key, value string) (string, error) {
		request, err := http.NewRequestWithContext(ctx, method, "https://"+a.ip+":7602/v1/buckets/http/keys/"+key, strings.NewReader(value))
		if err != nil {
			return "", err
		}
		request.SetBasicAuth("admin", a.password)
		body, err := bodyOf(c.Do(request))
		if err != nil {
			return "", err
		}
		defer body.Close()
		text, err := io.ReadAll(body)
		return string(text), err
	}
	return route{
		name: name,
		put: func(ctx context.Context, key, value string) error {
			_, err := do(ctx, http.MethodPut, key, value)
			return err
		},
		get: func(ctx context.Context, key string) (string, error) { return do(ctx, http.MethodGet, key, "") },
	}
}

func (a access) redisRoute() route {
	config := a.tlsConfig()
	do := func(ctx context.Context, command ...string) (string, error) {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		plain, err := a.node.DialContext(ctx, "tcp", a.ip+":6379")
		if err != nil {
			return "", err
		}
		conn := tls.Client(plain, config)
		context.AfterFunc(ctx, func() { conn.Close() })
		replies, err := resp.Exchange(conn, resp.NewReader(conn), [][]string{{"AUTH", "admin", a.password}, command})
		if err != nil {
			return "", errors.Join(err, ctx.Err())
		}
		for _, reply := range replies {
			if reply.IsError() {
				return "", errors.New(reply.Text)
			}
		}
		return replies[1].Text, nil
	}
	return route{
		name: "Redis",
		put: func(ctx context.Context, key, value string) error {
			_, err := do(ctx, "SET", key, value)
			return err
		},
		get: func(ctx context.Context, key string) (string, error) { return do(ctx, "GET", key) },
	}
}

func (a access) tlsConfig() *tls.Config {
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: a.host}
	config.RootCAs.AppendCertsFromPEM([]byte(a.ca))
	return config
}
