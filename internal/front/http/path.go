package http

import (
	"cmp"
	"net/http"
	"net/url"
	"path"
	"strings"

	"github.com/ringd/ringd/replica"
)

// prefix begins the path of every route.
const prefix = "/v1/"

// Claims reports whether a path is for the API. It also claims a path that http.ServeMux would
// redirect into the API, such as one that begins with two slashes, because the redirect would also
// normalize the key within the path.
func Claims(urlPath string) bool {
	return strings.HasPrefix(urlPath, prefix) || strings.HasPrefix(path.Clean(urlPath)+"/", prefix)
}

// pathParams are the variable parts of a path.
type pathParams struct {
	bucketType, bucket, key    string // key also holds the topic, pattern or index name
	service, method, partition string
	group                      string
}

// of returns a pointer to the field that holds the given path variable, such as "{bucket}".
func (n *pathParams) of(variable string) *string {
	switch variable {
	case "{type}":
		return &n.bucketType
	case "{bucket}":
		return &n.bucket
	case "{key}":
		return &n.key
	case "{group}":
		return &n.group
	case "{service}":
		return &n.service
	case "{method}":
		return &n.method
	case "{partition}":
		return &n.partition
	}
	panic("a route has the unknown variable " + variable)
}

// findRoute matches the request's path, and sets x.route and x.names. It does not use http.ServeMux, which
// redirects a path with "//" or ".." to that of another key.
func (x *requestState) findRoute() error {
	// Use RawPath, the path as it was sent, so that "%2F" is not taken for a separator. If RawPath is
	// empty, Path has the same segments. URL.EscapedPath would not do: if the client left a special
	// byte unescaped, it re-encodes the decoded Path, in which "%2F" has become "/".
	path, encoded := x.r.URL.RawPath, true
	if path == "" {
		path, encoded = x.r.URL.Path, false
	}
	path = strings.TrimPrefix(path, prefix)
	var bucketType string
	// "types/NAME" alone is a route of its own. If more segments follow, it is a prefix that selects
	// the bucket type.
	if rest, ok := strings.CutPrefix(path, "types/"); ok && strings.IndexByte(rest, '/') > 0 {
		bucketType, path, _ = strings.Cut(rest, "/")
	}
	var allowed []string
	for i := range routes {
		r := &routes[i]
		x.names = pathParams{bucketType: bucketType}
		switch {
		case bucketType != "" && !r.typed, !x.names.match(r.path, path):
		case r.method != x.r.Method:
			allowed = append(allowed, r.method)
		default:
			x.route = r
			return x.names.decode(encoded)
		}
	}
	if allowed == nil {
		return replica.Errorf(replica.KindNotFound,
			"there is no route %.200q: a key is at /v1/buckets/BUCKET/keys/KEY, and /v1/openapi.json lists all routes",
			x.r.URL.Path)
	}
	allow := strings.Join(allowed, ", ")
	x.w.Header().Set("Allow", allow)
	return withStatus(http.StatusMethodNotAllowed,
		replica.Invalid("method", "is %.20q, and this path takes %s", x.r.Method, allow))
}

// match reports whether path matches the route pattern in form, and stores the path variables in n.
// Only the key may be empty, so that the caller gets an error about the key instead of "no route".
func (n *pathParams) match(form, path string) bool {
	for {
		want, moreForm, formGoesOn := strings.Cut(form, "/")
		if want == "{key}" || want == "{topic}" || want == "{index}" {
			n.key = path
			return true
		}
		got, morePath, pathGoesOn := strings.Cut(path, "/")
		if want[0] == '{' && got != "" {
			*n.of(want) = got
		} else if got != want {
			return false
		}
		if !formGoesOn || !pathGoesOn {
			return formGoesOn == pathGoesOn
		}
		form, path = moreForm, morePath
	}
}

// decode removes the percent-encoding if there is one, and checks the names that have to be text.
func (n *pathParams) decode(encoded bool) error {
	if encoded {
		for _, name := range []*string{
			&n.bucketType, &n.bucket, &n.key, &n.service, &n.method, &n.partition, &n.group,
		} {
			*name, _ = url.PathUnescape(*name) // net/http has already rejected malformed escapes
		}
	}
	return cmp.Or(checkText("bucket_type", n.bucketType), checkText("service", n.service),
		checkText("method", n.method), checkText("group", n.group))
}
