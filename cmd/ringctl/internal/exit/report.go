package exit

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
)

// ErrorJSON is an error as "-o json" prints it; "ringctl help exit-codes" shows an example.
type ErrorJSON struct {
	Error struct {
		Code             string `json:"code"`
		ExitCode         Code   `json:"exit_code"`
		Message          string `json:"message"`
		Field            string `json:"field,omitempty"`
		Needed           int    `json:"needed,omitempty"`
		Got              int    `json:"got,omitempty"`
		MaybeApplied     bool   `json:"maybe_applied,omitempty"`
		Lasting          bool   `json:"lasting,omitempty"`
		ServiceCode      string `json:"service_code,omitempty"`
		FailedConditions []int  `json:"failed_conditions,omitempty"`
	} `json:"error"`
}

// Document returns e as "-o json" prints it.
func (e *Error) Document() ErrorJSON {
	var d ErrorJSON
	d.Error.Code = e.Code.String()
	d.Error.ExitCode = e.Code
	d.Error.Message = e.Error()
	d.Error.Field = e.Field
	d.Error.Needed = e.Needed
	d.Error.Got = e.Got
	d.Error.MaybeApplied = e.MaybeApplied
	d.Error.Lasting = e.Lasting
	d.Error.ServiceCode = e.ServiceCode
	d.Error.FailedConditions = e.FailedConditions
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
	_ = out.Encode(e.Document()) // there is nowhere left to report the error
}
