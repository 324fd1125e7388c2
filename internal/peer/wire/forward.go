package wire

import (
	"fmt"
	"math"
	"time"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

func sizeOfForward(m replica.Forward) int { return traceBytes + writtenBytes(&m.Write) }

func packForward(m replica.Forward) (*peerpb.Forward, error) { return packWrite(&m.Write) }

func unpackForward(f *peerpb.Forward) (replica.Forward, error) {
	w, err := unpackWrite(f)
	return replica.Forward{Write: w}, err
}

func writtenBytes(w *replica.Write) int {
	n := writeBytes + keyBytes(w.Key) + len(w.Value) + len(w.ContentType) +
		entryBytes*(len(w.Context.Seen)+len(w.Context.Own)) + stepBytes(w.Step)
	if w.Mirrored != nil {
		n += fieldBytes + 2*entryBytes
	}
	if w.KeepsRefusal {
		n += fieldBytes
	}
	if w.Since != 0 {
		n += 2 * fieldBytes
	}
	if w.Patch != nil || w.IfExists {
		n += 3*fieldBytes + 2*entryBytes
	}
	for _, e := range w.Meta {
		n += metaBytes + len(e.Key) + len(e.Value)
	}
	for i := range w.Also {
		n += fieldBytes + writtenBytes(&w.Also[i])
	}
	return n
}

func packWrite(w *replica.Write) (*peerpb.Forward, error) {
	seen, own, err := packContext(w.Context)
	if err != nil {
		return nil, err
	}
	f := &peerpb.Forward{
		Key:         packKey(w.Key),
		Delete:      w.Delete,
		Context:     seen,
		Own:         own,
		Value:       w.Value,
		ContentType: []byte(w.ContentType),
		IfAbsent:    w.IfAbsent,
		IfMatch:     w.IfMatch,
		IfExists:    w.IfExists,
		Return:      peerpb.Return(w.Return),
		ExpiryMs:    uint64(w.Expiry),
		Options: &peerpb.Options{
			R:              int32(w.Options.R),
			W:              int32(w.Options.W),
			Pr:             int32(w.Options.PR),
			Pw:             int32(w.Options.PW),
			Dw:             int32(w.Options.DW),
			Sloppy:         peerpb.Choice(w.Options.Sloppy),
			RepairBlocking: peerpb.Choice(w.Options.RepairBlocking),
			TimeoutNs:      int64(w.Options.Timeout),
		},
		Change:        uint32(w.Change),
		Once:          w.Once,
		Handed:        w.HandedOver,
		Confirm:       w.Confirm,
		Repeated:      w.Repeated,
		Resent:        w.Resent,
		Step:          packStep(w.Step),
		Since:         uint64(w.Since),
		KeepsRefusal:  w.KeepsRefusal,
		IgnoresLimits: w.IgnoresLimits,
	}
	for i := range w.Also {
		part, err := packWrite(&w.Also[i])
		if err != nil {
			return nil, err
		}
		part.Options = nil
		f.Also = append(f.Also, part)
	}
	if m := w.Mirrored; m != nil {
		f.Mirrored = &peerpb.Mirrored{UnchangedSince: uint64(m.UnchangedSince), Time: uint64(m.Time)}
	}
	if p := w.Patch; p != nil {
		f.Patch = &peerpb.Patch{
			KeepsContentType: p.KeepsContentType, KeepsMeta: p.KeepsMeta, KeepsExpiry: p.KeepsExpiry,
			ValueBytesMax: uint32(p.ValueBytesMax), MetadataBytesMax: uint32(p.MetadataBytesMax),
			Format: uint32(p.Format),
		}
	}
	if w.Request != (causal.RequestID{}) {
		f.Request = w.Request[:]
	}
	for _, m := range w.Meta {
		f.Meta = append(f.Meta, &peerpb.Meta{Key: []byte(m.Key), Value: []byte(m.Value)})
	}
	// Decode the write once as a check. A receiver that can't decode it would close the stream, and
	// so fail other requests too.
	if _, err := unpackWrite(f); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnsendable, err)
	}
	return f, nil
}

func unpackWrite(f *peerpb.Forward) (replica.Write, error) {
	o := f.GetOptions()
	w := replica.Write{
		Delete:      f.GetDelete(),
		Value:       nilIfEmpty(f.GetValue()),
		ContentType: string(f.GetContentType()),
		IfAbsent:    f.GetIfAbsent(),
		IfMatch:     f.GetIfMatch(),
		IfExists:    f.GetIfExists(),
		Return:      replica.Return(f.GetReturn()),
		Options: replica.Options{
			R: replica.Count(o.GetR()), W: replica.Count(o.GetW()),
			PR: replica.Count(o.GetPr()), PW: replica.Count(o.GetPw()), DW: replica.Count(o.GetDw()),
			Sloppy: replica.Tri(o.GetSloppy()), RepairBlocking: replica.Tri(o.GetRepairBlocking()),
			Timeout: time.Duration(o.GetTimeoutNs()),
		},
	}
	for _, c := range []replica.Count{w.Options.R, w.Options.W, w.Options.PR, w.Options.PW, w.Options.DW} {
		if c < replica.None {
			return w, fmt.Errorf("%w: decoding write: invalid replica count %d", ErrMalformed, c)
		}
	}
	if f.GetReturn() < 0 || f.GetReturn() > peerpb.Return_BODY || !known(o.GetSloppy()) ||
		!known(o.GetRepairBlocking()) {
		return w, fmt.Errorf("%w: decoding write: one of the options return, sloppy and repair_blocking has an unknown value", ErrMalformed)
	}
	if f.GetExpiryMs() > math.MaxInt64 {
		return w, fmt.Errorf("%w: decoding write: expiry %d is out of range", ErrMalformed, f.GetExpiryMs())
	}
	w.Expiry = int64(f.GetExpiryMs())
	if n := copy(w.Request[:], f.GetRequest()); n != len(f.GetRequest()) || (n != 0 && n != len(w.Request)) {
		return w, fmt.Errorf("%w: decoding write: invalid request id of %d bytes", ErrMalformed, len(f.GetRequest()))
	}
	if f.GetChange() > uint32(crdt.ChangeMax) {
		return w, fmt.Errorf("%w: decoding write: unknown data type operation %d", ErrMalformed, f.GetChange())
	}
	w.Change = crdt.Change(f.GetChange())
	w.Once = f.GetOnce()
	w.HandedOver = f.GetHanded()
	w.IgnoresLimits = f.GetIgnoresLimits()
	w.Confirm = f.GetConfirm()
	w.Repeated = f.GetRepeated()
	w.Resent = f.GetResent()
	w.Since = causal.Ballot(f.GetSince())
	w.KeepsRefusal = f.GetKeepsRefusal()
	if m := f.GetMirrored(); m != nil {
		w.Mirrored = &replica.Mirrored{UnchangedSince: causal.Ballot(m.UnchangedSince), Time: causal.HLC(m.Time)}
	}
	if p := f.GetPatch(); p != nil {
		if p.Format > uint32(replica.PatchFormatMax) {
			return w, fmt.Errorf("%w: decoding write: unknown patch format %d", ErrMalformed, p.Format)
		}
		w.Patch = &replica.Patch{
			KeepsContentType: p.KeepsContentType, KeepsMeta: p.KeepsMeta, KeepsExpiry: p.KeepsExpiry,
			ValueBytesMax: int(p.ValueBytesMax), MetadataBytesMax: int(p.MetadataBytesMax),
			Format: replica.PatchFormat(p.Format),
		}
	}
	if w.Once && w.Request == (causal.RequestID{}) {
		return w, fmt.Errorf("%w: decoding write: an exactly-once write has no request id", ErrMalformed)
	}
	for _, part := range f.GetAlso() {
		if len(part.GetAlso()) > 0 {
			return w, fmt.Errorf("%w: decoding write: a nested write (field also) contains further nested writes", ErrMalformed)
		}
		also, err := unpackWrite(part)
		if err != nil {
			return w, err
		}
		w.Also = append(w.Also, also)
	}
	for _, m := range f.GetMeta() {
		w.Meta = append(w.Meta, causal.Meta{Key: string(m.GetKey()), Value: string(m.GetValue())})
	}
	var err error
	w.Key, err = unpackKey(f.GetKey())
	if err != nil {
		return w, err
	}
	w.Step, err = unpackStep(f.GetStep())
	if err != nil {
		return w, err
	}
	w.Context, err = unpackContext(f.GetContext(), f.GetOwn())
	return w, err
}

func known(c peerpb.Choice) bool { return c >= peerpb.Choice_UNSET && c <= peerpb.Choice_OFF }

func sizeOfForwardAnswer(m replica.ForwardAnswer) int {
	return entryBytes*(len(m.Result.Context.Seen)+len(m.Result.Context.Own)) +
		objectBytes(&m.Result.Object) + stepAnswerBytes(m.Result.Step)
}

func packForwardAnswer(m replica.ForwardAnswer) (out *peerpb.ForwardAnswer, err error) {
	out = &peerpb.ForwardAnswer{Siblings: uint32(m.Result.Siblings), Step: packStepAnswer(m.Result.Step)}
	out.Context, out.Own, err = packContext(m.Result.Context)
	if err == nil {
		out.Object, err = packObject(&m.Result.Object)
	}
	return out, err
}

func unpackForwardAnswer(a *peerpb.ForwardAnswer) (out replica.ForwardAnswer, err error) {
	out.Result.Siblings = int(a.GetSiblings())
	out.Result.Step, err = unpackStepAnswer(a.GetStep())
	if err != nil {
		return out, err
	}
	out.Result.Object, err = unpackObject(a.GetObject())
	if err == nil {
		out.Result.Context, err = unpackContext(a.GetContext(), a.GetOwn())
	}
	return out, err
}
