package vault

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"filippo.io/age"

	"github.com/ringd/ringd/internal/base/textfile"
	"github.com/ringd/ringd/internal/feature/backup/objects"
)

// keyFileBytesMax is the maximum size of a key file. That is enough for several hundred keys.
const keyFileBytesMax = 64 << 10

// encryptionKey encrypts backup data and signs manifests. Its public half is never stored, so only
// holders of the key can produce data that it decrypts.
type encryptionKey struct {
	*age.X25519Identity
	// id names the key in the store without revealing the key.
	id string
}

func newKey(identity *age.X25519Identity) encryptionKey {
	k := encryptionKey{X25519Identity: identity}
	k.id = k.mac("id", nil)[:16]
	return k
}

// mac returns the hex-encoded HMAC-SHA-256 of message. The purpose is included for domain
// separation.
func (k encryptionKey) mac(purpose string, message []byte) string {
	h := hmac.New(sha256.New, []byte(k.String()))
	h.Write([]byte("ringd backup " + purpose + "\n"))
	h.Write(message)
	return hex.EncodeToString(h.Sum(nil))
}

func (v *Vault) keyOf(id string) (encryptionKey, bool) {
	if i := slices.IndexFunc(v.keys, func(k encryptionKey) bool { return k.id == id }); i >= 0 {
		return v.keys[i], true
	}
	return encryptionKey{}, false
}

// readKeys reads a file with keys, empty lines and comments, as age-keygen writes it. Its errors
// never quote the file's contents.
func readKeys(path string) (keys []encryptionKey, _ error) {
	if path == "" {
		return nil, errors.New(`encrypted backups need a key file, which "ringctl backup init" makes`)
	}
	text, err := readKeyFile(path)
	if err != nil {
		return nil, fmt.Errorf("reading the keys of the backups: %w", err)
	}
	for i, line := range strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text)), "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		identity, err := age.ParseX25519Identity(line)
		if err != nil {
			return nil, fmt.Errorf("line %d of %s is not a key, or has a typing error: a key begins with AGE-SECRET-KEY-1", i+1, path)
		}
		keys = append(keys, newKey(identity))
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf("%s has no key", path)
	}
	return keys, nil
}

// CheckKeyPath refuses a key that was given in place of its file's path. Call it before any error that quotes the path.
func CheckKeyPath(path string) error {
	if strings.Contains(path, "AGE-SECRET-KEY-") {
		return errors.New("name the file that has the key, not the key itself")
	}
	return nil
}

func readKeyFile(path string) ([]byte, error) {
	if err := CheckKeyPath(path); err != nil {
		return nil, err
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(textfile.NewReader(f), keyFileBytesMax+1))
	if len(text) > keyFileBytesMax {
		return nil, fmt.Errorf("%s is too large for a key file", path)
	}
	return text, err
}

// AddKey generates a key, and prepends it to a key file. It creates the file if there is none.
func AddKey(path string) error {
	var text bytes.Buffer
	//lint:ignore SA1019 members of 0.8 read only such keys, and the public half, which a quantum computer would attack, is never stored
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		return err
	}
	fmt.Fprintf(&text, "# Without this key, the ringd backups that it has encrypted are lost. Its id is %s.\n%s\n",
		newKey(identity).id, identity)
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	earlier, err := readKeyFile(path)
	if err == nil {
		_, err = readKeys(path) // don't overwrite a file that is not a key file
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	text.Write(earlier)
	return objects.WriteFile(path, text.Bytes())
}
