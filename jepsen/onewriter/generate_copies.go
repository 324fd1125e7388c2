package onewriter

import (
	"encoding/base64"
	"fmt"
	"slices"

	"github.com/ringd/ringd/jepsen/onewriter/model"
)

// importedElement is what an import adds to sets and HyperLogLogs.
const importedElement = "e0"

// importedLines has the lines that an import brings for each key of a data type, and what they
// mean. A line that sets a counter is an Assign.
var importedLines = map[bucketKind]map[string]model.Change{
	counter:  {`"counter":1000`: {Verb: model.Assign, Operand: "1000"}},
	set:      {`"element":"e0"`: {Verb: model.Add, Operand: importedElement}},
	gset:     {`"element":"e0"`: {Verb: model.Add, Operand: importedElement}},
	register: {`"register":"imported"`: {Verb: model.Assign, Operand: "imported"}},
	flag:     {`"flag":true`: {Verb: model.Enable, Operand: "true"}},
	dataMap: {
		`"fields":["c"],"counter":1000`: {Path: "c/", Verb: model.Assign, Operand: "1000"},
		`"fields":["s"],"element":"e0"`: {Path: "s/", Verb: model.Add, Operand: importedElement},
	},
}

// generateImport generates an import. All imports into one kind of bucket type use the same file.
func generateImport(q *request) func(*key) model.Effect {
	kind, keys := q.typ.kind, q.keys[:keysImported]
	// In these kinds, a line fails without --overwrite if its key has another value.
	conflicts := slices.Contains([]string{"strict", "last-write-wins", "counter", "register", "flag", "map"}, string(kind))
	now := model.Span{Began: q.now(), Ended: q.now()}
	q.generateOverwriteFlag(conflicts && slices.ContainsFunc(keys, func(k *key) bool { return k.mayShow(now, true) }))
	q.tellLifetime()

	lines := importedLines[kind]
	if kind == hll {
		lines = map[string]model.Change{
			fmt.Sprintf(`"hll_b64":%q`,
				base64.StdEncoding.EncodeToString(q.sketch)): {Verb: model.Observe, Operand: importedElement},
		}
	}
	var texts []string
	var changes []model.Change
	for text, c := range lines {
		texts, changes = append(texts, text), append(changes, c)
	}
	slices.Sort(texts)
	effect := model.Update(changes, q.lifetime())
	if !kind.isData() {
		texts = []string{fmt.Sprintf(`"value":%q`, valueOf(0))}
		effect = q.put(valueOf(0), model.Context{})
		if q.overwrite {
			effect = model.Overwrite(valueOf(0), q.lifetime())
		}
	}
	if q.lifetime() != model.Never && (!q.overwrite || kind == hll) { // an import only merges into a HyperLogLog
		effect = model.Import(effect, kind == plain)
	}
	for _, k := range keys {
		for _, text := range texts {
			q.file += fmt.Sprintf("{\"key\":%q,%s}\n", k.name, text)
		}
	}
	return func(k *key) model.Effect {
		if k.index >= keysImported {
			return model.Effect{}
		}
		return effect
	}
}

func (q *request) generateOverwriteFlag(needed bool) {
	q.overwrite = needed || chance(q.rng, 40)
	if q.overwrite {
		q.text = " --overwrite"
	}
}

func generateRestore(q *request) func(*key) model.Effect {
	if !q.saved {
		return nil
	}
	q.generateOverwriteFlag(chance(q.rng, 30))
	return func(*key) model.Effect { return model.Restore(q.overwrite, q.typ.kind.isData()) }
}
