package http

import (
	"encoding/json"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringd/ringd/replica"
)

func TestAnErrorSaysWhetherARetryIsUseless(t *testing.T) {
	x := New(Config{}).newRequestState(httptest.NewRecorder(), httptest.NewRequest("PUT", "/", nil))
	for _, isLasting := range []bool{false, true} {
		body, err := json.Marshal(x.problemOf(&replica.Error{Kind: replica.KindUnknown, MaybeApplied: true, Lasting: isLasting}))
		if err != nil || strings.Contains(string(body), `"lasting":true`) != isLasting {
			t.Errorf("with Lasting %v: %s, %v", isLasting, body, err)
		}
	}
}
