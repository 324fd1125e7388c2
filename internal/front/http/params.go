package http

import (
	"errors"
	"net/url"
	"slices"
	"strings"

	"github.com/ringd/ringd/replica"
)

// param is a query parameter or a header of a request. The file options.go has all of them.
type param struct {
	name     string // in canonical form, for a header
	isHeader bool
	repeats  bool
	// These three fields are used only for the OpenAPI description.
	schema   schema
	doc      string
	required bool
	// set parses a value. Its error says what to use instead, and does not quote the value.
	set func(o *requestOptions, value string) error
}

// paramsThatMayBeEmpty are those whose empty value widens no selection and drops no condition. All
// others refuse it, because it usually comes from an unset variable.
var paramsThatMayBeEmpty = []*param{
	paramCursor, paramLastEventID, paramResubscribes, // the beginning
	paramContext, paramIfMatch, paramUnless, // the context of a read that found no value
	paramEqual, paramElement, // these match the empty text
	paramMetadata, paramContentType, paramNewPrefix, // these are stored
}

// parseParams sets the options from the query and the headers. It refuses what the route does not
// know, because a mistyped ttl or an ignored condition would silently do harm.
func (x *requestState) parseParams() error {
	if x.r.URL.RawQuery != "" {
		query, err := url.ParseQuery(x.r.URL.RawQuery)
		if err != nil {
			return replica.Invalid("query", "%v: percent-encode its names and values", err)
		}
		for name, values := range query {
			if err := x.setParam(name, false, values); err != nil {
				return err
			}
		}
	}
	for name, values := range x.r.Header {
		if x.mustUnderstand(name) {
			if err := x.setParam(name, true, values); err != nil {
				return err
			}
		}
	}
	return nil
}

// mustUnderstand reports whether a header changes the meaning of the request, so that the route
// must support it or refuse the request. On reads, conditions such as If-Modified-Since don't
// count: browsers and caches add them automatically, and a full response is always correct.
func (x *requestState) mustUnderstand(header string) bool {
	if x.route.writes &&
		(strings.HasPrefix(header, "If-") || header == "Content-Range" || header == paramIdempotencyKey.name) {
		return true
	}
	return strings.HasPrefix(header, "Ringd-") || header == paramIfMatch.name || x.route.param(header, true) != nil
}

func (r *route) param(name string, isHeader bool) *param {
	i := slices.IndexFunc(r.params, func(p *param) bool { return p.isHeader == isHeader && p.name == name })
	if i >= 0 {
		return r.params[i]
	}
	return nil
}

func (x *requestState) setParam(name string, isHeader bool, values []string) error {
	p := x.route.param(name, isHeader)
	field, isWhere := strings.CutPrefix(name, wherePrefix)
	if isWhere {
		p = x.route.param(paramWhere.name, isHeader)
	}
	switch {
	case p == nil:
		return x.route.unknownParam(name, isHeader)
	case len(values) > 1 && !p.repeats:
		return replica.Invalid(name, "is given %d times: give it once", len(values))
	case isWhere:
		x.options.setWhere(field, values[0])
		return nil
	}
	for _, value := range values {
		if err := p.set(&x.options, value); err != nil {
			return wrongValue(name, value, err)
		}
		if value == "" && p.required {
			return replica.Invalid(name, "is empty: give it a value")
		}
		if value == "" && !slices.Contains(paramsThatMayBeEmpty, p) {
			return replica.Invalid(name, "is empty: give it a value, or leave it out")
		}
	}
	return nil
}

func wrongValue(field, value string, err error) error {
	return replica.Invalid(field, "is %.100q: %v", value, err)
}

func (r *route) unknownParam(name string, isHeader bool) error {
	kind, known := "parameter", []string{}
	if isHeader {
		kind = "header"
	}
	for _, p := range r.params {
		if p.isHeader == isHeader {
			known = append(known, p.name)
		}
	}
	if len(known) == 0 {
		known = append(known, "none")
	}
	e := replica.Errorf(replica.KindInvalid, "the %s %.100q is not supported by this route, which takes %s",
		kind, name, strings.Join(known, ", "))
	if slices.Contains(r.instead.params, name) {
		e.Message += ". For that, use the route " + r.instead.path
	}
	e.Field = name[:min(len(name), 100)]
	return e
}

// errUse returns a parse error that tells the user the expected form.
func errUse(form string) error { return errors.New("use " + form) }
