package daemon

import (
	"github.com/spf13/pflag"

	"github.com/ringd/ringd/internal/format/typo"
)

// similarFlag returns the flag whose name differs from name by one typo; nil if there is none.
func similarFlag(flags *pflag.FlagSet, name string) (found *pflag.Flag) {
	flags.VisitAll(func(f *pflag.Flag) {
		if typo.Alike(name, f.Name) {
			found = f
		}
	})
	return found
}
