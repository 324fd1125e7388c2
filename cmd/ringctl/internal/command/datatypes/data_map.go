package datatypes

import (
	"context"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func mapCommand(ctl *cli.Session) *cobra.Command {
	return dataType(ctl, "map", "Change and read maps",
		"map changes and reads maps of counters, sets, registers, flags and maps.\n\n"+fmt.Sprintf(typesLong, "map"),
		dataTypeCommand{
			use: "update BUCKET KEY CHANGE...", short: "Change fields, all together or none", least: 1, most: -1,
			long: `update changes fields. A CHANGE is FIELD:WHAT=VALUE, where "/" in FIELD
leads into maps, and WHAT is one of
  increment    a counter, by a whole number
  add, remove  an element of a set
  assign       a register
  enable       a flag: true or false
  clear        all that the field has, which is a counter, set, register, flag or map,
               as VALUE says`,
			example: `  ringctl map update users alice visits:increment=1 tags:add=new address/city:assign=Berlin --bucket-type maps
  ringctl map update users alice address:clear=map --bucket-type maps`,
			do: func(ctx context.Context, b *client.Bucket, key string, args []string, o dataOptions) error {
				changes := make([]client.Change, len(args))
				for i, arg := range args {
					var err error
					changes[i], err = parseChange(arg)
					if err != nil {
						return err
					}
				}
				return b.Map(key).Update(ctx, changes, o.update...)
			},
		},
		dataTypeCommand{
			use: "value BUCKET KEY", short: "Read a map", read: true,
			long: `value prints the map as JSON: an object with "counters", "sets", "registers", "flags" and
"maps", each by the names of the fields. Registers that are not UTF-8 are not printed as
they are: read those with the Go client.`,
			example: "  ringctl map value users alice --bucket-type maps",
			do: func(ctx context.Context, b *client.Bucket, key string, _ []string, o dataOptions) error {
				v, err := b.Map(key).Value(ctx, o.fetch...)
				if err != nil {
					return err
				}
				return printing.Raw(ctl.Data(), printing.Encoded(mapOf(v)))
			},
		})
}

// mapJSON is a client.MapValue as it is printed.
type mapJSON struct {
	Counters  map[string]*big.Int `json:"counters,omitempty"`
	Sets      map[string][]string `json:"sets,omitempty"`
	Registers map[string]string   `json:"registers,omitempty"`
	Flags     map[string]bool     `json:"flags,omitempty"`
	Maps      map[string]mapJSON  `json:"maps,omitempty"`
}

func mapOf(v *client.MapValue) mapJSON {
	out := mapJSON{Counters: maps.Clone(v.BigCounters), Sets: v.Sets, Flags: v.Flags}
	for name, n := range v.Counters {
		if out.Counters == nil {
			out.Counters = make(map[string]*big.Int)
		}
		out.Counters[name] = big.NewInt(n)
	}
	for name, value := range v.Registers {
		if out.Registers == nil {
			out.Registers = make(map[string]string)
		}
		out.Registers[name] = string(value)
	}
	for name, inner := range v.Maps {
		if out.Maps == nil {
			out.Maps = make(map[string]mapJSON)
		}
		out.Maps[name] = mapOf(inner)
	}
	return out
}

// parseChange reads FIELD:WHAT=VALUE.
func parseChange(arg string) (client.Change, error) {
	field, rest, ok := strings.Cut(arg, ":")
	what, value, ok2 := strings.Cut(rest, "=")
	fields := strings.Split(field, "/")
	if !ok || !ok2 || slices.Contains(fields, "") {
		return client.Change{}, exit.Usagef("CHANGE %q: give it as FIELD:WHAT=VALUE, such as visits:increment=1", arg)
	}
	last := len(fields) - 1
	change, err := changeOf(fields[last], what, value)
	if err != nil {
		return client.Change{}, exit.Usagef("CHANGE %q: %v", arg, err)
	}
	for _, name := range slices.Backward(fields[:last]) {
		change = client.In(name, change)
	}
	return change, nil
}

func changeOf(field, what, value string) (client.Change, error) {
	switch what {
	case "increment":
		n, err := parseIncrement(value)
		if err != nil {
			return client.Change{}, err
		}
		return client.In(field, client.Increment(n)), nil
	case "add":
		return client.In(field, client.Add(value)), nil
	case "remove":
		return client.In(field, client.Remove(value)), nil
	case "assign":
		return client.In(field, client.Assign([]byte(value))), nil
	case "enable":
		on, err := strconv.ParseBool(value)
		if err != nil {
			return client.Change{}, fmt.Errorf("%q is neither true nor false", value)
		}
		return client.In(field, client.Enable(on)), nil
	case "clear":
		kinds := map[string]client.Kind{
			"counter": client.KindCounter, "set": client.KindSet, "register": client.KindRegister,
			"flag": client.KindFlag, "map": client.KindMap,
		}
		kind, ok := kinds[value]
		if !ok {
			return client.Change{}, fmt.Errorf("unknown field kind %q: use counter, set, register, flag or map", value)
		}
		return client.ClearField(kind, field), nil
	}
	return client.Change{}, fmt.Errorf("unknown operation %q: use increment, add, remove, assign, enable or clear",
		what)
}
