//go:build !unix

package objects

import "os"

// chownToDirOwner does nothing, because new files inherit the rights of their directory.
func (dirStore) chownToDirOwner(string) {}

// inherit does nothing, because new files inherit the permissions of their directory.
func inherit(*os.File, os.FileInfo) {}
