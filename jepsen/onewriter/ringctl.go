package onewriter

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/jepsen/onewriter/model"
)

// ringctlsMax is how many processes of ringctl run at a time.
const ringctlsMax = 12

// exitErrors has the meanings of ringctl's exit codes. The others leave the outcome unknown.
var exitErrors = map[int]error{2: errInvalid, 3: errNotFound, 5: errRefused, 6: errUnmet}

// ringctl runs ringctl, and returns its standard output.
func (r *clusterRun) ringctl(ctx context.Context, at *member, args ...string) ([]byte, error) {
	r.ringctls <- struct{}{}
	defer func() { <-r.ringctls }()
	out, err := r.cluster.CtlAt(at.Addr()).Command(ctx, args...).Output()
	exit, exited := errors.AsType[*exec.ExitError](err)
	if !exited {
		return out, err
	}
	err = fmt.Errorf("%w: %s", exit, bytes.TrimSpace(exit.Stderr))
	if meaning := exitErrors[exit.ExitCode()]; meaning != nil {
		err = fmt.Errorf("%w: %w", meaning, err)
	}
	return out, err
}

// ctl runs a command about the request's bucket type, with its quorum and its delivery.
func (q *request) ctl(ctx context.Context, args ...string) ([]byte, error) {
	args = append(args, "--bucket-type", q.typ.name)
	if q.timeout != 0 {
		args = append(args, "--timeout", q.timeoutText())
	}
	if q.quorum != "" {
		args = append(args, "--r", q.quorum)
	}
	if q.delivery != atLeastOnce {
		args = append(args, "--delivery", string(q.delivery))
	}
	return q.ringctl(ctx, q.at, args...)
}

// ctlWrite runs a command with the request's context and condition.
func (q *request) ctlWrite(ctx context.Context, args ...string) error {
	if q.context != nil {
		args = append(args, "--context", base64.StdEncoding.EncodeToString(q.context))
	}
	if !q.impliesMatch {
		args = append(args,
			map[condition][]string{
				ifAbsent: {"--if-absent"},
				ifMatch:  {"--if-match"},
				ifExists: {"--if-exists"},
			}[q.condition]...)
	}
	if q.keepsTTL {
		args = append(args, "--keep-ttl")
	}
	if q.overwrite {
		args = append(args, "--overwrite")
	}
	_, err := q.ctl(ctx, args...)
	return err
}

// withTTL returns a command with the request's TTL.
func (q *request) withTTL(args ...string) []string {
	if q.ttl != 0 {
		// The command can't say "never".
		args = append(args, "--ttl", min(q.ttl, longTTL).String())
	}
	return args
}

func ringctlPut(ctx context.Context, q *request) error {
	args := q.withTTL("put", q.name, q.key.name, q.value)
	if !q.overwrite && q.context == nil && !q.typ.kind.isStrict() {
		args = append(args, "--overwrite=false")
	}
	return q.ctlWrite(ctx, args...)
}

func ringctlDelete(ctx context.Context, q *request) error {
	return q.ctlWrite(ctx, "delete", q.name, q.key.name)
}

func ringctlExpire(ctx context.Context, q *request) error {
	if q.ttl == model.Never {
		return q.ctlWrite(ctx, "persist", q.name, q.key.name)
	}
	return q.ctlWrite(ctx, "expire", q.name, q.key.name, q.ttl.String())
}

// family returns the command that has the subcommands for a data type.
func (q *request) family() string {
	if q.typ.kind == gset {
		return string(set)
	}
	return string(q.typ.kind)
}

func ringctlUpdate(ctx context.Context, q *request) error {
	c, object := q.changes[0], []string{q.name, q.key.name}
	switch {
	case c.Verb == model.Clear && c.Path == "":
		return q.ctlWrite(ctx, q.family(), "clear", q.name, q.key.name)
	case q.typ.kind == flag:
		return q.ctlWrite(ctx, "flag",
			map[string]string{"true": "enable", "false": "disable"}[c.Operand], q.name, q.key.name)
	case q.typ.kind != dataMap:
		return q.ctlWrite(ctx, q.family(), string(c.Verb), q.name, q.key.name, c.Operand)
	}
	for _, c := range q.changes {
		path := strings.TrimSuffix(c.Path, "/")
		if c.Verb == model.Clear {
			c.Operand = string(fieldKinds[path])
		}
		object = append(object, fmt.Sprintf("%s:%s=%s", path, c.Verb, c.Operand))
	}
	return q.ctlWrite(ctx, append([]string{"map", "update"}, object...)...)
}

func ringctlIncrement(ctx context.Context, q *request) error {
	out, err := q.ctl(ctx, "counter", "increment", q.name, q.key.name, q.changes[0].Operand, "--print")
	q.answer = string(bytes.TrimSpace(out))
	return err
}

func ringctlBucket(verb string, flags ...string) sender {
	return func(ctx context.Context, q *request) error {
		return q.ctlWrite(ctx, append([]string{"bucket", verb, q.name, "--yes"}, flags...)...)
	}
}

func ringctlDeleteType(ctx context.Context, q *request) error {
	_, err := q.ringctl(ctx, q.at, "bucket-type", "delete", q.typ.name, "--yes")
	return err
}

// scratch returns a path that no other request uses.
func (q *request) scratch(suffix string) string {
	return filepath.Join(q.cluster.Data(), fmt.Sprint(q.next(), suffix))
}

func ringctlImport(ctx context.Context, q *request) error {
	file := filepath.Join(q.cluster.Data(), q.typ.name+"-"+q.name+".jsonl")
	if err := os.WriteFile(file, []byte(q.file), 0o644); err != nil {
		return fmt.Errorf("%w: %w", errRefused, err)
	}
	return q.ctlWrite(ctx, "import", file, "-q", "--bucket", q.name, "--state", q.scratch(".state"))
}

func ringctlRestore(ctx context.Context, q *request) error {
	return q.ctlWrite(ctx, "restore", q.backups, "-q", "--bucket", q.name, "--state", q.scratch(".state"))
}

// ctlItems runs a command that prints JSON, and passes on each object.
func (q *request) ctlItems(ctx context.Context, take func(jsonItem) error, args ...string) error {
	out, err := q.ctl(ctx, args...)
	if err != nil && !errors.Is(err, errNotFound) {
		return err
	}
	all, err := items(out)
	for _, it := range all {
		err = errors.Join(err, take(it))
	}
	return err
}

func ringctlGet(ctx context.Context, q *request) error {
	return q.ctlItems(ctx, func(it jsonItem) error {
		q.context = it.Context
		q.showItem(q.key.name, it)
		return nil
	}, "get", q.name, q.key.name, "-o", "json")
}

// printedMap is a map as ringctl prints it.
type printedMap struct {
	client.MapValue
	Registers map[string]string
	Maps      map[string]printedMap
}

func (p printedMap) value() *client.MapValue {
	v := p.MapValue
	v.Registers = map[string][]byte{}
	v.Maps = map[string]*client.MapValue{}
	for field, text := range p.Registers {
		v.Registers[field] = []byte(text)
	}
	for field, inner := range p.Maps {
		v.Maps[field] = inner.value()
	}
	return &v
}

func ringctlFetch(ctx context.Context, q *request) error {
	args := []string{q.family(), "value", q.name, q.key.name}
	if q.family() == string(set) {
		args[1] = "members"
	} else if q.typ.kind == dataMap {
		args = append(args, "-o", "json")
	}
	out, err := q.ctl(ctx, args...)
	if err != nil {
		return err
	}
	switch text := string(bytes.TrimSpace(out)); q.typ.kind {
	case counter, hll:
		n, err := strconv.Atoi(text)
		q.showCount(q.key.name, "", n)
		return err
	case register, flag:
		q.show(q.key.name, "", text)
	case dataMap:
		var printed printedMap
		err = json.Unmarshal(out, &printed)
		q.showMap("", printed.value())
	default:
		for element := range strings.FieldsSeq(text) {
			q.show(q.key.name, element, "")
		}
	}
	return err
}

func ringctlKeys(ctx context.Context, q *request) error {
	return q.ctlItems(ctx, func(it jsonItem) error { return q.showName(it.Key) }, "keys", q.name, "-o", "json")
}

func ringctlBuckets(ctx context.Context, q *request) error {
	out, err := q.ctl(ctx, "buckets")
	for name := range strings.FieldsSeq(string(out)) {
		q.showBucket(name)
	}
	return err
}

func ringctlRange(ctx context.Context, q *request) error {
	flags := []string{"--sorted", fmt.Sprint("--reverse=", q.reverse), fmt.Sprint("--values=", !q.typ.kind.isData())}
	return q.ctlItems(ctx, func(it jsonItem) error {
		return q.showRanged(it.Key, func() { q.showItem(it.Key, it) })
	}, slices.Concat([]string{"keys", q.name, "-o", "json"}, flags, bound("--prefix", q.prefix), bound("--after", q.after))...)
}

func ringctlCount(ctx context.Context, q *request) error {
	return q.ctlItems(ctx, func(it jsonItem) error {
		q.count = it.Keys
		return nil
	}, append([]string{"count", q.name, "-o", "json"}, bound("--prefix", q.prefix)...)...)
}

// bound returns a flag with its value, or nothing if the value is empty.
func bound(flag, value string) []string {
	if value == "" {
		return nil
	}
	return []string{flag, value}
}

func ringctlExport(ctx context.Context, q *request) error {
	return q.ctlItems(ctx, func(it jsonItem) error {
		q.showItem(it.Key, it)
		return nil
	}, "export", "-q", "--bucket", q.name)
}

func ringctlFeed(ctx context.Context, q *request) error {
	return q.ctlItems(ctx, func(it jsonItem) error {
		if it.Key == "" {
			return nil
		}
		return q.showEvent(ctx, it.asEvent(), func() { q.showItem(it.Key, it) })
	}, "changes", q.name, "-o", "json")
}
