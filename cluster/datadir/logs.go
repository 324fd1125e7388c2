package datadir

import (
	"errors"
	"os"
	"strings"
)

// LogDir returns the directory of the named raft log, relative to the data directory.
func LogDir(name string) string {
	if name == "" {
		return RaftDir
	}
	return RaftDir + "." + name
}

// RecoveredLog returns the name of a raft log in the directory that a recovery has begun, or "".
func (d *Dir) RecoveredLog() string {
	entries, _ := os.ReadDir(d.path) // Opening the log reports such an error.
	for _, e := range entries {
		if name, ok := strings.CutPrefix(e.Name(), RaftDir+"."); ok {
			return name
		}
	}
	return ""
}

// RemoveLogsBut removes the directories of all raft logs except the named one.
func (d *Dir) RemoveLogsBut(log string) error {
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return err
	}
	var errs []error
	for _, e := range entries {
		name := e.Name()
		if name != LogDir(log) && (name == RaftDir || strings.HasPrefix(name, RaftDir+".")) {
			errs = append(errs, os.RemoveAll(d.Path(name)))
		}
	}
	return errors.Join(errs...)
}

// MustBegin reports whether this member has yet to write the first entry of the named raft log.
func (d *Dir) MustBegin(log string) bool {
	have := d.identity()
	return (log == "" && have.Begins) || (log != "" && have.BeginsLog == log)
}

// SetBegun records that the first entry of the named raft log has been written.
func (d *Dir) SetBegun(log string) error {
	return d.change(func(i *memberIdentity) {
		if log == "" {
			i.Begins = false
		} else if i.BeginsLog == log {
			i.BeginsLog = ""
		}
	})
}

// SetMustBegin records that this member must write the first entry of the named raft log, which a
// disaster recovery has created.
func (d *Dir) SetMustBegin(log string) error {
	return d.change(func(i *memberIdentity) { i.BeginsLog = log })
}
