package smoke

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/testing/proctest"
)

func TestMain(m *testing.M) { proctest.Main(m) }

func TestImportedRecordsSurviveTheLossOfAMember(t *testing.T) {
	const records = 5000
	want := make(map[string]string)
	var input strings.Builder
	for i := range records {
		key := fmt.Sprint("customer/", i)
		want[key] = strings.Repeat(fmt.Sprint("item ", i, ";"), 1+i%100)
		fmt.Fprintf(&input, `{"key": %q, "value": %q}`+"\n", key, want[key])
	}
	cluster := proctest.Start(t, 3, "--memory", "512MiB")
	importer := cluster.Ctl()
	importer.Stdin = input.String()
	importer.Must(t, "import", "-", "--bucket", "carts")

	cluster.Members[0].Kill()

	ringctl := cluster.Ctl()
	want["late"] = "written while a member is down"
	ringctl.Must(t, "put", "carts", "late", want["late"])
	exported := ringctl.Must(t, "export", "--bucket", "carts").Stdout
	for line := range strings.Lines(exported) {
		var record struct{ Key, Value string }
		if err := json.Unmarshal([]byte(line), &record); err != nil {
			t.Fatalf("the export has the line %q: %v", line, err)
		}
		value, isWanted := want[record.Key]
		if !isWanted {
			t.Fatalf("key %q is exported twice, or was never written", record.Key)
		}
		if record.Value != value {
			t.Fatalf("key %q has %q, want %q", record.Key, record.Value, value)
		}
		delete(want, record.Key)
	}
	if len(want) > 0 {
		t.Errorf("the export lacks %d keys", len(want))
	}
}
