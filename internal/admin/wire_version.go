package admin

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringd/ringd/cluster/state"
)

// wireWarnings returns a warning if some members speak only an older version of the protocol
// between members. The others have to speak that version, too, until these members are upgraded.
func wireWarnings(clusterState *state.State) []string {
	wire, highest := clusterState.WireVersion(), uint32(0)
	var oldest []string
	for _, m := range slices.SortedFunc(maps.Values(clusterState.Members), func(a, b state.Member) int {
		return cmp.Compare(a.Name, b.Name)
	}) {
		if m.Gone {
			continue
		}
		highest = max(highest, m.WireVersion)
		if m.WireVersion == wire {
			oldest = append(oldest, m.Name)
		}
	}
	if highest <= wire {
		return nil
	}
	return []string{
		fmt.Sprintf("an upgrade or downgrade is in progress: wire version %d is spoken until all members speak %d; on the older one: %s",
			wire, highest, strings.Join(oldest, ", ")),
	}
}
