package wire

import (
	"errors"
	"slices"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
)

func checkChangedKeys(m replica.ChangedKeys) error { return checkClass(m.Class) }

func packChangedKeys(m replica.ChangedKeys) (*peerpb.ChangedKeys, error) {
	return &peerpb.ChangedKeys{Class: uint32(m.Class), KnownFrom: m.Known.From, KnownTo: m.Known.To}, nil
}

func unpackChangedKeys(m *peerpb.ChangedKeys) (replica.ChangedKeys, error) {
	known := replica.LogRange{From: m.GetKnownFrom(), To: m.GetKnownTo()}
	return replica.ChangedKeys{Class: int(m.GetClass()), Known: known}, nil
}

func checkChangedKeysAnswer(m replica.ChangedKeysAnswer) error { return checkEntryList(m.Entries) }

func sizeOfChangedKeysAnswer(m replica.ChangedKeysAnswer) int {
	return 2*fieldBytes + entryListBytes(m.Entries)
}

func packChangedKeysAnswer(m replica.ChangedKeysAnswer) (*peerpb.ChangedKeysAnswer, error) {
	return &peerpb.ChangedKeysAnswer{
		Entries:   packEntryList(m.Entries),
		KnownFrom: m.Known.From,
		KnownTo:   m.Known.To,
		Done:      m.Done,
	}, nil
}

func unpackChangedKeysAnswer(a *peerpb.ChangedKeysAnswer) (replica.ChangedKeysAnswer, error) {
	entries, err := unpackEntryList(a.GetEntries())
	known := replica.LogRange{From: a.GetKnownFrom(), To: a.GetKnownTo()}
	return replica.ChangedKeysAnswer{Entries: entries, Known: known, Done: a.GetDone()}, err
}

func checkScanVersions(m replica.ScanVersions) error { return checkClass(m.Class) }

func sizeOfScanVersions(m replica.ScanVersions) int { return keysBytes([]replica.Key{m.After, m.UpTo}) }

func packScanVersions(m replica.ScanVersions) (*peerpb.ScanVersions, error) {
	return &peerpb.ScanVersions{
		Class:       uint32(m.Class),
		After:       packKey(m.After),
		UpTo:        packKey(m.UpTo),
		SavesCursor: m.SavesCursor,
		WithObjects: m.WithObjects,
	}, nil
}

func unpackScanVersions(m *peerpb.ScanVersions) (replica.ScanVersions, error) {
	after, afterErr := unpackKey(m.GetAfter())
	upTo, upToErr := unpackKey(m.GetUpTo())
	return replica.ScanVersions{
		Class:       int(m.GetClass()),
		After:       after,
		UpTo:        upTo,
		SavesCursor: m.GetSavesCursor(),
		WithObjects: m.GetWithObjects(),
	}, firstError(afterErr, upToErr)
}

func checkScanVersionsAnswer(m replica.ScanVersionsAnswer) error {
	isEmpty := func(object []byte) bool { return len(object) == 0 }
	if len(m.Objects) > 0 && (len(m.Objects) != len(m.Entries) || slices.ContainsFunc(m.Objects, isEmpty)) {
		return errors.New("invalid page of versions: it has objects, but not one for each entry")
	}
	return firstError(checkEntryList(m.Entries), checkLimit(m.Bytes))
}

func sizeOfScanVersionsAnswer(m replica.ScanVersionsAnswer) int {
	objects := sizeOfFetchAnswer(replica.FetchAnswer{Objects: m.Objects})
	return entryListBytes(m.Entries) + keysBytes([]replica.Key{m.UpTo}) + objects
}

func packScanVersionsAnswer(m replica.ScanVersionsAnswer) (*peerpb.ScanVersionsAnswer, error) {
	return &peerpb.ScanVersionsAnswer{
		Entries:   packEntryList(m.Entries),
		UpTo:      packKey(m.UpTo),
		ReadBytes: uint32(m.Bytes),
		Objects:   m.Objects,
	}, nil
}

func unpackScanVersionsAnswer(a *peerpb.ScanVersionsAnswer) (replica.ScanVersionsAnswer, error) {
	entries, entriesErr := unpackEntryList(a.GetEntries())
	upTo, upToErr := unpackKey(a.GetUpTo())
	return replica.ScanVersionsAnswer{
		Entries: entries,
		UpTo:    upTo,
		Bytes:   int(a.GetReadBytes()),
		Objects: a.GetObjects(),
	}, firstError(entriesErr, upToErr)
}
