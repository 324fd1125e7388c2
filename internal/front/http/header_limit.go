package http

import (
	"net/http"
	"slices"
	"strings"
)

// This file keeps response headers within the size that the receiver accepts. Otherwise, storing
// long metadata would make a key unreadable. A header is sent whole or not at all. A batch read
// returns the omitted data as JSON.

const (
	// clientHeaderBytesMax is Node's limit on response headers, and proxyHeaderBytesMax is nginx's default limit.
	clientHeaderBytesMax = 16 << 10
	proxyHeaderBytesMax  = 4 << 10
	// addedBytes covers the status line, and the headers that net/http adds.
	addedBytes = 128
	// shortBytes is the length up to which a header is never omitted. All such headers together fit
	// into proxyHeaderBytesMax.
	shortBytes = 512

	// omitted is the placeholder for a context or metadata header that is too long to send. It is
	// deliberately invalid both as base64 and as a query string. If a program sends it back, members of
	// any release reject the write, instead of applying it without its condition or metadata.
	omitted = "%omitted"
)

var (
	headerOmitted = &responseHeader{
		"Ringd-Omitted", "The names of the headers that can't be sent as they are stored. A batch reads them.",
	}

	errOmitted = errUse("the value that POST .../batch/get returns for the key: it was too long for a header")
)

// headerPlaceholder is what is sent in place of a header that is too long.
type headerPlaceholder struct {
	name   string
	values []string
}

// headerPlaceholders has an entry for each header whose length depends on what is stored.
var headerPlaceholders = []headerPlaceholder{
	{headerMetadata.name, []string{omitted}},
	{headerETag.name, []string{`"` + omitted + `"`}},
	{"Content-Type", []string{string(anyBytes)}},
	{"Location", nil},
}

// fitHeaders replaces the longest headers with their placeholders, until all headers fit the receiver's limit.
func (x *requestState) fitHeaders() {
	h := x.w.Header()
	for {
		longest, length := -1, shortBytes
		for i, s := range headerPlaceholders {
			if values := h[s.name]; len(values) > 0 && len(values[0]) > length {
				longest, length = i, len(values[0])
			}
		}
		if longest < 0 || addedBytes+headerBytes(h) <= headerBytesMax(x.r) {
			return
		}
		s := headerPlaceholders[longest]
		h[s.name] = s.values
		x.addOmittedHeader(s.name)
	}
}

func (x *requestState) addOmittedHeader(name string) {
	x.set(headerOmitted, strings.Join(append(x.w.Header()[headerOmitted.name], name), ", "))
}

// proxyHeaders are the headers by which a proxy makes itself known.
var proxyHeaders = []string{"Forwarded", "Via", "X-Forwarded-For", "X-Real-Ip"}

// headerBytesMax estimates how many bytes of response headers the sender of r accepts. Proxies get
// a lower limit than clients. Even without a proxy header, HTTP/1.0 or "Connection: close" is taken
// as a sign of nginx. Python's urllib always sends "Connection: close", but counts as a client.
func headerBytesMax(r *http.Request) int {
	closesLikeProxy := r.Close && !strings.HasPrefix(r.UserAgent(), "Python-urllib/")
	isNginx := !r.ProtoAtLeast(1, 1) || closesLikeProxy
	if isNginx || slices.ContainsFunc(proxyHeaders, func(name string) bool { return r.Header[name] != nil }) {
		return proxyHeaderBytesMax
	}
	return clientHeaderBytesMax
}

func headerBytes(h http.Header) (bytes int) {
	for name, values := range h {
		for _, value := range values {
			bytes += len(name) + len(value) + len(": \r\n")
		}
	}
	return bytes
}
