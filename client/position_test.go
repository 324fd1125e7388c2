package client_test

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/ringd/ringd/client"
)

// Readers have stored such texts. This one has the token "a" for partition 1, and "bc" for partition 2.
const positionText = "p1.CgUIARIBYQoGCAISAmJj."

func TestParsePosition(t *testing.T) {
	p, err := client.ParsePosition(" " + positionText + "\n")
	if err != nil || p.IsZero() || p.String() != positionText {
		t.Errorf("parsed %v, %v", p, err)
	}
	if start, err := client.ParsePosition(client.Position{}.String()); err != nil || !start.IsZero() {
		t.Errorf("the start is parsed as %v, %v", start, err)
	}
	wrong := []string{"now", "p2" + positionText[2:], "p1.!.", "p1.CgU.", positionText + "x"}
	for n := range positionText {
		wrong = append(wrong, positionText[:n])
	}
	for _, text := range wrong {
		if _, err := client.ParsePosition(text); !errors.Is(err, client.ErrInvalid) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestPositionInJSON(t *testing.T) {
	const text = `{"At":"` + positionText + `"}`
	var saved struct{ At client.Position }
	if err := json.Unmarshal([]byte(text), &saved); err != nil {
		t.Fatal(err)
	}
	if got, err := json.Marshal(saved); err != nil || string(got) != text {
		t.Errorf("got %s, %v", got, err)
	}
}
