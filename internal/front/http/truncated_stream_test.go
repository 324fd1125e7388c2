package http

import (
	"net/http/httptest"
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/format/position"
	"github.com/ringd/ringd/replica"
)

func TestAListingThatFailsHasACursorAndNoMark(t *testing.T) {
	w := httptest.NewRecorder()
	l := listStreamer{
		x:      New(Config{}).newRequestState(w, httptest.NewRequest("GET", "/", nil)),
		lineOf: func(name []byte) listLine { return listLine{Key: new(string(name))} },
	}
	if err := l.send([][]byte{[]byte("a")}, []byte{0}); err != nil {
		t.Fatal(err)
	}
	err := l.end(replica.Errorf(replica.KindUnavailable, "too few"))
	want := `{"key":"a"}
{"cursor":"AA"}
{"error":{"code":"unavailable","message":"too few","maybe_applied":false}}
`
	if err != nil || w.Body.String() != want {
		t.Errorf("got %v and %s", err, w.Body)
	}
}

func TestAFeedWithoutMemoryEndsBeforeTheChangesThatItHasNotSent(t *testing.T) {
	answers := memory.Unpooled(1 << 20)[memory.HTTPAnswers]
	api, w := New(Config{Answers: answers}), httptest.NewRecorder()
	f := feedStreamer{x: api.newRequestState(w, httptest.NewRequest("GET", "/", nil))}
	f.x.route = new(route)
	at := func(token string) []*ringdv1.FeedPosition { return []*ringdv1.FeedPosition{{Token: []byte(token)}} }
	send := func(key string) error {
		change := &ringdv1.KeyChange{Key: []byte(key), Siblings: []*ringdv1.Sibling{{Value: make([]byte, smallBytes)}}}
		return f.send(&ringdv1.ChangesResponse{Changes: []*ringdv1.KeyChange{change}, Positions: at(key)})
	}
	for _, key := range []string{"first", "second"} {
		if err := send(key); err != nil || answers.Used() != 0 {
			t.Fatalf("got %v, and %d bytes are still counted", err, answers.Used())
		}
	}
	answers.ShareOf(0).Add(1 << 20) // by other readers of the same user
	err := send("third")
	if err == nil {
		t.Fatal("the changes were sent")
	}
	_ = f.end(err)
	_, rest, _ := strings.Cut(w.Body.String(), position.Format(at("second")))
	if !strings.Contains(rest, "event: error") || !strings.Contains(rest, "large HTTP answers") || strings.Contains(rest, "third") {
		t.Errorf("the feed ends with %.300q", rest)
	}
}
