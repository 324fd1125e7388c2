package http

import (
	"context"
	"net/http"
	"runtime"
	"sync"

	"google.golang.org/protobuf/proto"

	"github.com/ringd/ringd/internal/access/origin"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/gate"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
)

// Config connects an API to its member.
type Config struct {
	// Open returns the session of the caller of r.
	Open func(r *http.Request) request.Session
	// Admit is called for each authenticated request. It returns an error if the caller may not access
	// stored data from its network address, or if the connection limit is reached.
	Admit func(r *http.Request, s request.Session) error
	// Bodies and Answers are the memory limits for large request bodies and large responses.
	Bodies, Answers *memory.Limit
}

// API is the http.Handler of the HTTP API. It serves the paths for which [Claims] returns true.
type API struct {
	config      Config
	running     *gate.Gate
	description func() []byte
	// compressing is a semaphore for running compressors. More than one per CPU would only waste
	// memory.
	compressing chan struct{}
}

// New returns an API. The caller has to call Close.
func New(c Config) *API {
	return &API{
		config:      c,
		running:     gate.New(),
		description: sync.OnceValue(describe),
		compressing: make(chan struct{}, runtime.GOMAXPROCS(0)),
	}
}

// Close refuses further requests. It returns a channel that is closed when those in flight have
// ended. To end them sooner, close their connections. Close may be called again.
func (a *API) Close() <-chan struct{} { return a.running.Close() }

var errStopping = replica.Errorf(replica.KindUnavailable, "the member is stopping: use another one")

// requestState holds the state of one HTTP request and its response.
type requestState struct {
	api     *API
	w       http.ResponseWriter
	r       *http.Request
	control *http.ResponseController
	session request.Session

	route   *route // nil until findRoute has matched the request
	names   pathParams
	options requestOptions
	body    []byte
	// hasKeyedItems is true if the request is a batch, and an item has an idempotency key.
	hasKeyedItems bool

	bodyShare, answerShare memory.Reservation
	// bodyRead is true once the whole request body was read. bodyBroke is true if reading it failed.
	bodyRead, bodyBroke bool
	// streaming is true once the status 200 has been sent. Any later error must be reported in the
	// stream.
	streaming bool
	// compressor is nil unless the answer is a compressed stream.
	compressor *compressor
}

func (a *API) newRequestState(w http.ResponseWriter, r *http.Request) *requestState {
	return &requestState{
		api: a, w: w, r: r, control: http.NewResponseController(w),
		bodyShare: memory.Reservation{Of: a.config.Bodies}, answerShare: memory.Reservation{Of: a.config.Answers},
	}
}

// ServeHTTP implements http.Handler.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	x := a.newRequestState(w, r)
	if !a.running.Enter() {
		w.Header().Set("Connection", "close")
		_ = x.findRoute() // the route determines the format of the error response
		x.fail(x.problemOf(errStopping))
		return
	}
	defer a.running.Leave()
	defer x.bodyShare.Release()
	defer x.answerShare.Release()
	if err := x.serve(); err != nil {
		x.fail(x.problemOf(err))
	}
	x.endStream()
}

func (x *requestState) serve() error {
	if err := origin.CheckPage(x.r); err != nil {
		return err
	}
	if err := x.findRoute(); err != nil {
		return err
	}
	x.session = x.api.config.Open(x.r)
	if err := x.session.LogIn(x.r.Context(), x.route.id); err != nil {
		return err
	}
	if err := x.api.config.Admit(x.r, x.session); err != nil {
		return err
	}
	x.bodyShare.For = x.session.Tenant()
	x.answerShare.For = x.bodyShare.For
	if err := x.parseParams(); err != nil {
		return err
	}
	if err := x.readBody(); err != nil {
		return err
	}
	if err := x.checkResendHeaders(); err != nil {
		return err
	}
	return x.route.serve(x)
}

// ErrOff is the error that all requests get if the HTTP API is disabled.
var ErrOff = replica.Errorf(replica.KindNotFound, "the HTTP API is switched off at this member (--http-api off)")

// Off answers every request with ErrOff.
func Off(w http.ResponseWriter, r *http.Request) {
	x := new(API).newRequestState(w, r)
	x.fail(x.problemOf(ErrOff))
}

// context returns the context for a non-streaming request. Its timeout counts from now.
func (x *requestState) context() context.Context {
	return request.WithArrival(x.r.Context(), request.Arrival{
		Time:        clock.Now(),
		Traceparent: x.r.Header.Get("Traceparent"),
	})
}

// streamContext returns the context for a request that is answered in pages, each of which has its own timeout.
func (x *requestState) streamContext() context.Context {
	return request.WithArrival(x.r.Context(), request.Arrival{Traceparent: x.r.Header.Get("Traceparent")})
}

// do executes the request r in the caller's session, and returns its response, which must be of
// type A.
func do[A proto.Message](x *requestState, r proto.Message) (A, error) {
	return request.As[A](x.session.Do(x.context(), r))
}
