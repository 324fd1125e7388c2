package vnode

import (
	"errors"
	"fmt"

	"github.com/ringd/ringd/internal/format/jsonpatch"
	"github.com/ringd/ringd/internal/format/mergepatch"
	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// patcher is the register.Patcher of a bucket type with the given indexes.
type patcher struct{ indexes []string }

// Patched applies the patch in w to the old value, and checks the result against the limits of a
// put. The member that received the request could not check them, because only the key's leader
// knows the result.
func (p patcher) Patched(w replica.Write, old causal.Sibling) (replica.Write, *replica.Error) {
	value, refusal := patchedValue(&w, &old)
	if refusal != nil {
		return w, refusal
	}
	if len(value) > w.Patch.ValueBytesMax {
		return w, replica.Invalid("value",
			"would have %d bytes after the patch, above the limit of %d (value_bytes_max)",
			len(value), w.Patch.ValueBytesMax)
	}
	w.Value = value
	if !old.Tombstone {
		keepAttributes(&w, &old)
	}
	if refusal, ok := errors.AsType[*replica.Error](term.CheckCount(value, w.Meta, p.indexes)); ok {
		return w, refusal
	}
	size := len(w.ContentType)
	for _, m := range w.Meta {
		size += len(m.Key) + len(m.Value)
	}
	if size > w.Patch.MetadataBytesMax {
		return w, replica.Invalid("metadata",
			"would have %d bytes, content type included, above the limit of %d (metadata_bytes_max)",
			size, w.Patch.MetadataBytesMax)
	}
	return w, nil
}

// keepAttributes gives w those attributes of the old value that its patch keeps.
func keepAttributes(w *replica.Write, old *causal.Sibling) {
	if w.Patch.KeepsContentType {
		w.ContentType = old.ContentType
	}
	if w.Patch.KeepsMeta {
		w.Meta = old.Meta
	}
	if w.Patch.KeepsExpiry {
		w.Expiry = old.Expiry
	}
}

func patchedValue(w *replica.Write, old *causal.Sibling) ([]byte, *replica.Error) {
	switch {
	case w.Patch.Format == replica.WholeValue:
		return w.Value, nil
	case w.Patch.Format == replica.JSONPatch:
		return applyJSONPatch(w, old)
	case old.Tombstone:
		return nil, errNothingToPatch()
	}
	value, err := mergepatch.Apply(old.Value, w.Value)
	return value, patchRefusal(err)
}

func applyJSONPatch(w *replica.Write, old *causal.Sibling) (value []byte, _ *replica.Error) {
	patch, err := jsonpatch.Parse(w.Value)
	if err != nil {
		return nil, replica.Invalid("patch", "%v", err)
	}
	if old.Tombstone {
		value, err = patch.Create(w.Patch.ValueBytesMax)
	} else {
		value, err = patch.Apply(old.Value, w.Patch.ValueBytesMax)
	}
	return value, patchRefusal(err)
}

func errNothingToPatch() *replica.Error {
	return &replica.Error{Kind: replica.KindNotFound, Field: "key", Message: "the key has no value to patch"}
}

// patchRefusal translates an error of applying a patch, or nil.
func patchRefusal(err error) *replica.Error {
	switch failed, isOfOperation := errors.AsType[*jsonpatch.OperationError](err); {
	case err == nil:
		return nil
	case errors.Is(err, jsonpatch.ErrNoDocument):
		return errNothingToPatch()
	case isOfOperation:
		field := fmt.Sprintf("patch[%d]", failed.Position)
		return &replica.Error{Kind: replica.KindPrecondition, Field: field, Message: field + ": " + failed.Error()}
	}
	return replica.Invalid("value", "can't be patched, because it %v", err)
}
