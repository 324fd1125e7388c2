package request

import (
	"bytes"
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/format/jsonpatch"
	"github.com/ringd/ringd/internal/format/mailbox"
	"github.com/ringd/ringd/internal/format/mergepatch"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
)

// patch checks a patch, and sends it to the key's leader, which applies it: see vnode/patch.go.
func (c *Core) patch(ctx context.Context, r *ringdv1.PatchRequest) (*ringdv1.PutResponse, error) {
	w, err := c.patchFrom(ctx, r)
	if err != nil {
		return nil, err
	}
	result, err := c.write(ctx, w, r.GetOptions().GetDelivery())
	if err != nil {
		return nil, err
	}
	if s := result.Object.State(); s != nil && s.State.Version != register.Version(result.Context) {
		// An earlier attempt was applied, and others have written since. Their value must not pass for
		// this patch's result: two callers would draw the same number from a counter.
		result.Object = causal.Object{}
	}
	return c.putResponse(ctx, w.Key, w.Return, result), nil
}

// patchFrom validates r and converts it to a replica.Write.
func (c *Core) patchFrom(ctx context.Context, r *ringdv1.PatchRequest) (replica.Write, error) {
	w, err := c.writeFrom(ctx, &ringdv1.PutRequest{
		Key: r.Key, ContentType: r.GetContentType(), Metadata: r.Metadata, Ttl: r.Ttl, ExpiryUnixMs: r.ExpiryUnixMs,
		Context: r.IfMatch, IfMatch: r.IfMatch != nil, Options: r.Options, Return: r.Return, RequestId: r.RequestId,
		Value: r.Value,
	})
	if err != nil {
		return w, err
	}
	switch {
	case c.check.IsStrict(w.Key.Type):
	case r.Value != nil:
		return w, checks.NotStrict(w.Key.Type, "a key can have several values, each with its own expiry")
	default:
		return w, checks.NotStrict(w.Key.Type, "two patches at the same time could lose fields")
	}
	clusterState := c.member.State()
	format, text, err := patchIn(r)
	if err != nil {
		return w, err
	}
	if err := checkPatch(format, text, clusterState); err != nil {
		return w, err
	}
	isPartial := format != replica.WholeValue
	w.Value = text
	w.Patch = &replica.Patch{
		Format:           format,
		KeepsContentType: isPartial && r.ContentType == nil,
		KeepsMeta:        isPartial && len(r.Metadata) == 0 && !r.ClearMetadata,
		KeepsExpiry:      r.KeepTtl || (r.Ttl == nil && r.ExpiryUnixMs == nil),
		ValueBytesMax:    clusterState.Settings.ValueBytesMax,
		MetadataBytesMax: clusterState.Settings.MetadataBytesMax,
	}
	if w.Patch.KeepsContentType {
		w.ContentType = "application/json" // for a key that the patch creates
	}
	return w, nil
}

// patchIn returns the one patch that r has.
func patchIn(r *ringdv1.PatchRequest) (replica.PatchFormat, []byte, error) {
	switch hasMerge := len(r.Patch) > 0; {
	case r.JsonPatch != nil && r.Value == nil && !hasMerge:
		return replica.JSONPatch, r.JsonPatch, nil
	case r.Value != nil && r.JsonPatch == nil && !hasMerge:
		return replica.WholeValue, r.Value, nil
	case r.Value != nil || r.JsonPatch != nil:
		return 0, nil, replica.Invalid("patch", "is given in several forms: set only one of patch, json_patch and value")
	case r.KeepTtl && (r.Ttl != nil || r.ExpiryUnixMs != nil):
		return 0, nil, replica.Invalid("keep_ttl",
			"restricts the given expiry to a new key, but a merge patch creates none: leave out one of the two")
	}
	return replica.MergePatch, r.Patch, nil
}

// checkPatch returns an error if the cluster can't apply a patch, whatever the key's value.
func checkPatch(format replica.PatchFormat, text []byte, clusterState *state.State) error {
	if limit := clusterState.Settings.ValueBytesMax; len(text) > limit {
		return replica.Invalid("patch", "has %d bytes, above the limit of %d (value_bytes_max)", len(text), limit)
	}
	if format == replica.MergePatch {
		if string(bytes.TrimSpace(text)) == "null" {
			return replica.Invalid("patch", "is null, which would replace the whole value: send an object, or use a put")
		}
		if err := mergepatch.Check(text); err != nil {
			return replica.Invalid("patch", "%v", err)
		}
	}
	if format == replica.JSONPatch {
		if _, err := jsonpatch.Parse(text); err != nil {
			return replica.Invalid("patch", "%v", err)
		}
	}
	return nil
}

// patchReveals names the part of r that needs the grant to read, or returns "". The errors of a
// patch tell what the value is like. A whole value reveals no more than a put.
func patchReveals(r *ringdv1.PatchRequest) string {
	if r.GetValue() == nil {
		return "a patch"
	}
	return putReveals(&ringdv1.PutRequest{Return: r.Return, IfMatch: r.IfMatch != nil})
}

// patchOnlyRemoves reports whether r only removes parts of a value.
func patchOnlyRemoves(r *ringdv1.PatchRequest) bool {
	format, text, err := patchIn(r)
	switch {
	case err != nil, format == replica.WholeValue, r.ContentType != nil, len(r.Metadata) > 0:
		return false
	case format == replica.JSONPatch:
		return jsonpatch.OnlyRemoves(text)
	}
	return mergepatch.OnlyRemoves(text) || mailbox.IsRemovalPatch(text)
}
