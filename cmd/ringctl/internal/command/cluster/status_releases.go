package cluster

import (
	"maps"
	"slices"
	"strings"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// releaseWarnings returns a warning if the members that have answered run different releases. The members
// warn only about different wire versions, which miss an upgrade between releases with the same protocol.
func (r statusResponses) releaseWarnings() []string {
	members := make(map[string][]string)
	for _, s := range append([]*ringdv1.StatusResponse{r.status}, r.others...) {
		if s != nil {
			members[s.Version] = append(members[s.Version], s.GetSelf().GetName())
		}
	}
	if len(members) < 2 {
		return nil
	}
	var parts []string
	for _, release := range slices.Sorted(maps.Keys(members)) {
		slices.Sort(members[release])
		parts = append(parts, release+" at "+strings.Join(members[release], ", "))
	}
	return []string{"the members run different releases: " + strings.Join(parts, "; ")}
}
