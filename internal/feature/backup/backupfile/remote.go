package backupfile

import "io"

// Remote returns a backup that is kept elsewhere, such as in an object store. Each call of open()
// must return a new reader at the start of the backup. So must openDamaged(), whose reader returns
// zeros in place of lost bytes. Remote reads only the header, and leaves Totals, Size and Ended to the caller.
func Remote(name string, open, openDamaged func() io.Reader) (*Backup, error) {
	b := &Backup{Name: name, open: func() (*reader, error) { return newReader(open()) }}
	b.openDamaged = openDamaged
	r, err := b.open()
	if err != nil {
		return nil, &ReadError{b, err}
	}
	b.Header = r.header
	return b, nil
}
