package daemon

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"unicode/utf8"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/ringd/ringd/internal/base/textfile"
)

// applyFile sets the flags that are not set yet from the YAML file at path. It keeps the literal text of
// each value, because YAML would turn a zone named 010 into the number 8.
func applyFile(flags *pflag.FlagSet, path string) error {
	found, err := readYAML(path)
	if err != nil {
		return err
	}
	s := make(flagValues, len(found))
	for name, value := range found {
		if flags.Lookup(name) == nil {
			if f := similarFlag(flags, name); f != nil {
				return fmt.Errorf("there is no setting %q: did you mean %s?", name, f.Name)
			}
			return fmt.Errorf("there is no setting %q; ringd --help names them", name)
		}
		written, err := asWritten(&value)
		if err != nil {
			return fmt.Errorf("line %d: %s %w", value.Line, name, err)
		}
		switch {
		case written == nil:
		case value.Kind == yaml.ScalarNode:
			s[name] = valuesOf(flags.Lookup(name), value.Value)
		default:
			s[name] = written
		}
	}
	return s.apply(flags)
}

// readYAML returns the entries of the mapping in the file at path.
func readYAML(path string) (map[string]yaml.Node, error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errors.New("there is no file of that name")
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(textfile.NewReader(f))
	if err != nil {
		return nil, err
	}
	if !utf8.Valid(text) {
		return nil, errors.New("the file is not UTF-8: save it as UTF-8")
	}
	var found, more map[string]yaml.Node
	documents := yaml.NewDecoder(bytes.NewReader(text))
	if err := documents.Decode(&found); err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("%w (usual causes: tabs, no-break spaces, or a Markdown fence)", err)
	}
	if err := documents.Decode(&more); !errors.Is(err, io.EOF) {
		return nil, errors.New("the file has several documents, with --- between them: put all settings into one")
	}
	return found, nil
}

// asWritten returns the literal text of a scalar, or of each element of a list. It returns nil for
// a null value.
func asWritten(value *yaml.Node) ([]string, error) {
	switch {
	case value.Kind == yaml.AliasNode:
		return asWritten(value.Alias)
	case value.Kind == yaml.ScalarNode && value.ShortTag() == "!!null":
		return nil, nil
	case value.Kind == yaml.ScalarNode:
		return []string{value.Value}, nil
	case value.Kind != yaml.SequenceNode:
		return nil, errors.New("has settings below it: expected a value or a list, not a mapping")
	}
	all := []string{}
	for _, one := range value.Content {
		written, err := asWritten(one)
		if err != nil {
			return nil, err
		}
		all = append(all, written...)
	}
	return all, nil
}
