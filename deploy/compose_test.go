package deploy

import (
	"slices"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"
)

// TestCompose reads compose.yaml with Docker Compose's loader, which checks it against the specification, and
// starts its members.
func TestCompose(t *testing.T) {
	t.Parallel()
	project, err := loader.LoadWithContext(t.Context(), types.ConfigDetails{
		WorkingDir: ".", ConfigFiles: types.ToConfigFiles([]string{"compose.yaml"}), Environment: types.Mapping{},
	})
	must(t, err)
	s := newSite(t)
	ringctl := project.DisabledServices["ringctl"]
	for name, value := range ringctl.Environment {
		s.setenv(name, *value)
	}
	s.writePassword("/run/secrets/" + ringctl.Secrets[0].Source)
	s.writeCertificate("/tls", "ringd-*", "ringd")

	taken := make(map[string]bool)
	for name, member := range project.Services {
		host, _, _ := strings.Cut(flagValue(t, member.Command, "join"), ":")
		if !slices.Contains(member.Networks["default"].Aliases, host) {
			t.Errorf("the name %s in --join does not lead to %s", host, name)
		}
		data := volumeAt(member, flagValue(t, member.Command, "data-dir"))
		if data == "" || taken[data] {
			t.Errorf("%s has no volume of its own for its data", name)
		}
		taken[data] = true
		if volumeAt(member, flagValue(t, member.Command, "tls-dir")) != volumeAt(ringctl, "/tls") {
			t.Errorf("%s does not get the certificate that ringctl writes", name)
		}
		s.add(member.Hostname, member.Command...)
	}
	s.start()
	s.checkServes()
}

// volumeAt returns the name of the volume that the service has at path, or "".
func volumeAt(service types.ServiceConfig, path string) string {
	for _, v := range service.Volumes {
		if v.Target == path {
			return v.Source
		}
	}
	return ""
}
