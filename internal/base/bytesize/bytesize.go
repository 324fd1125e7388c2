// Package bytesize reads and writes numbers of bytes with units, such as 512MiB.
package bytesize

import (
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

// units has the binary units from the largest to the smallest, then the others.
var units = []struct {
	name string
	n    int64
}{
	{"TiB", 1 << 40},
	{"GiB", 1 << 30},
	{"MiB", 1 << 20},
	{"KiB", 1 << 10},
	{"TB", 1e12},
	{"GB", 1e9},
	{"MB", 1e6},
	{"kB", 1e3},
	{"B", 1},
}

const binaryUnits = 4

// Format returns n as text, in the largest binary unit that divides it.
func Format(n int64) string {
	for _, u := range units[:binaryUnits] {
		if n != 0 && n%u.n == 0 {
			return strconv.FormatInt(n/u.n, 10) + u.name
		}
	}
	return strconv.FormatInt(n, 10)
}

// Decimal returns n rounded for people to read, such as "1.5 GB".
func Decimal(n int64) string {
	if n < 1000 {
		return fmt.Sprintf("%d B", n)
	}
	prefixes := "kMGTPE"
	v := float64(n) / 1000
	for v >= 999.95 && len(prefixes) > 1 {
		v /= 1000
		prefixes = prefixes[1:]
	}
	return fmt.Sprintf("%.1f %cB", v, prefixes[0])
}

// Form describes the syntax that Parse accepts, for use in help texts and errors.
const Form = "a number of bytes, with or without a unit, such as 65536, 512MiB or 4GB"

var form = regexp.MustCompile(`^([-+]?\d+)(\.\d+)? *([a-zA-Z]*)$`)

// Parse parses a number, with or without a unit. Units are case-insensitive, and their final B is
// optional. So, as in Kubernetes, 1G is 1000³ bytes, and 1Gi is 1024³. Before a unit larger than a
// byte, the number may have decimals. The result is then rounded down.
func Parse(text string) (int64, error) {
	found := form.FindStringSubmatch(strings.TrimSpace(text))
	if found == nil {
		return 0, errors.New("use " + Form)
	}
	whole := found[1]
	decimals := found[2]
	unit := found[3]
	for _, u := range units {
		isUnit := strings.EqualFold(unit, u.name) || strings.EqualFold(unit+"B", u.name)
		isFractionOfByte := u.n == 1 && decimals != ""
		if !isUnit || isFractionOfByte {
			continue
		}
		n, _ := new(big.Rat).SetString(whole + decimals) // already validated by the regular expression
		n.Mul(n, big.NewRat(u.n, 1))
		bytes := new(big.Int).Quo(n.Num(), n.Denom())
		if !bytes.IsInt64() {
			return 0, errors.New("the size is too large: use less than 8 EiB")
		}
		return bytes.Int64(), nil
	}
	return 0, errors.New("use " + Form)
}
