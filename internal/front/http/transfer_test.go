package http

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/internal/base/memory"
)

// These tests need answers that a healthy member does not give on demand.

func recorded(answers *memory.Limit) (*requestState, *httptest.ResponseRecorder) {
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil)
	r.Header.Set("Accept-Encoding", "gzip")
	r.Header.Set("Via", "1.1 proxy")
	return New(Config{Answers: answers}).newRequestState(w, r), w
}

func TestAWriteIsAcknowledgedHoweverLongItsHeadersAre(t *testing.T) {
	x, w := recorded(nil)
	x.w.Header().Set("Location", strings.Repeat("%FF", 2048))
	x.acknowledge(make([]byte, 3500))
	if h := w.Header(); w.Code != 204 || h.Get("ETag") != `"%omitted"` || h.Get("Location") != "" || h.Get("Ringd-Omitted") != "Location, Etag" {
		t.Errorf("got %d %.100q", w.Code, h)
	}
}

func TestAnAnswerStaysPlainWithoutMemoryForItsCopy(t *testing.T) {
	for most, want := range map[int64]string{50 << 10: "", 1 << 20: "gzip"} {
		answers := memory.Unpooled(most)[memory.HTTPAnswers]
		x, w := recorded(answers)
		x.send(http.StatusOK, anyBytes, make([]byte, 100<<10))
		x.answerShare.Release()
		if got := w.Header().Get("Content-Encoding"); got != want || answers.Used() != 0 {
			t.Errorf("with %d bytes: the coding is %q, want %q; %d bytes are still counted", most, got, want, answers.Used())
		}
	}
}

func TestNoUserTakesAllMemoryForBodies(t *testing.T) {
	const most = 16 << 20
	bodies := memory.Unpooled(most)[memory.HTTPBodies]
	for _, c := range []struct {
		user  memory.Tenant
		bytes int
		want  bool
	}{{1, most, true}, {1, 100 << 10, false}, {2, 100 << 10, true}, {2, most / 16, false}} {
		if got := grow(&memory.Reservation{Of: bodies, For: c.user}, c.bytes); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestAWaitingListingSendsItsCursor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x, w := recorded(memory.Unpooled(1 << 20)[memory.HTTPAnswers])
		x.r.Header.Del("Accept-Encoding")
		l := listStreamer{x: x}
		for _, want := range []int{0, 1} {
			if err := l.send(nil, []byte("c")); err != nil || strings.Count(w.Body.String(), `"cursor"`) != want {
				t.Errorf("got %q, %v, want %d cursors", w.Body, err, want)
			}
			time.Sleep(silenceMax)
		}
	})
}

func TestEachPartOfACompressedStreamCanBeReadAtOnce(t *testing.T) {
	x, w := recorded(memory.Unpooled(1 << 20)[memory.HTTPAnswers])
	from := &gzipBodyReader{packed: w.Body}
	for _, part := range []string{strings.Repeat("a line\n", 100), "another\n"} {
		got := make([]byte, len(part))
		if err := x.stream(jsonLines, []byte(part)); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(from, got); err != nil || string(got) != part {
			t.Fatalf("read %q, %v; want %q", got, err, part)
		}
	}
}
