package keyset

import (
	"slices"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/format/resp"
)

// Encoded batches and answers carry no version of their own: they follow the version of the peer
// protocol. Step results are also stored with the keyset, so changing their encoding changes the
// stored format.

// Encode returns the wire encoding of b.
func (b *Batch) Encode() []byte {
	size := stepOverhead + len(b.Keyset.Name)
	for i := range b.Steps {
		size += b.Steps[i].Size()
	}
	buf := appendBatchID(appendID(make([]byte, 0, size), b.Keyset), b.BatchID)
	attempt := firstAttempt
	if b.IsJoint {
		attempt = jointAttempt
	} else if b.IsRepeated {
		attempt = repeatedAttempt
	}
	return appendList(appendNumber(buf, attempt), b.Steps, appendStep)
}

// These numbers encode Batch.IsRepeated and Batch.IsJoint.
const (
	firstAttempt = iota
	repeatedAttempt
	jointAttempt
)

// DecodeBatch is the reverse of Batch.Encode. The result aliases the input bytes.
func DecodeBatch(encoded []byte) (Batch, error) {
	d := &decoder{rest: encoded}
	b := Batch{Keyset: d.id(), BatchID: d.batchID()}
	attempt := d.below(jointAttempt + 1)
	b.IsRepeated = attempt == repeatedAttempt
	b.IsJoint = attempt == jointAttempt
	b.Steps = readList(d, (*decoder).step)
	d.expect(!b.IsJoint || !slices.ContainsFunc(b.Steps, func(s Step) bool { return s.Kind != StepRun }))
	return b, d.end()
}

// takesJobsBit is set in the encoded Step.Kind if Step.TakesJobs is true.
const takesJobsBit = 1 << 6

func appendStep(buf []byte, s Step) []byte {
	if s.TakesJobs {
		s.Kind |= takesJobsBit
	}
	buf = appendNumber(buf, s.Kind)
	if s.Kind == StepRun {
		return appendList(appendList(buf, s.Commands, appendTexts), s.Watches, appendWatch)
	}
	if s.Kind == StepKeep {
		return appendNumber(appendTexts(buf, s.Names), s.KeepFor)
	}
	if s.Kind == StepCompact {
		return appendNumber(appendTexts(buf, s.Names), s.From)
	}
	buf = appendTexts(appendTransaction(buf, s.Transaction), s.Names)
	return appendList(appendList(buf, s.Entries, appendEntry), s.Others, appendLock)
}

func (d *decoder) step() Step {
	number := StepKind(d.below(2 * takesJobsBit))
	kind, takesJobs := number&^takesJobsBit, number&takesJobsBit != 0
	d.expect(number < kinds || kind == StepStage || kind == StepCommit)
	if kind == StepRun {
		return Step{Commands: readList(d, (*decoder).texts), Watches: readList(d, (*decoder).watch)}
	}
	if kind == StepKeep {
		return Step{Kind: kind, Names: d.texts(), KeepFor: time.Duration(d.number())}
	}
	if kind == StepCompact {
		return Step{Kind: kind, Names: d.texts(), From: int(d.number())}
	}
	return Step{
		Kind:        kind,
		TakesJobs:   takesJobs,
		Transaction: d.transaction(),
		Names:       d.texts(),
		Entries:     d.sortedEntries(),
		Others:      readList(d, (*decoder).lock),
	}
}

func appendWatch(buf []byte, w WatchedKey) []byte {
	return appendWord(appendText(appendNumber(buf, w.Key.DB), w.Key.Name), w.Stamp)
}

func (d *decoder) watch() WatchedKey {
	return WatchedKey{Key: command.Key{DB: d.database(), Name: d.text()}, Stamp: d.word()}
}

// Encode returns the wire encoding of the answer.
func (a BatchResult) Encode() []byte {
	return appendList(appendFlag(make([]byte, 0, 16*len(a.Results)), a.IsStored), a.Results, appendResult)
}

// DecodeAnswer is the reverse of BatchResult.Encode. The result aliases the input bytes.
func DecodeAnswer(encoded []byte) (BatchResult, error) {
	d := &decoder{rest: encoded}
	a := BatchResult{IsStored: d.flag(), Results: readList(d, (*decoder).result)}
	return a, d.end()
}

func appendResult(buf []byte, r Result) []byte {
	buf = appendNumber(buf, r.Outcome)
	if r.Outcome.IsBlocked() {
		return appendTransaction(buf, r.Holder)
	}
	return appendList(appendList(buf, r.Replies, appendReply), r.Entries, appendEntry)
}

func (d *decoder) result() Result {
	outcome := Outcome(d.below(int(outcomes)))
	if outcome.IsBlocked() {
		return Result{Outcome: outcome, Holder: d.transaction()}
	}
	return Result{Outcome: outcome, Replies: readList(d, (*decoder).reply), Entries: readList(d, (*decoder).entry)}
}

func appendReply(buf []byte, r resp.Reply) []byte {
	return appendText(buf, r.Append(make([]byte, 0, 32), resp.Neutral))
}

func (d *decoder) reply() resp.Reply {
	reply, rest, err := resp.Parse(d.bytes())
	d.expect(err == nil && len(rest) == 0)
	return reply
}
