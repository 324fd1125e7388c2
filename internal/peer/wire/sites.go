package wire

import (
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

func sizeOfExportLog(m replica.ExportLog) int { return cellBytes(m.Cell) + cellVectorsBytes(m.Told) }

func packExportLog(m replica.ExportLog) (*peerpb.ExportLog, error) {
	return &peerpb.ExportLog{
		Cell:        packCell(m.Cell),
		Told:        packCellVectors(m.Told),
		LastActor:   uint64(m.Last.Actor),
		LastCounter: m.Last.Counter,
		BytesMax:    uint32(m.BytesMax),
	}, nil
}

func unpackExportLog(m *peerpb.ExportLog) (replica.ExportLog, error) {
	told, err := unpackCellVectors(m.Told)
	last := causal.Dot{Actor: causal.Actor(m.LastActor), Counter: m.LastCounter}
	return replica.ExportLog{Cell: unpackCell(m.Cell), Told: told, Last: last, BytesMax: int(m.BytesMax)}, err
}

func sizeOfExportRange(m replica.ExportRange) int {
	return cellBytes(m.Cell) + boundBytes(m.From) + boundBytes(m.To) + versionsBytes(m.Theirs)
}

func packExportRange(m replica.ExportRange) (*peerpb.ExportRange, error) {
	out := &peerpb.ExportRange{
		Cell:        packCell(m.Cell),
		Incarnation: m.Incarnation,
		From:        packBound(m.From),
		To:          packBound(m.To),
		BytesMax:    uint32(m.BytesMax),
	}
	out.Keys, out.Versions = packVersions(m.Theirs)
	return out, nil
}

func unpackExportRange(m *peerpb.ExportRange) (replica.ExportRange, error) {
	from, badFrom := unpackBound(m.From)
	to, badTo := unpackBound(m.To)
	theirs, badTheirs := unpackVersions(m.Keys, m.Versions)
	return replica.ExportRange{
		Cell: unpackCell(m.Cell), Incarnation: m.Incarnation, From: from, To: to, Theirs: theirs, BytesMax: int(m.BytesMax),
	}, firstError(badFrom, badTo, badTheirs)
}

func checkExportAnswer(m replica.ExportAnswer) error { return checkParts(len(m.Items)) }

func sizeOfExportAnswer(m replica.ExportAnswer) int {
	return itemsBytes(m.Items) + cellVectorsBytes(m.Known) + boundBytes(m.Next)
}

func packExportAnswer(m replica.ExportAnswer) (*peerpb.ExportAnswer, error) {
	out := &peerpb.ExportAnswer{
		Known:       packCellVectors(m.Known),
		Incarnation: m.Incarnation,
		Done:        m.Done,
		LastActor:   uint64(m.Last.Actor),
		LastCounter: m.Last.Counter,
		Next:        packBound(m.Next),
		LogTooShort: m.LogTooShort,
		DiskFull:    m.DiskFull,
	}
	out.Keys, out.Objects = packItems(m.Items)
	return out, nil
}

func unpackExportAnswer(m *peerpb.ExportAnswer) (replica.ExportAnswer, error) {
	items, badItems := unpackItems(m.Keys, m.Objects)
	known, badKnown := unpackCellVectors(m.Known)
	next, badNext := unpackBound(m.Next)
	last := causal.Dot{Actor: causal.Actor(m.LastActor), Counter: m.LastCounter}
	return replica.ExportAnswer{
		Items:       items,
		Known:       known,
		Incarnation: m.Incarnation,
		Done:        m.Done,
		Last:        last,
		Next:        next,
		LogTooShort: m.LogTooShort,
		DiskFull:    m.DiskFull,
	}, firstError(badItems, badKnown, badNext)
}

func sizeOfListCell(m replica.ListCell) int { return cellBytes(m.Cell) + boundBytes(m.From) }

func packListCell(m replica.ListCell) (*peerpb.ListCell, error) {
	return &peerpb.ListCell{
		Cell:        packCell(m.Cell),
		Incarnation: m.Incarnation,
		From:        packBound(m.From),
		Limit:       uint32(m.Limit),
		ValuesOnly:  m.ValuesOnly,
		Unless:      m.Unless,
	}, nil
}

func unpackListCell(m *peerpb.ListCell) (replica.ListCell, error) {
	from, err := unpackBound(m.From)
	return replica.ListCell{
		Cell:        unpackCell(m.Cell),
		Incarnation: m.Incarnation,
		From:        from,
		Limit:       int(m.Limit),
		ValuesOnly:  m.ValuesOnly,
		Unless:      m.Unless,
	}, err
}

func sizeOfListCellAnswer(m replica.ListCellAnswer) int {
	return versionsBytes(m.Entries) + boundBytes(m.Next) + cellVectorsBytes(m.Known)
}

func packListCellAnswer(m replica.ListCellAnswer) (*peerpb.ListCellAnswer, error) {
	out := &peerpb.ListCellAnswer{
		Digest:      m.Digest,
		Next:        packBound(m.Next),
		Known:       packCellVectors(m.Known),
		Incarnation: m.Incarnation,
	}
	out.Keys, out.Versions = packVersions(m.Entries)
	return out, nil
}

func unpackListCellAnswer(m *peerpb.ListCellAnswer) (replica.ListCellAnswer, error) {
	entries, badEntries := unpackVersions(m.Keys, m.Versions)
	next, badNext := unpackBound(m.Next)
	known, badKnown := unpackCellVectors(m.Known)
	return replica.ListCellAnswer{
		Digest:      m.Digest,
		Entries:     entries,
		Next:        next,
		Known:       known,
		Incarnation: m.Incarnation,
	}, firstError(badEntries, badNext, badKnown)
}

func sizeOfImport(m replica.Import) int {
	return cellBytes(m.Cell) + itemsBytes(m.Items) + cellVectorsBytes(m.Known)
}

func packImport(m replica.Import) (*peerpb.Import, error) {
	out := &peerpb.Import{
		Cell:              packCell(m.Cell),
		Incarnation:       m.Incarnation,
		Known:             packCellVectors(m.Known),
		SourceIncarnation: m.SourceIncarnation,
	}
	out.Keys, out.Objects = packItems(m.Items)
	return out, nil
}

func unpackImport(m *peerpb.Import) (replica.Import, error) {
	items, badItems := unpackItems(m.Keys, m.Objects)
	known, badKnown := unpackCellVectors(m.Known)
	return replica.Import{
		Cell:              unpackCell(m.Cell),
		Incarnation:       m.Incarnation,
		Items:             items,
		Known:             known,
		SourceIncarnation: m.SourceIncarnation,
	}, firstError(badItems, badKnown)
}

func sizeOfAdoptGoal(m replica.AdoptGoal) int {
	return cellBytes(m.Cell) + cellVectorsBytes(m.Goal) + entryBytes*len(m.Compared)
}

func packAdoptGoal(m replica.AdoptGoal) (*peerpb.AdoptGoal, error) {
	compared, err := packVector(m.Compared)
	return &peerpb.AdoptGoal{
		Cell:        packCell(m.Cell),
		Incarnation: m.Incarnation,
		Goal:        packCellVectors(m.Goal),
		Compared:    compared,
	}, err
}

func unpackAdoptGoal(m *peerpb.AdoptGoal) (replica.AdoptGoal, error) {
	goal, badGoal := unpackCellVectors(m.Goal)
	compared, badCompared := unpackVector(m.Compared)
	return replica.AdoptGoal{
		Cell:        unpackCell(m.Cell),
		Incarnation: m.Incarnation,
		Goal:        goal,
		Compared:    compared,
	}, firstError(badGoal, badCompared)
}

func sizeOfAdoptGoalAnswer(m replica.AdoptGoalAnswer) int {
	return cellVectorsBytes(m.Known) + entryBytes*len(m.Compared)
}

func packAdoptGoalAnswer(m replica.AdoptGoalAnswer) (*peerpb.AdoptGoalAnswer, error) {
	compared, err := packVector(m.Compared)
	return &peerpb.AdoptGoalAnswer{Known: packCellVectors(m.Known), Incarnation: m.Incarnation, Compared: compared}, err
}

func unpackAdoptGoalAnswer(m *peerpb.AdoptGoalAnswer) (replica.AdoptGoalAnswer, error) {
	known, badKnown := unpackCellVectors(m.Known)
	compared, badCompared := unpackVector(m.Compared)
	return replica.AdoptGoalAnswer{Known: known, Incarnation: m.Incarnation, Compared: compared}, firstError(badKnown, badCompared)
}
