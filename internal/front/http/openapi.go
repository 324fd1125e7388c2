package http

import (
	"encoding/json"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// This file derives the OpenAPI description from the table of routes and from the types of the JSON
// documents. It uses version 3.0, and neither oneOf nor enum, because generators for many languages
// handle those badly.

// schema is a JSON object in the OpenAPI description.
type schema map[string]any

var (
	text    = schema{"type": "string"}
	boolean = schema{"type": "boolean"}
	integer = schema{"type": "integer", "format": "int64"}
)

func getDescription(x *requestState) error {
	x.send(http.StatusOK, anyJSON, x.api.description())
	return nil
}

// describe returns the OpenAPI description of all routes.
func describe() []byte {
	paths, types := map[string]schema{}, schemaRegistry{}
	add := func(r *route, path, id string) {
		if paths[path] == nil {
			paths[path] = schema{}
		}
		paths[path][strings.ToLower(r.method)] = types.operation(r, path, id)
	}
	for i := range routes {
		r := &routes[i]
		add(r, prefix+r.path, r.id)
		if r.typed {
			add(r, prefix+"types/{type}/"+r.path, r.id+"OfType")
		}
	}
	return appendJSON(nil, schema{
		"openapi": "3.0.3",
		"info": schema{
			"title": "ringd", "version": "1",
			"description": "A replicated key-value store. Bytes that are not text are in base64, in the field whose name ends in _b64.",
		},
		"servers":  []schema{{"url": "/"}},
		"security": []schema{{}, {"password": []string{}}},
		"paths":    paths,
		"components": schema{
			"schemas":         types,
			"securitySchemes": schema{"password": schema{"type": "http", "scheme": "basic"}},
		},
	})
}

// schemaRegistry collects the schemas of the JSON documents by name. The names come from the Go types, so
// renaming such a type changes the published description.
type schemaRegistry map[string]schema

func (s schemaRegistry) operation(r *route, path, id string) schema {
	params := []schema{}
	for segment := range strings.SplitSeq(path, "/") {
		if name := strings.Trim(segment, "{}"); name != segment {
			params = append(params, schema{"name": name, "in": "path", "required": true, "schema": text})
		}
	}
	for _, p := range r.params {
		in := "query"
		if p.isHeader {
			in = "header"
		}
		params = append(params, schema{
			"name":        p.name,
			"in":          in,
			"required":    p.required,
			"description": p.doc,
			"schema":      p.schema,
		})
	}
	failed := responseSpec{doc: "An error.", content: failure{}}
	if r.method == http.MethodHead {
		failed.content = nil
	}
	// List 4XX and 5XX explicitly: some generated clients don't decode an error body that is only
	// described under "default".
	responses := schema{"4XX": s.response(failed), "5XX": s.response(failed)}
	for _, a := range r.responses {
		responses[strconv.Itoa(a.status)] = s.response(a)
	}
	operation := schema{"operationId": id, "summary": r.summary, "parameters": params, "responses": responses}
	if r.body.content != nil {
		_, optional := r.body.content.(mediaType)
		operation["requestBody"] = schema{"required": !optional, "content": s.content(r.body.content)}
	}
	return operation
}

func (s schemaRegistry) response(a responseSpec) schema {
	response := schema{"description": a.doc}
	if a.content != nil {
		response["content"] = s.content(a.content)
	}
	if a.headers != nil {
		headers := schema{}
		for _, h := range a.headers {
			headers[h.name] = schema{"description": h.doc, "schema": text}
			if slices.ContainsFunc(headerPlaceholders, func(s headerPlaceholder) bool { return s.name == h.name }) {
				headers[headerOmitted.name] = schema{"description": headerOmitted.doc, "schema": text}
			}
		}
		response["headers"] = headers
	}
	return response
}

// patchContent has the media types of a patch. It is no map, because their order matters: generated
// clients use the first, and programs of earlier releases send merge patches with them.
type patchContent struct {
	MergePatch schema `json:"application/merge-patch+json"`
	JSONPatch  schema `json:"application/json-patch+json"`
}

func (s schemaRegistry) content(content any) any {
	media, form := anyJSON, schema{}
	switch m, isMedia := content.(mediaType); {
	case !isMedia:
		form = s.of(reflect.TypeOf(content))
	case m == plainText:
		media, form = m, text
	case m == mergePatch: // the route takes both kinds of patches
		object := schema{"type": "object", "additionalProperties": schema{"nullable": true}}
		return patchContent{
			MergePatch: schema{"schema": object},
			JSONPatch:  schema{"schema": schema{"type": "array", "items": object}},
		}
	case m != anyJSON:
		media, form = m, schema{"type": "string", "format": "binary"}
	}
	return schema{string(media): schema{"schema": form}}
}

// of returns the schema of a type. For a struct, it adds the schema to s and returns a reference.
func (s schemaRegistry) of(t reflect.Type) schema {
	form := schema{"type": jsonType(t)}
	switch {
	case t.Kind() == reflect.Pointer:
		return s.of(t.Elem())
	case t == reflect.TypeFor[json.RawMessage](), t.Kind() == reflect.Interface:
		return schema{} // any JSON
	case t == reflect.TypeFor[[]byte]():
		form["description"] = "In base64." // avoid "format: byte", which generated clients handle inconsistently
	case form["type"] == "integer":
		form["format"] = "int64"
	case t.Kind() == reflect.Slice:
		form["items"] = s.of(t.Elem())
	case t.Kind() == reflect.Map:
		form["additionalProperties"] = s.of(t.Elem())
	case t.Kind() == reflect.Struct:
		// Prefixed, since names like Object are reserved in many languages.
		name := "Ringd" + strings.ToUpper(t.Name()[:1]) + t.Name()[1:]
		s[name] = s.object(t)
		return schema{"$ref": "#/components/schemas/" + name}
	}
	return form
}

func (s schemaRegistry) object(t reflect.Type) schema {
	properties, required := schema{}, []string{}
	for _, f := range reflect.VisibleFields(t) { // includes promoted fields, as encoding/json does
		if !f.IsExported() || f.Anonymous {
			continue
		}
		name, _, optional := strings.Cut(f.Tag.Get("json"), ",omit")
		property := s.of(f.Type)
		if doc := f.Tag.Get("doc"); doc != "" && property["$ref"] == nil {
			if before, ok := property["description"].(string); ok {
				doc += " " + before
			}
			property["description"] = doc
		}
		properties[name] = property
		if !optional {
			required = append(required, name)
		}
	}
	object := schema{"type": "object", "properties": properties}
	if len(required) > 0 {
		object["required"] = required
	}
	return object
}
