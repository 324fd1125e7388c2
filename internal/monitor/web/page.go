// Package web serves a member's web page: the files in static/, and the calls that their scripts make.
//
// A call is POST rpc/SERVICE/METHOD with the request of that RPC in
// JSON. It runs the same handler and permission check as gRPC does. Only the RPCs listed in the
// variable methods can be called, and none of them changes anything. For listings, counts and
// queries, the scripts use the HTTP API below /v1/.
//
// The page knows Redis' keys by the names that Redis' clients use, also in Admin.Inspect and
// Monitor.Top. No RPC estimates their number, so GET rpc/redis-key-counts does, as INFO would.
package web

import (
	"context"
	"embed"
	"io/fs"
	"net/http"
	"strings"

	"google.golang.org/grpc"
)

//go:embed static
var static embed.FS

// Config connects a Page to its member.
type Config struct {
	// Context returns the context for the call that r makes. It tells the interceptor who the caller is.
	Context func(r *http.Request) context.Context
	// Intercept checks the caller's permissions.
	Intercept grpc.UnaryServerInterceptor
	// CheckOrigin returns a gRPC status error if r's origin is not allowed to see stored data.
	CheckOrigin func(r *http.Request) error
	// RedisKeyCounts estimates the number of keys in each Redis database, or returns a gRPC status error.
	// The number is 0 for a database that r's caller may not list.
	RedisKeyCounts func(r *http.Request) ([]float64, error)
}

// Page is the http.Handler of the web page. It expects paths relative to the page's root. Call
// RegisterService before serving requests.
type Page struct {
	config Config
	files  http.Handler
	// handlers has the methods that may be called, by their full names.
	handlers map[string]handler
}

type handler struct {
	service any
	handle  grpc.MethodHandler
}

// New returns a page without services.
func New(c Config) *Page {
	files, _ := fs.Sub(static, "static") // fails only for a malformed name
	return &Page{config: c, files: http.FileServerFS(files), handlers: make(map[string]handler)}
}

// RegisterService implements grpc.ServiceRegistrar. It registers only the methods that the page may call.
func (p *Page) RegisterService(desc *grpc.ServiceDesc, service any) {
	for _, m := range desc.Methods {
		name := "/" + desc.ServiceName + "/" + m.MethodName
		if _, ok := methods[name]; ok {
			p.handlers[name] = handler{service, m.Handler}
		}
	}
}

// policy is the Content-Security-Policy. It allows only the page's own files, and no inline
// scripts. So a stored name or value can't run as a script, even if it ends up in the page as
// markup.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"

// ServeHTTP implements http.Handler.
func (p *Page) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-store") // the files change with each release, and the answers have stored data
	method, isCall := strings.CutPrefix(r.URL.Path, "/rpc/")
	switch {
	case isCall && method == "redis-key-counts" && r.Method == http.MethodGet:
		p.serveRedisKeyCounts(w, r)
	case isCall && r.Method == http.MethodPost:
		p.call(w, r, "/"+method)
	case !isCall && (r.Method == http.MethodGet || r.Method == http.MethodHead):
		p.files.ServeHTTP(w, r)
	default:
		http.Error(w, "use GET for the page, and POST for its calls", http.StatusMethodNotAllowed)
	}
}
