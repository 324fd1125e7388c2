package command

import (
	"io"
	"testing"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/internal/testing/reference"
)

func TestReferencePages(t *testing.T) {
	emptyEnvironment := func(string) string { return "" }
	ctl := cli.NewSession(t.Context(), nil, emptyEnvironment, cli.Streams{Out: io.Discard, Err: io.Discard})
	defer ctl.Close()
	reference.Check(t, "../../../../docs/ringctl.md", reference.CommandTablePage(newRoot(ctl, "")))
}
