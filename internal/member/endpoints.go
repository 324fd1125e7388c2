package member

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ringd/ringd/internal/base/durable"
)

// Endpoints has the addresses at which a member serves. While the member serves, they are in the file
// endpoints.json of its data directory.
type Endpoints struct {
	GRPC   string `json:"grpc"`
	Gossip string `json:"gossip"`
	HTTP   string `json:"http"`
	// Redis and RedisSentinel are empty unless the member's configuration asks for them.
	Redis         string `json:"redis,omitempty"`
	RedisSentinel string `json:"redis_sentinel,omitempty"`
}

const endpointsFile = "endpoints.json"

// ReadEndpoints returns the addresses of the member with the given data directory. It returns an
// error if the member does not serve.
func ReadEndpoints(dir string) (Endpoints, error) {
	var e Endpoints
	raw, err := os.ReadFile(filepath.Join(dir, endpointsFile))
	if err == nil {
		err = json.Unmarshal(raw, &e)
	}
	if err != nil {
		return e, fmt.Errorf("reading endpoints: no member is serving from the data directory %s: %w", dir, err)
	}
	return e, nil
}

// RemoveEndpoints removes endpoints.json from a data directory, if it exists. A killed process
// leaves the file behind.
func RemoveEndpoints(dir string) error {
	err := os.Remove(filepath.Join(dir, endpointsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (e Endpoints) write(dir string) error {
	raw, err := json.Marshal(e)
	if err != nil {
		return err
	}
	path := filepath.Join(dir, endpointsFile)
	// Programs that wait for the endpoints must never read a partial file.
	return durable.ReplaceFile(path, path+".new", append(raw, '\n'), 0o644)
}
