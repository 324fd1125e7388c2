package extsort

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"os"
	"slices"
)

// spillFile is a temporary file of blocks. They are encrypted and authenticated with a key that is
// only in memory, so the records of an encrypted backup never reach a disk in the clear, and
// corruption is noticed.
type spillFile struct {
	disk    *os.File
	hasName bool
	size    int64
	aead    cipher.AEAD
	sealed  []byte // reused buffer for ciphertext
}

// extent is the offset and length of a block in a spillFile.
type extent struct {
	offset int64
	length int
}

func createFile(dir string) (*spillFile, error) {
	var key [32]byte
	_, _ = rand.Read(key[:]) // this never returns an error
	block, err := aes.NewCipher(key[:])
	if err != nil {
		return nil, err
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		return nil, err
	}
	disk, err := os.CreateTemp(dir, ".ringd-sort-")
	if err != nil {
		return nil, err
	}
	// Unlink the file now, so that it disappears even if the process is killed. This fails on Windows,
	// which can't remove open files.
	err = os.Remove(disk.Name())
	return &spillFile{disk: disk, hasName: err != nil, aead: aead}, nil
}

func (f *spillFile) write(block []byte) (extent, error) {
	f.sealed = f.aead.Seal(f.sealed[:0], nil, block, nil)
	at := extent{f.size, len(f.sealed)}
	f.size += int64(at.length)
	_, err := f.disk.Write(f.sealed)
	return at, err
}

// read reads and decrypts the block at the given extent, reusing buffer for the result.
func (f *spillFile) read(at extent, buffer []byte) ([]byte, error) {
	f.sealed = slices.Grow(f.sealed[:0], at.length)[:at.length]
	if _, err := f.disk.ReadAt(f.sealed, at.offset); err != nil {
		return nil, err
	}
	return f.aead.Open(buffer[:0], nil, f.sealed, nil)
}

func (f *spillFile) remove() {
	_ = f.disk.Close() // the content is being discarded
	if f.hasName {
		_ = os.Remove(f.disk.Name())
	}
}

// CheckTempDir returns an error if no temporary file can be made.
func CheckTempDir() error {
	f, err := createFile("")
	if err != nil {
		return Space{}.fileError(err)
	}
	f.remove()
	return nil
}

// FreeBytes returns the free space in the temporary directory. It returns 0 if no file can be
// created there, or if the directory is backed by memory (tmpfs).
func FreeBytes() int64 {
	if CheckTempDir() != nil {
		return 0
	}
	return freeBytes(os.TempDir())
}
