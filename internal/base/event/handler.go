package event

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
)

// valueRunesMax is the length at which the value of an event's Field is cut off. The log still gets the whole value.
const valueRunesMax = 1200

// handler is the slog.Handler of a bus. It passes events to the bus, and all other records straight to h.next.
// It hides the names of keys from h.next.
type handler struct {
	bus  *Bus
	next slog.Handler
	keys keyHider
	// fields are the attributes added with Logger.With. The handler adds them to each Event.
	fields []Field
}

// Enabled implements slog.Handler. Events are counted at every log level.
func (h handler) Enabled(ctx context.Context, level slog.Level) bool {
	return kindIn(ctx) != nil || h.next.Enabled(ctx, level)
}

// Handle implements slog.Handler.
func (h handler) Handle(ctx context.Context, r slog.Record) error {
	k := kindIn(ctx)
	if k == nil {
		return h.next.Handle(ctx, h.withoutKeys(r))
	}
	omitted, pass := h.bus.count(k, r.Time)
	if !pass {
		return nil
	}
	e := Event{Time: r.Time, Kind: k, Fields: slices.Clone(h.fields)}
	l := logRecord{record: slog.NewRecord(r.Time, r.Level, r.Message, r.PC)}
	add := func(a slog.Attr) bool {
		a = frozen(a)
		l.record.AddAttrs(h.keys.hide(a))
		e.Fields = appendFields(e.Fields, "", a)
		return true
	}
	r.Attrs(add)
	if omitted > 0 {
		add(slog.Int("omitted_before", omitted))
	}
	l.record.AddAttrs(slog.String("event", k.Name))
	if h.next.Enabled(ctx, r.Level) {
		l.to = h.next
	}
	h.bus.pass(e, l)
	return nil
}

// withoutKeys returns a copy of a record that is not an event, without the names of keys.
func (h handler) withoutKeys(r slog.Record) slog.Record {
	hidden := slog.NewRecord(r.Time, r.Level, h.keys.hideInText(r.Message), r.PC)
	r.Attrs(func(a slog.Attr) bool {
		hidden.AddAttrs(h.keys.hide(frozen(a)))
		return true
	})
	return hidden
}

// WithAttrs implements slog.Handler.
func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	h.fields = slices.Clip(h.fields)
	hidden := make([]slog.Attr, len(attrs))
	for i, a := range attrs {
		a = frozen(a)
		h.fields = appendFields(h.fields, "", a)
		hidden[i] = h.keys.hide(a)
	}
	h.next = h.next.WithAttrs(hidden)
	return h
}

// WithGroup implements slog.Handler. The group shows only in the log.
func (h handler) WithGroup(name string) slog.Handler {
	h.next = h.next.WithGroup(name)
	return h
}

// frozen returns a copy of the attribute that shares no memory with the caller. The caller may
// change its values before the log is written.
func frozen(a slog.Attr) slog.Attr {
	a.Value = a.Value.Resolve()
	switch a.Value.Kind() {
	case slog.KindAny:
		a.Value = slog.StringValue(a.Value.String())
	case slog.KindGroup:
		group := slices.Clone(a.Value.Group())
		for i := range group {
			group[i] = frozen(group[i])
		}
		a.Value = slog.GroupValue(group...)
	}
	return a
}

// appendFields appends the attribute a as one or more Fields. The attribute must be a result of
// frozen(). The members of a group get names such as "group.part".
func appendFields(to []Field, prefix string, a slog.Attr) []Field {
	if a.Value.Kind() != slog.KindGroup {
		value := fmt.Sprintf("%.*s", valueRunesMax, a.Value.String())
		return append(to, Field{prefix + a.Key, strings.ToValidUTF8(value, "\uFFFD")})
	}
	if a.Key != "" {
		prefix += a.Key + "."
	}
	for _, part := range a.Value.Group() {
		to = appendFields(to, prefix, part)
	}
	return to
}
