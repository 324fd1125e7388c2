package web

import (
	"encoding/json"
	"io"
	"mime"
	"net/http"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// dataExposure classifies a method by whether its answer may expose stored data.
type dataExposure bool

const (
	onlyFigures dataExposure = false // reveals only metrics, and the names and addresses of the members
	storedData  dataExposure = true  // names of keys, or values
)

// methods lists the RPCs that the web page may call.
var methods = map[string]dataExposure{
	ringdv1.Admin_Status_FullMethodName:          onlyFigures,
	ringdv1.Admin_Ring_FullMethodName:            onlyFigures,
	ringdv1.Monitor_Overview_FullMethodName:      onlyFigures,
	ringdv1.Monitor_Runbook_FullMethodName:       onlyFigures,
	ringdv1.Accounts_WhoAmI_FullMethodName:       onlyFigures,
	ringdv1.Admin_ListBucketTypes_FullMethodName: storedData,
	ringdv1.Admin_Inspect_FullMethodName:         storedData,
	ringdv1.Monitor_Events_FullMethodName:        storedData,
	ringdv1.Monitor_Top_FullMethodName:           storedData,
	ringdv1.KV_Get_FullMethodName:                storedData,
	ringdv1.DataTypes_Fetch_FullMethodName:       storedData,
	ringdv1.Redis_Execute_FullMethodName:         storedData, // only redisCommands
}

// requestBytesMax is the maximum size of a request body. The largest requests contain one key, or
// one cursor per member.
const requestBytesMax = 64 << 10

func (p *Page) call(w http.ResponseWriter, r *http.Request, method string) {
	h, ok := p.handlers[method]
	// Requiring JSON blocks cross-site requests: a browser sends JSON to another origin only after a
	// CORS preflight, which this server never approves.
	mediaType, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	switch {
	case !ok:
		fail(w, status.Error(codes.Unimplemented, "this RPC can't be called from the web page"))
		return
	case mediaType != "application/json":
		fail(w, status.Error(codes.InvalidArgument, "send the request as application/json"))
		return
	case methods[method] == storedData:
		if err := p.config.CheckOrigin(r); err != nil {
			fail(w, err)
			return
		}
	}
	decode := func(request any) error {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, requestBytesMax))
		if err == nil {
			err = protojson.Unmarshal(body, request.(proto.Message))
		}
		if err != nil {
			return status.Errorf(codes.InvalidArgument, "the request can't be read: %v", err)
		}
		switch request := request.(type) {
		case *ringdv1.RedisRequest:
			return checkRedisCommands(request)
		case *ringdv1.InspectRequest:
			useStoredName(request.Key)
		}
		return nil
	}
	response, err := h.handle(h.service, p.config.Context(r), decode, p.config.Intercept)
	var body []byte
	if err == nil {
		if top, isTop := response.(*ringdv1.TopResponse); isTop {
			useHashTags(top)
		}
		body, err = protojson.Marshal(response.(proto.Message))
	}
	if err != nil {
		fail(w, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(body) // the caller may be gone
}

// fail answers with a gRPC status as {"code": "PermissionDenied", "message": "..."}. It does not
// ask the browser for a login with WWW-Authenticate, because the page has a form for that.
func fail(w http.ResponseWriter, err error) {
	s := status.Convert(err)
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(httpStatusOf(s.Code()))
	_ = json.NewEncoder(w).Encode(map[string]string{"code": s.Code().String(), "message": s.Message()})
}

func httpStatusOf(c codes.Code) int {
	switch c {
	case codes.InvalidArgument, codes.FailedPrecondition:
		return http.StatusBadRequest
	case codes.Unauthenticated:
		return http.StatusUnauthorized
	case codes.PermissionDenied:
		return http.StatusForbidden
	case codes.NotFound, codes.Unimplemented:
		return http.StatusNotFound
	case codes.ResourceExhausted:
		return http.StatusTooManyRequests
	case codes.Internal, codes.Unknown:
		return http.StatusInternalServerError
	}
	return http.StatusServiceUnavailable
}
