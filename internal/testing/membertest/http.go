package membertest

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/expect"
)

// HTTPStatus calls a handler directly, as for a caller with the given address.
func HTTPStatus(h http.Handler, path, caller string) int {
	r, w := httptest.NewRequest(http.MethodGet, path, nil), httptest.NewRecorder()
	r.RemoteAddr = caller
	h.ServeHTTP(w, r)
	return w.Code
}

// HTTPKey is the path of the key that StartAlone writes.
const HTTPKey = "/v1/buckets/b/keys/k"

// HTTPAnswerText returns the status, the headers and the body of an answer as one text.
func HTTPAnswerText(t *testing.T, response *http.Response, err error) string {
	t.Helper()
	expect.NoError(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	expect.NoError(t, err)
	return fmt.Sprintf("%d %v %s", response.StatusCode, response.Header, body)
}

// HTTPAnswers checks that the text of an answer has a status, and contains words.
func HTTPAnswers(t *testing.T, got string, status int, words string) {
	t.Helper()
	if !strings.HasPrefix(got, fmt.Sprint(status, " ")) || !strings.Contains(got, words) {
		t.Errorf("got %s, want %d with %q", got, status, words)
	}
}

// HTTPConn is a connection to the HTTP port.
type HTTPConn struct {
	t *testing.T
	net.Conn
	answers *bufio.Reader
}

// DialHTTP connects to a member's HTTP port.
func DialHTTP(t *testing.T, m *Member) HTTPConn {
	conn, err := net.Dial("tcp", m.Endpoints().HTTP)
	expect.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	expect.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	return HTTPConn{t, conn, bufio.NewReader(conn)}
}

// Exchange sends a text, and returns the answer, or why there is none.
func (c HTTPConn) Exchange(text string) string {
	c.t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		return err.Error()
	}
	response, err := http.ReadResponse(c.answers, nil)
	if err != nil {
		return err.Error()
	}
	return HTTPAnswerText(c.t, response, nil)
}

// Get sends a GET request, and returns what Exchange does.
func (c HTTPConn) Get(path string) string {
	c.t.Helper()
	return c.Exchange("GET " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n")
}
