package clusters

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"go.yaml.in/yaml/v3"

	"github.com/ringd/ringd/cmd/ringctl/internal/statefile"
	"github.com/ringd/ringd/internal/base/homedir"
	"github.com/ringd/ringd/internal/base/textfile"
)

// FileVariable is the environment variable that names the configuration file.
const FileVariable = "RINGCTL_CONFIG"

// fileBytesMax is the size limit of the configuration file. It is enough for thousands of clusters.
const fileBytesMax = 1 << 20

// File is the configuration file.
type File struct {
	// Path is empty if the environment names neither a file nor a home directory.
	Path string `yaml:"-" json:"file"`
	// Current names the cluster that commands use by default. It may be empty.
	Current  string             `yaml:"current,omitempty" json:"current"`
	Clusters map[string]Cluster `yaml:"clusters" json:"clusters"`

	home string
}

// Load reads the configuration file, whose path is derived from the environment. A missing file is
// treated as empty.
func Load(getenv func(string) string) (*File, error) {
	home := homedir.Of(getenv)
	path, err := homedir.Resolve(locate(getenv), home)
	if err != nil {
		return nil, fmt.Errorf("configuration file %w", err)
	}
	f := &File{Path: path, home: home}
	if err := f.read(); err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
		return nil, fmt.Errorf("configuration file %s: %w", f.Path, err)
	}
	if f.Clusters == nil {
		f.Clusters = make(map[string]Cluster)
	}
	return f, nil
}

// locate returns the path of the configuration file, or "" if the environment provides none.
func locate(getenv func(string) string) string {
	if path := getenv(FileVariable); path != "" {
		return path
	}
	if dir := getenv("XDG_CONFIG_HOME"); dir != "" {
		return filepath.Join(dir, "ringctl", "config.yaml")
	}
	if home := getenv("HOME"); home != "" {
		path := filepath.Join(home, ".config", "ringctl", "config.yaml")
		// After su or sudo, HOME may be another user's directory. That must not stop every command.
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrPermission) {
			return path
		}
	}
	return ""
}

func (f *File) read() error {
	file, err := os.Open(f.Path)
	if err != nil {
		return err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(textfile.NewReader(file), fileBytesMax+1))
	if err != nil {
		return err
	}
	if len(text) > fileBytesMax {
		return fmt.Errorf("the file has more than %d bytes", fileBytesMax)
	}
	err = f.parse(text)
	if err != nil && bytes.Contains(text, []byte("\n\t")) {
		return fmt.Errorf("%w (the file has tabs: indent with spaces)", err)
	}
	if err != nil && bytes.ContainsRune(text, '\u00a0') {
		return fmt.Errorf("%w (the file has no-break spaces: type ordinary ones)", err)
	}
	return err
}

var unknownField = regexp.MustCompile(`field (.*) not found in type .*`)

func (f *File) parse(text []byte) error {
	documents := yaml.NewDecoder(bytes.NewReader(text))
	documents.KnownFields(true)
	err := documents.Decode(f)
	if wrong, ok := errors.AsType[*yaml.TypeError](err); ok {
		return errors.New(unknownField.ReplaceAllString(wrong.Errors[0], `there is no setting "$1" here`))
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if !errors.Is(documents.Decode(new(yaml.Node)), io.EOF) {
		return errors.New("the file has several documents, with --- between them: put all clusters into one")
	}
	return nil
}

// Names returns the names of the clusters, sorted.
func (f *File) Names() []string { return slices.Sorted(maps.Keys(f.Clusters)) }

// Get returns the cluster with the given name. Relative paths are taken from the directory of the file.
func (f *File) Get(name string) (Cluster, error) {
	c, ok := f.Clusters[name]
	switch {
	case ok:
		return c.Absolute(filepath.Dir(f.Path), f.home)
	case len(f.Clusters) == 0:
		return c, fmt.Errorf(`there is no cluster %q: "ringctl config set" adds one`, name)
	}
	return c, fmt.Errorf("there is no cluster %q in %s: it has %s", name, f.Path, strings.Join(f.Names(), ", "))
}

// Save writes the configuration file, readable only by its owner. If the path is a symbolic link,
// Save replaces the link's target.
func (f *File) Save() error {
	if f.Path == "" {
		return fmt.Errorf("there is no home directory for the configuration file: name a file in %s", FileVariable)
	}
	path := f.Path
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file: name another in %s", path, FileVariable)
	}
	text, err := yaml.Marshal(f)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return statefile.Write(path, text)
}
