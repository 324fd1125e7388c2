package command

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// The later lines of a large file go in batches, and mean the same there.
func TestImportInBatches(t *testing.T) {
	s := startReal(t)
	const single, batched = 4 * records.GatherMin, 300
	// Lines that have expired count as read, and cost the member nothing.
	expired := strings.ReplaceAll(numbered(single-1), `{"key":"`, `{"expiry":1000000000,"key":"expired `)
	text := `{"key":"again","value":1}` + "\n" + expired + numbered(batched) + `{"key":"again","value":1}
{"key":"twice","value":1}
{"key":"twice","value":2}
{"key":"typed","value":"v","content_type":"text/plain","metadata":{"by":"me"},"expiry":"2999-01-01T00:00:00Z"}
` + fmt.Sprintf(`{"key":%q,"value":1}`, strings.Repeat("long", 2000))
	var alone atomic.Int64
	s.member.setHook(func(r *ringdv1.PipelineRequest) *ringdv1.ErrorDetail {
		if r.GetPut() != nil {
			alone.Add(1)
		}
		return nil
	})
	code, out, errOut := s.run("import", write(t, filepath.Join(t.TempDir(), "b.jsonl"), text), "--workers", "64")
	if code != exit.Failed || !strings.Contains(out, fmt.Sprintf("%d stored, 1 failed", batched+5)) ||
		!strings.Contains(errOut, "1 lines stand beside") || !strings.Contains(errOut, fmt.Sprintf("b.jsonl:%d:", single+batched+5)) {
		t.Errorf("exit code %d\n%s%.1000s", code, out, errOut)
	}
	if n := alone.Load(); n > batched/2 {
		t.Errorf("%d of %d puts were in no batch", n, batched)
	}
	if got := s.member.writes("default", "b"); got != batched+4 {
		t.Errorf("%d puts took effect, want %d", got, batched+4)
	}
	if all := s.member.siblings("b", "typed"); len(all) != 1 || all[0].ContentType != "text/plain" || all[0].Metadata["by"] != "me" {
		t.Errorf("the key has %v", all)
	}
}
