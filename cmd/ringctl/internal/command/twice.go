package command

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
)

// noteRepeats makes each flag of cmd, and of the commands below it, say so if a second value replaces its first. That is no
// error, because scripts and aliases override a flag by repeating it.
func noteRepeats(ctl *cli.Session, cmd *cobra.Command) {
	watch := func(f *pflag.Flag) {
		kind := f.Value.Type()
		if kind != "bool" && !strings.HasSuffix(kind, "Slice") && !strings.HasSuffix(kind, "Array") {
			f.Value = &lastValue{Value: f.Value, flag: f, ctl: ctl}
		}
	}
	cmd.PersistentFlags().VisitAll(watch)
	cmd.Flags().VisitAll(watch)
	for _, sub := range cmd.Commands() {
		noteRepeats(ctl, sub)
	}
}

// lastValue wraps the value of a flag that holds only one.
type lastValue struct {
	pflag.Value
	flag  *pflag.Flag
	ctl   *cli.Session
	typed string // when the flag was last given
}

// Set implements pflag.Value.
func (v *lastValue) Set(text string) error {
	err := v.Value.Set(text)
	if err == nil && v.flag.Changed && text != v.typed && !cli.WantsJSON(v.ctl.Args) { // scripts parse stderr as the error in JSON
		v.ctl.Note(fmt.Sprintf("--%s is given twice: the last one counts", v.flag.Name))
	}
	v.typed = text
	return err
}
