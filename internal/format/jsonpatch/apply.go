package jsonpatch

import (
	"errors"
	"fmt"
	"strings"
)

// ErrNoDocument is the error of [Patch.Create] for a patch that needs an existing document.
var ErrNoDocument = errors.New("does not exist")

// OperationError says that a test has failed, or that an operation does not fit the document.
type OperationError struct {
	Position int // from 0
	message  string
}

func (e *OperationError) Error() string { return e.message }

// An operation passes over the document once, and once more for each step of its paths. A patch may
// make passesMax passes over a document of largeBytes or more, and scan as many bytes in a smaller
// one. That bounds how long it delays other keys.
const (
	passesMax  = 64
	largeBytes = 1 << 20
)

// Apply returns the patched document. No operation may leave it larger than bytesMax. The error is
// an [*OperationError], or its text completes a sentence that begins with "the document".
func (p Patch) Apply(document []byte, bytesMax int) ([]byte, error) {
	if len(p.operations) == 0 {
		return document, nil // even if it is not JSON, so that a client can change only the expiry of any value
	}
	whole := string(document)
	text := strings.TrimLeft(strings.TrimPrefix(whole, "\ufeff"), space)
	begin := len(whole) - len(text)
	text = strings.TrimRight(text, space)
	end := begin + len(text)
	if err := checkJSON(document[begin:end]); err != nil {
		return nil, err
	}
	text, err := p.run(text, bytesMax)
	if err != nil {
		return nil, err
	}
	return []byte(whole[:begin] + text + whole[end:]), nil
}

// Create is like [Patch.Apply] for a document that does not exist. The first operation has to
// supply one.
func (p Patch) Create(bytesMax int) ([]byte, error) {
	if len(p.operations) == 0 || !p.operations[0].suppliesDocument() {
		return nil, ErrNoDocument
	}
	return p.Apply([]byte(p.operations[0].value), bytesMax)
}

func (op *operation) suppliesDocument() bool {
	return op.path.isRoot() && (op.name == "add" || op.name == "default")
}

func (p Patch) run(document string, bytesMax int) (_ string, err error) {
	workLeft := passesMax * int64(max(len(document), largeBytes))
	for i := range p.operations {
		op := &p.operations[i]
		workLeft -= int64(len(document)) * int64(1+len(op.path.steps)+len(op.from.steps))
		if workLeft < 0 {
			return "", fmt.Errorf("is too large for more than %d of these operations in one patch", i)
		}
		document, err = kinds[op.name].apply(op, document)
		if err != nil {
			return "", &OperationError{i, fmt.Sprintf("%s at %.100q failed: %v", op.name, op.path.text, err)}
		}
		if len(document) > bytesMax {
			return "", fmt.Errorf("would have %d bytes, above the limit of %d (value_bytes_max)", len(document), bytesMax)
		}
	}
	return document, nil
}
