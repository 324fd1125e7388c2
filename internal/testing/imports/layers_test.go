package imports

import (
	"fmt"
	"slices"
	"strings"
)

// A layer is a group of folders with a common job. Its packages may import each other, and what may names.
// The rows of the table narrow that further.
type layer struct {
	name string
	// folders have the same form as row.folder. A folder belongs to the first layer that matches it.
	folders []string
	// may are names of earlier layers, and single folders of them.
	may []string
}

var (
	// core are the layers that store and replicate keys.
	core       = []string{"base", "values", "format", "storage", "cluster", "machines", "access", "peer"}
	serving    = slices.Concat(core, []string{"features", "request", "protocols"})
	everything = slices.Concat(serving, []string{"callers", "monitor", "entity"})
)

// layers is the layout that CONTRIBUTING.md shows. It binds all code but tests.
var layers = []layer{
	{"base", []string{"internal/base/..."}, nil},
	{"values", []string{"ring/...", "replica/...", "api/ringd/v1"}, []string{"internal/base/sortkey"}},
	{"format", []string{"internal/format/..."}, []string{"values", "internal/base/sortkey"}},
	{"storage", []string{"storage/..."}, []string{"base", "values"}},
	{"cluster", []string{"cluster/..."}, []string{"base", "values"}},
	{"machines", []string{"vnode/...", "quorum/...", "handoff/..."}, []string{"base", "values", "format", "storage", "cluster/state"}},
	{"access", []string{"internal/access/..."}, []string{"base", "values", "cluster/account"}},
	{"peer", []string{"internal/peer/..."}, []string{"base", "values", "access"}},
	{"callers", []string{"client/...", "internal/load/...", "internal/feature/bulk/...", "internal/feature/backup/...", "cmd/ringctl/..."}, []string{"base", "values", "format", "internal/access/certs"}},
	{"features", []string{"internal/feature/ordered", "internal/feature/readbatch", "internal/feature/feed/...", "internal/feature/topic", "internal/feature/redis/...", "internal/feature/txn/..."}, core},
	{"request", []string{"internal/request/..."}, slices.Concat(core, []string{"features"})},
	{"protocols", []string{"internal/front/...", "internal/admin/...", "internal/feature/site/..."}, slices.Concat(core, []string{"features", "request"})},
	{"monitor", []string{"internal/monitor/..."}, serving},
	{"entity", []string{"internal/feature/entity"}, slices.Concat(serving, []string{"callers", "monitor"})},
	{"wiring", []string{"internal/member/...", ".", "service", "daemon", "devcluster", "cmd/ringd/...", "examples/..."}, everything},
	{"testing", []string{"internal/testing/...", "jepsen/...", "tests/..."}, slices.Concat(everything, []string{"wiring"})},
}

// layerOf returns the position in layers of the layer that has the folder or the name, or -1.
func layerOf(folder string) int {
	return slices.IndexFunc(layers, func(l layer) bool {
		return l.name == folder || slices.ContainsFunc(l.folders, func(pattern string) bool { return matches(pattern, folder) })
	})
}

// layerRefusal returns the reason why the layers forbid that folder imports target, or "" if they allow it.
func layerRefusal(folder, target string) string {
	imported, ok := folderOf(target)
	if !ok {
		return ""
	}
	from, to := layerOf(folder), layerOf(imported)
	if from < 0 || to < 0 {
		return "both need a layer in internal/testing/imports/layers_test.go"
	}
	l := layers[from]
	if from == to || slices.Contains(l.may, layers[to].name) || slices.Contains(l.may, imported) {
		return ""
	}
	return fmt.Sprintf("the layer %q may import only itself and [%s]", l.name, strings.Join(l.may, ", "))
}
