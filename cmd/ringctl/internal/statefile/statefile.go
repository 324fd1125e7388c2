// Package statefile atomically writes ringctl's small files, such as its configuration and the
// checkpoints of imports and exports.
package statefile

import (
	"crypto/rand"
	"os"

	"github.com/ringd/ringd/internal/base/durable"
)

// Write atomically replaces the file at path with data. After a crash, the file has either its old
// or its new content. The directory must exist.
func Write(path string, data []byte) error {
	// The directory is the user's, so the temporary file needs a name that no other file or ringctl has.
	temporary := path + "." + rand.Text()[:10] + ".tmp"
	defer os.Remove(temporary) // does nothing after the file was renamed
	return durable.ReplaceFile(path, temporary, data, 0o600)
}
