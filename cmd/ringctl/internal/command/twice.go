package command

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
)

// watchRepeats keeps the flags of cmd, and of the commands below it, from losing their first value silently if they get
// a second one.
//
// A text without a default names what a command works on, and whoever gives two buckets expects both to count. So such a
// flag refuses a second value. Other flags are settings, which scripts and aliases override by repeating them. There
// the last value counts, with a note.
func watchRepeats(ctl *cli.Session, cmd *cobra.Command) {
	watch := func(f *pflag.Flag, refuses bool) {
		kind := f.Value.Type()
		if kind != "bool" && !strings.HasSuffix(kind, "Slice") && !strings.HasSuffix(kind, "Array") {
			f.Value = &onceValue{Value: f.Value, flag: f, refuses: refuses, ctl: ctl}
		}
	}
	cmd.PersistentFlags().VisitAll(func(f *pflag.Flag) { watch(f, false) })
	cmd.Flags().VisitAll(func(f *pflag.Flag) { watch(f, f.Value.Type() == "string" && f.DefValue == "") })
	for _, sub := range cmd.Commands() {
		watchRepeats(ctl, sub)
	}
}

// onceValue wraps the value of a flag that holds only one.
type onceValue struct {
	pflag.Value
	flag    *pflag.Flag
	refuses bool
	ctl     *cli.Session
	typed   string // when the flag was last given
}

// Set implements pflag.Value.
func (v *onceValue) Set(text string) error {
	if v.flag.Changed && text != v.typed {
		if v.refuses {
			return errors.New("the flag is given twice, but takes one value: use one command for each")
		}
		v.ctl.Note(fmt.Sprintf("--%s is given twice: the last one counts", v.flag.Name))
	}
	v.typed = text
	return v.Value.Set(text)
}
