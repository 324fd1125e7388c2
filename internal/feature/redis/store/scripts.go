package store

import (
	"crypto/sha1"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/script"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

const (
	// scriptsBucket holds the source of each script under its digest.
	scriptsBucket = "scripts"
	// evalTTL is the TTL of a script that was stored by EVAL rather than SCRIPT LOAD. Some programs
	// generate a new script for each call.
	evalTTL = 24 * time.Hour
	// trustedFor is how long a member caches a stored script, and so how long it may miss a SCRIPT
	// FLUSH.
	trustedFor = time.Second
	// trustedBytesMax limits the size of a member's cache of script sources.
	trustedBytesMax = 4 << 20
	// ownerMeta is the metadata key under which a stored script names its owner.
	ownerMeta = "user"
	// storeAttemptsMax limits the attempts to store a script. Two may lose against other clients, which
	// store it and make it shared, and one may meet a hung owner.
	storeAttemptsMax = 4
)

func scriptKey(digest string) replica.Key {
	return replica.Key{Type: state.RedisType, Bucket: scriptsBucket, Key: digest}
}

// A storedScript is a script that the cluster stores. Every user may run it.
type storedScript struct {
	source string
	// owner is the only user who has stored the script, and may therefore flush it. It is empty if several
	// users have stored the script, or a client without a user, or a release before 0.9.
	owner string
}

// scriptIn returns the script that found holds, if it has the given digest.
func scriptIn(found storedValue, digest string) (s storedScript, ok bool) {
	s.source = string(found.value)
	s.owner = ownerIn(found)
	// Verify the digest. Otherwise a user with write access to the scripts bucket could make other
	// users run arbitrary code.
	return s, !found.context.Empty() && script.Digest(s.source) == digest
}

func ownerIn(found storedValue) string {
	for _, m := range found.meta {
		if m.Key == ownerMeta {
			return m.Value
		}
	}
	return ""
}

// isKeptFor reports whether the script is safe from the flushes of all other users, except administrators.
func (s storedScript) isKeptFor(c Caller) bool { return s.owner == "" || s.owner == c.User() }

// A scriptCache holds the scripts that were recently read from or written to the cluster. It is
// safe for concurrent use.
type scriptCache struct {
	mu struct {
		sync.Mutex
		scripts map[string]storedScript // by digest
		bytes   int
		until   time.Time
	}
}

func (s *scriptCache) find(digest string) (found storedScript, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found, ok = s.mu.scripts[digest]
	return found, ok && clock.Now().Before(s.mu.until)
}

func (s *scriptCache) remember(digest string, stored storedScript) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := clock.Now(); !now.Before(s.mu.until) || s.mu.bytes > trustedBytesMax {
		s.mu.scripts = make(map[string]storedScript)
		s.mu.bytes = 0
		s.mu.until = now.Add(trustedFor)
	}
	if _, ok := s.mu.scripts[digest]; !ok {
		s.mu.bytes += len(digest) + len(stored.source)
	}
	s.mu.scripts[strings.Clone(digest)] = storedScript{source: strings.Clone(stored.source), owner: stored.owner}
}

func (s *scriptCache) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.scripts, s.mu.until = nil, time.Time{}
}

// findScript returns the source of a stored script.
func (p *activeCall) findScript(digest string) (source string, ok bool, _ error) {
	if cached, ok := p.store.scripts.find(digest); ok || len(digest) != 2*sha1.Size {
		return cached.source, ok, nil
	}
	found, err := p.store.read(scriptKey(digest), p.deadline)
	stored, ok := scriptIn(found, digest)
	if !ok {
		return "", false, err
	}
	p.store.scripts.remember(digest, stored)
	return stored.source, true, nil
}

// storeScript stores a script for the whole cluster, so that no other user can flush it. Unless isForEver
// is set, a new script expires after evalTTL.
func (p *activeCall) storeScript(source string, isForEver bool) error {
	if most := p.store.member.State().Settings.ValueBytesMax; len(source) > most {
		return replica.Errorf(replica.KindInvalid,
			"can't store the script: it is longer than %d bytes (value_bytes_max)", most)
	}
	digest, bypassesOwners := script.Digest(source), false
	for attempt := 1; ; attempt++ {
		found, err := p.store.read(scriptKey(digest), p.deadline)
		if err != nil {
			return err
		}
		stored, isStored := scriptIn(found, digest)
		if isStored && stored.isKeptFor(p.caller) && (!isForEver || found.expiry == 0) {
			p.store.scripts.remember(digest, stored)
			return nil
		}
		if err := p.store.engine.Check(source); err != nil {
			return err
		}
		next := storedScript{source: source, owner: p.caller.User()}
		if isStored && stored.owner != next.owner {
			next.owner = ""
		}
		w := scriptWrite(digest, next, found)
		w.Once = bypassesOwners
		if wasForEver := isStored && found.expiry == 0; !isForEver && !wasForEver {
			w.Expiry = p.store.member.TimeOfDay().Latest.Add(evalTTL).UnixMilli()
		}
		err = p.store.tryWrite(p.ctx, p.store.member.Write, w, p.deadline)
		switch {
		case err == nil:
			p.store.scripts.remember(digest, next)
			return nil
		case attempt == storeAttemptsMax, isPermanent(err) && !isConflict(err):
			return err
		case !isConflict(err):
			bypassesOwners = true
		}
	}
}

// scriptWrite returns the write that stores s, on the condition that its key is still as it was found.
func scriptWrite(digest string, s storedScript, found storedValue) replica.Write {
	w := replica.Write{Key: scriptKey(digest), Value: []byte(s.source), ContentType: "text/x-lua", Context: found.context}
	w.IfAbsent = found.context.Empty()
	w.IfMatch = !w.IfAbsent
	if s.owner != "" {
		w.Meta = []causal.Meta{{Key: ownerMeta, Value: s.owner}}
	}
	return w
}

// isConflict reports whether a conditional write has failed because another write came first.
func isConflict(err error) bool {
	kind := replica.KindOf(err)
	return kind == replica.KindPrecondition || kind == replica.KindAborted
}

// digestIn returns the digest of the script in an EVAL or EVALSHA command, and reports whether args
// contains the script's source.
func digestIn(row *command.Spec, args []string) (digest string, hasSource bool) {
	if strings.HasPrefix(row.Name, "evalsha") {
		return strings.ToLower(args[1]), false
	}
	return script.Digest(args[1]), true
}

// withSource rewrites an EVALSHA command as the equivalent EVAL with the given source, so that the
// owner that executes it need not look the script up.
func withSource(row *command.Spec, args []string, source string) []string {
	return slices.Concat([]string{strings.Replace(row.Name, "sha", "", 1), source}, args[2:])
}

// fillInKnownScripts is a non-blocking variant of fillInScripts that uses only cached scripts. It
// reports false if the caller must fall back on fillInScripts.
func (p *activeCall) fillInKnownScripts() bool {
	p.step.Commands = slices.Clone(p.call.Commands)
	for i, args := range p.call.Commands {
		switch row, _ := command.Find(args); {
		case row == nil:
		case row.Name == "script":
			return false
		case row.Is(command.Scripted):
			digest, hasSource := digestIn(row, args)
			cached, ok := p.store.scripts.find(digest)
			if !ok || hasSource && !cached.isKeptFor(p.caller) {
				return false
			}
			p.step.Commands[i] = withSource(row, args, cached.source)
		}
	}
	return p.step.Size() <= batchBytesMax
}

// fillInScripts prepares the call's scripting commands. It executes SCRIPT commands, stores the
// source of each EVAL, and rewrites each EVALSHA as EVAL.
func (p *activeCall) fillInScripts() (err error) {
	if !p.call.plan.hasScripts {
		return nil
	}
	p.step.Commands = slices.Clone(p.call.Commands)
	p.known = make(map[int]resp.Reply)
	for i, args := range p.call.Commands {
		switch row, _ := command.Find(args); {
		case row == nil:
		case row.Name == "script":
			p.step.Commands[i] = []string{"ping"}
			p.known[i], err = p.manageScripts(args)
		case row.Is(command.Scripted):
			p.step.Commands[i], err = p.fillInScript(row, args)
		}
		if err != nil {
			return err
		}
	}
	p.call.plan.bytes = p.step.Size()
	return nil
}

func (p *activeCall) fillInScript(row *command.Spec, args []string) ([]string, error) {
	digest, hasSource := digestIn(row, args)
	if hasSource {
		if cached, ok := p.store.scripts.find(digest); !ok || !cached.isKeptFor(p.caller) {
			_ = p.storeScript(args[1], false) // EVAL works even if this fails, and reports compile errors itself
		}
		return args, nil
	}
	source, ok, err := p.findScript(digest)
	if !ok {
		return args, err // unknown digest: keep the EVALSHA, which will fail with NOSCRIPT
	}
	return withSource(row, args, source), nil
}
