package backupfile

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"sync/atomic"
)

// Sources is the set of backups found in a list of directories, files and pipes. Set the option
// fields, then call Open, and finally Close.
type Sources struct {
	// Stdin is read for the path "-".
	Stdin io.Reader
	// Stream makes pipes be read directly, and only once. Otherwise Open copies them to temporary
	// files, to verify them first.
	Stream bool
	// All makes Open read every backup in a directory, rather than only those needed to restore the
	// newest. It also makes Open add a corrupt file to Faults instead of failing.
	All bool

	// Backups is sorted by backup number. The numbers are unique.
	Backups []*Backup
	// Faults has the backups that can't be restored. Such a backup is not among Backups.
	Faults []Fault
	// BytesRead counts the bytes read so far, for progress reports.
	BytesRead atomic.Int64

	files     []io.Closer
	temporary []string // paths that Close removes
}

// Fault is a backup that can't be restored. Its error names the file.
type Fault struct {
	// Number is the backup's number, or 0 if unknown. For an unreadable file, it is known only if the
	// file was found by listing a directory.
	Number int
	Err    error
	// Backup is set if the backup's header is intact, but not its end. Only Salvage can use it.
	Backup *Backup
}

// Open finds the backups at the paths. Where it can, it reads only their headers and trailers. A file
// or pipe may have several backups, one after the other. Once ctx ends, all further reads fail,
// including those made through a Chain.
func (s *Sources) Open(ctx context.Context, paths ...string) error {
	for _, path := range paths {
		if err := s.openPath(ctx, path); err != nil {
			return err
		}
	}
	return nil
}

// Close closes the files, and removes the temporary ones.
func (s *Sources) Close() {
	for _, f := range s.files {
		_ = f.Close() // the files are read-only or temporary
	}
	for _, path := range s.temporary {
		_ = os.Remove(path)
	}
}

func (s *Sources) openPath(ctx context.Context, path string) error {
	if path == "-" {
		return s.openPipe(ctx, "stdin", s.Stdin)
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	s.files = append(s.files, f)
	info, err := f.Stat()
	switch {
	case err != nil:
		return err
	case info.IsDir():
		return s.openDir(ctx, path)
	case info.Mode().IsRegular():
		return s.openFile(ctx, namedFile{path: path}, io.NewSectionReader(f, 0, info.Size()))
	}
	return s.openPipe(ctx, path, f)
}

func (s *Sources) openDir(ctx context.Context, dir string) error {
	files, err := backupsIn(dir, s.All)
	if err != nil {
		return err
	}
	for _, named := range files {
		f := &lazyFile{path: named.path}
		s.files = append(s.files, f)
		if info, failed := os.Stat(named.path); failed != nil {
			err = s.fail(ctx, Fault{Number: named.number, Err: failed})
		} else {
			err = s.openFile(ctx, named, io.NewSectionReader(f, 0, info.Size()))
		}
		if err := cmp.Or(err, f.Close()); err != nil {
			return err
		}
	}
	return nil
}

// lazyFile is a file that is opened on demand by each read, even after Close. This lets a directory
// hold more backups than the process may have open files.
type lazyFile struct {
	path string
	file *os.File
}

func (f *lazyFile) ReadAt(p []byte, offset int64) (_ int, err error) {
	if f.file == nil {
		f.file, err = os.Open(f.path)
		if err != nil {
			return 0, err
		}
	}
	return f.file.ReadAt(p, offset)
}

func (f *lazyFile) Close() (err error) {
	if f.file != nil {
		err = f.file.Close()
		f.file = nil
	}
	return err
}

// openFile adds the backups in file to s. named.number is 0 unless the file was found by listing a
// directory.
func (s *Sources) openFile(ctx context.Context, named namedFile, file *io.SectionReader) error {
	for offset := int64(0); offset == 0 || offset < file.Size(); {
		start := offset
		b := &Backup{Name: named.path, Size: file.Size() - start}
		if start > 0 {
			b.Name = fmt.Sprintf("%s from byte %d", named.path, start)
		}
		b.openDamaged = func() io.Reader {
			return meteredReader{ctx, io.NewSectionReader(file, start, b.Size), &s.BytesRead}
		}
		b.open = func() (*reader, error) { return newReader(b.openDamaged()) }
		r, err := b.open()
		if err != nil {
			return s.fail(ctx, Fault{Number: named.number, Err: &ReadError{b, err}})
		}
		b.Header = r.header
		if start > 0 || !r.jumpToEnd(file, named.number > 0) {
			if err := r.skipToEnd(); err != nil {
				return s.fail(ctx, Fault{Number: named.number, Err: &ReadError{b, err}, Backup: b})
			}
		}
		b.setEnd(r)
		if err := s.add(b); err != nil {
			return err
		}
		offset += b.Size
	}
	return nil
}

// fail handles an unreadable file. If s.All is set and ctx has not ended, it adds f to s.Faults
// and returns nil. Otherwise it returns f.Err.
func (s *Sources) fail(ctx context.Context, f Fault) error {
	if !s.All || ctx.Err() != nil {
		return f.Err
	}
	s.Faults = append(s.Faults, f)
	return nil
}

func (s *Sources) openPipe(ctx context.Context, name string, pipe io.Reader) error {
	pipe = meteredReader{ctx, pipe, &s.BytesRead}
	if s.Stream {
		r, err := newReader(pipe)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		return s.add(&Backup{
			Name:       name,
			Header:     r.header,
			isStreamed: true,
			open:       func() (*reader, error) { return r, nil },
		})
	}
	f, size, err := s.spool(pipe)
	if err != nil {
		return fmt.Errorf("copying %s to a temporary file (TMPDIR says where; --stream needs none): %w", name, err)
	}
	return s.openFile(ctx, namedFile{path: name}, io.NewSectionReader(f, 0, size))
}

// spool copies a pipe to a temporary file.
func (s *Sources) spool(pipe io.Reader) (f *os.File, size int64, err error) {
	if f, err = os.CreateTemp("", "ringctl-backup-"); err != nil {
		return nil, 0, err
	}
	s.files = append(s.files, f)
	// Unlink the file now, so that it disappears even if ringctl is killed. Windows can't remove open
	// files, so there Close removes it.
	if os.Remove(f.Name()) != nil {
		s.temporary = append(s.temporary, f.Name())
	}
	size, err = io.Copy(f, pipe)
	return f, size, err
}

func (s *Sources) add(b *Backup) error {
	i, found := slices.BinarySearchFunc(s.Backups, b, func(a, b *Backup) int { return cmp.Compare(a.Number, b.Number) })
	if !found {
		s.Backups = slices.Insert(s.Backups, i, b)
	} else if other := s.Backups[i]; other.ID != b.ID {
		return fmt.Errorf("%s and %s are different backups with the number %d: name only one of them",
			other.Name, b.Name, b.Number)
	}
	return nil
}

// meteredReader counts the bytes that are read, and fails when its context has ended.
type meteredReader struct {
	ctx   context.Context
	from  io.Reader
	bytes *atomic.Int64
}

func (r meteredReader) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := r.from.Read(p)
	r.bytes.Add(int64(n))
	return n, err
}
