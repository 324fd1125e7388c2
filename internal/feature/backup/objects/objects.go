// Package objects keeps named objects in a directory or an S3 bucket. It knows nothing about their contents.
//
// A name is a path with slashes, below the store's root. An object appears whole or not at all.
package objects

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// ErrNotFound means that the store is reachable, but has no object with the requested name.
var ErrNotFound = errors.New("the object does not exist")

// ErrUnreadable means that the store is reachable, but fails or refuses to return a particular
// object. Other objects may still be readable.
var ErrUnreadable = errors.New("the object can't be read")

// ErrBusy means that the store throttles requests, or is unavailable for a while. It says nothing
// about any object.
var ErrBusy = errors.New("the store is busy")

// Store is a directory, or a prefix in an S3 bucket.
type Store interface {
	// Put durably stores an object, in place of any other with that name.
	Put(ctx context.Context, name string, content []byte) error
	// Read fills p with the object's bytes from offset on. It reads fewer only if the object ends.
	Read(ctx context.Context, name string, offset int64, p []byte) (int, error)
	// List returns the direct children of folder, sorted by name. The root is "". A missing folder is empty.
	List(ctx context.Context, folder string) ([]Entry, error)
	// Delete removes an object. A missing one is not an error.
	Delete(ctx context.Context, name string) error
	// Close frees the connections.
	Close()
	// String names the store in messages.
	String() string
}

// Entry is an object or a folder.
type Entry struct {
	// Name is the base name, without the folder.
	Name     string
	IsFolder bool
	Size     int64
	// Stored is when the object was written, by the store's clock. It may be rounded down to a second.
	Stored time.Time
}

// Credentials says where the credentials for S3 come from. File takes precedence, then the
// environment, then the metadata service.
type Credentials struct {
	// File is in the format of ~/.aws/credentials.
	File string
	// Metadata allows fetching credentials from the cloud's metadata or token service.
	Metadata bool
}

// IsURL reports whether location is meant as a URL, even if it is malformed. Any other location is a directory.
func IsURL(location string) bool {
	return strings.Contains(location, "://") || strings.HasPrefix(strings.ToLower(location), "s3:")
}

// CheckLocation returns an error if location is meant as a URL, but Open would reject it.
func CheckLocation(location string) error {
	if !IsURL(location) {
		return nil
	}
	_, err := parseAddress(location)
	return err
}

// Open returns the store at s3://BUCKET/PREFIX, or in a directory. It reads the credentials, but
// makes no network requests.
func Open(location string, c Credentials) (Store, error) {
	switch {
	case location == "":
		return nil, errors.New("the backup location is missing: name a directory, or s3://BUCKET/PREFIX")
	case !IsURL(location):
		return dirStore{root: location}, nil
	}
	address, err := parseAddress(location)
	if err != nil {
		return nil, fmt.Errorf("the URL %w", err)
	}
	return openS3(address, c)
}
