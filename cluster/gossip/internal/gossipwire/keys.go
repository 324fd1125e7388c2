package gossipwire

import (
	"crypto/aes"
	"crypto/cipher"
	"errors"
	"fmt"
	"slices"
)

// Keyring holds the AES keys that a member accepts, at least one. The member encrypts with the first key.
// An empty key stands for gossip without encryption.
type Keyring [][]byte

// ErrKey is wrapped by the error for a message whose sender uses a key that the receiver does not
// accept, or uses no key although the receiver requires one.
var ErrKey = errors.New("the gossip keys differ")

var (
	errOtherKey     = fmt.Errorf("%w: the message is encrypted with a key that this member does not have, or it is damaged", ErrKey)
	errNotEncrypted = fmt.Errorf("%w: the sender has no key, and this member accepts only encrypted gossip", ErrKey)
)

const (
	// sealVersion is the first byte of an encrypted message. It stands for AES-GCM without padding.
	sealVersion = 1
	// sealBytes is what encryption adds to a message: the version, a nonce and a tag.
	sealBytes = 1 + 12 + 16
)

func (k Keyring) sendsPlain() bool { return len(k[0]) == 0 }

func (k Keyring) acceptsPlain() bool {
	return slices.ContainsFunc(k, func(key []byte) bool { return len(key) == 0 })
}

// seal encrypts message with the first key. The second argument is additional authenticated data,
// which is not included in the result.
func (k Keyring) seal(message, extra []byte) ([]byte, error) {
	gcm, err := newGCM(k[0])
	if err != nil {
		return nil, err
	}
	return gcm.Seal([]byte{sealVersion}, nil, message, extra), nil
}

// open decrypts the output of Keyring.seal, trying each key in turn.
func (k Keyring) open(sealed, extra []byte) ([]byte, error) {
	if len(sealed) < sealBytes || sealed[0] != sealVersion {
		return nil, errNotEncrypted
	}
	for _, key := range k {
		if len(key) == 0 {
			continue
		}
		gcm, err := newGCM(key)
		if err != nil {
			return nil, err
		}
		if message, err := gcm.Open(nil, nil, sealed[1:], extra); err == nil {
			return message, nil
		}
	}
	return nil, errOtherKey
}

func newGCM(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}
