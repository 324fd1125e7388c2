// Package homedir expands paths that begin with a home directory, such as ~/rd. A shell does that for
// most arguments, but not for --flag=~/rd, and nothing does it for a configuration file or a
// systemd unit.
package homedir

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strings"
)

// Of returns the home directory that the environment names, or "".
func Of(getenv func(string) string) string { return cmp.Or(getenv("HOME"), getenv("USERPROFILE")) }

// IsShorthand reports whether a path begins with something that a shell would replace.
func IsShorthand(path string) bool {
	return strings.HasPrefix(path, "~") || strings.HasPrefix(path, "$")
}

// Expand replaces a leading ~, $HOME or ${HOME} in path with the given home directory, and ~NAME
// with that user's. It rejects any other leading ~ or $, and a leading quote, so that no directory
// with such a literal name is created by accident.
func Expand(path, home string) (string, error) {
	if strings.HasPrefix(path, `"`) || strings.HasPrefix(path, "'") {
		return "", errors.New("begins with a quote: remove the quotes, or put ./ before the path if they are part of the name")
	}
	if !IsShorthand(path) {
		return path, nil
	}
	first, rest, _ := strings.Cut(filepath.ToSlash(path), "/")
	switch {
	case first == "~" || first == "$HOME" || first == "${HOME}":
		if home == "" {
			return "", fmt.Errorf("%q begins with the home directory, and HOME is not set: write the whole path", path)
		}
	case first[0] == '$':
		return "", fmt.Errorf("%q begins with a variable, and only $HOME is replaced: write the whole path, or prefix it with ./ if the $ is part of the name", path)
	default:
		u, err := user.Lookup(first[1:])
		if err != nil || u.HomeDir == "" {
			return "", fmt.Errorf("%q begins with the home directory of a user %q, which is not known: write ~/ for your own, or put ./ before the path", path, first[1:])
		}
		home = u.HomeDir
	}
	return filepath.Join(home, rest), nil
}

// Resolve is like Expand, but returns path unchanged if it exists literally. Earlier releases did
// not expand paths, and the data that they stored must still be found.
func Resolve(path, home string) (string, error) {
	if _, err := os.Lstat(path); err == nil {
		return path, nil
	}
	return Expand(path, home)
}
