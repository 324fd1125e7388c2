package daemon

import (
	"errors"
	"strconv"

	"github.com/ringd/ringd/internal/base/bytesize"
)

// decimalFlag is a flag with a decimal number. A pflag int would read 010 as eight.
type decimalFlag int

// Set implements pflag.Value.
func (n *decimalFlag) Set(text string) error {
	i, err := strconv.Atoi(text)
	if err != nil {
		return errors.New("use a whole number")
	}
	*n = decimalFlag(i)
	return nil
}

// String implements pflag.Value.
func (n *decimalFlag) String() string { return strconv.Itoa(int(*n)) }

// Type implements pflag.Value.
func (n *decimalFlag) Type() string { return "int" }

// pathFlag is a flag with the path of a file or a directory. loadConfig resolves a leading ~.
type pathFlag string

// Set implements pflag.Value.
func (p *pathFlag) Set(text string) error {
	*p = pathFlag(text)
	return nil
}

// String implements pflag.Value.
func (p *pathFlag) String() string { return string(*p) }

// Type implements pflag.Value. It returns "string", so that programs can read the flag with
// FlagSet.GetString.
func (p *pathFlag) Type() string { return "string" }

// configFlag is the value of --config.
type configFlag struct{ pathFlag }

// Set implements pflag.Value. It refuses a second file, because the settings of the first would be lost.
func (c *configFlag) Set(text string) error {
	if c.pathFlag != "" {
		return errors.New("--config is given twice: put all settings into one file")
	}
	return c.pathFlag.Set(text)
}

// byteSizeFlag is a flag with a number of bytes, with or without a unit.
type byteSizeFlag int64

// Set implements pflag.Value.
func (n *byteSizeFlag) Set(text string) error {
	i, err := bytesize.Parse(text)
	if err != nil {
		return err
	}
	*n = byteSizeFlag(i)
	return nil
}

// String implements pflag.Value.
func (n *byteSizeFlag) String() string { return bytesize.Format(int64(*n)) }

// Type implements pflag.Value.
func (n *byteSizeFlag) Type() string { return "size" }

// hashSeedFlag is the value of --hash-seed, the seed of the hash that assigns keys to partitions.
type hashSeedFlag uint64

const hashSeedForm = `the number that "ringctl site seed" prints, or any from 1 to 2^64-1 for the first site`

// Set implements pflag.Value. It rejects 0, which internally means "random": two clusters both
// started with 0 would end up with different seeds.
func (s *hashSeedFlag) Set(text string) error {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n == 0 {
		return errors.New("not a seed: use " + hashSeedForm)
	}
	*s = hashSeedFlag(n)
	return nil
}

// String implements pflag.Value.
func (s *hashSeedFlag) String() string { return strconv.FormatUint(uint64(*s), 10) }

// Type implements pflag.Value.
func (s *hashSeedFlag) Type() string { return "number" }
