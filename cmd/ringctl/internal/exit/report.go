package exit

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
)

// Document is an error as "-o json" prints it; "ringctl help exit-codes" shows an example.
type Document struct {
	Error struct {
		Code             string `json:"code"`
		ExitCode         Code   `json:"exit_code"`
		Message          string `json:"message"`
		Field            string `json:"field,omitempty"`
		Needed           int    `json:"needed,omitempty"`
		Got              int    `json:"got,omitempty"`
		MaybeApplied     bool   `json:"maybe_applied,omitempty"`
		ServiceCode      string `json:"service_code,omitempty"`
		FailedConditions []int  `json:"failed_conditions,omitempty"`
	} `json:"error"`
}

// Document returns e as "-o json" prints it.
func (e *Error) Document() Document {
	var d Document
	d.Error.Code, d.Error.ExitCode, d.Error.Message = e.Code.String(), e.Code, e.Error()
	d.Error.Field, d.Error.Needed, d.Error.Got, d.Error.MaybeApplied = e.Field, e.Needed, e.Got, e.MaybeApplied
	d.Error.ServiceCode, d.Error.FailedConditions = e.ServiceCode, e.FailedConditions
	return d
}

// Report writes e to w, in a line or as a JSON object.
func Report(w io.Writer, e *Error, asJSON bool) {
	if !asJSON {
		fmt.Fprintf(w, "ringctl: %s\n", strings.TrimSpace(e.Error()))
		return
	}
	out := json.NewEncoder(w)
	out.SetEscapeHTML(false)
	_ = out.Encode(e.Document()) // the stream is gone: nobody is left to tell
}
