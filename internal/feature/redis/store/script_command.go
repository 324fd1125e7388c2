package store

import (
	"errors"
	"strings"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/script"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

var scriptHelp = resp.Array(
	resp.Status("SCRIPT LOAD <script>: stores a script for all members."),
	resp.Status("SCRIPT EXISTS <sha1> [<sha1> ...]: tells which scripts are stored."),
	resp.Status("SCRIPT FLUSH [ASYNC|SYNC]: removes the scripts that only your user has stored."),
	resp.Status("SCRIPT KILL: does nothing, because a script ends at its time limit."),
)

// manageScripts executes SCRIPT.
func (p *activeCall) manageScripts(args []string) (resp.Reply, error) {
	switch name, rest := strings.ToLower(args[1]), args[2:]; {
	case name == "load" && len(rest) == 1:
		err := p.storeScript(rest[0], true)
		if refusal, ok := errors.AsType[command.Refusal](err); ok {
			return refusal.Reply(), nil
		}
		if err != nil {
			return p.step.Answer(err)
		}
		return resp.Bulk(script.Digest(rest[0])), nil
	case name == "exists" && len(rest) > 0:
		return p.haveScripts(rest)
	case name == "flush" && isFlushMode(rest):
		return resp.OK(), p.flushScripts()
	case name == "flush":
		return resp.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option"), nil
	case name == "kill" && len(rest) == 0:
		return resp.Error("NOTBUSY No scripts in execution right now."), nil
	case name == "help" && len(rest) == 0:
		return scriptHelp, nil
	case name == "load", name == "exists", name == "kill", name == "help":
		return command.WrongArity("script|" + name), nil
	}
	return command.UnknownSubcommand(args), nil
}

func (p *activeCall) haveScripts(digests []string) (resp.Reply, error) {
	found := make([]resp.Reply, len(digests))
	return resp.Array(found...), p.store.each(len(digests), func(i int) error {
		_, ok, err := p.findScript(strings.ToLower(digests[i]))
		found[i] = resp.Integer(0)
		if ok {
			found[i] = resp.Integer(1)
		}
		return err
	})
}

func (p *activeCall) flushScripts() error {
	defer p.store.scripts.forget()
	partitions := p.store.member.State().Ring.Partitions()
	return p.store.each(partitions, func(i int) error { return p.flushScriptsIn(ring.PartitionID(i)) })
}

func (p *activeCall) flushScriptsIn(partition ring.PartitionID) error {
	first := replica.Range{
		Type:     state.RedisType,
		Bucket:   scriptsBucket,
		Limit:    pageRecordsMax,
		BytesMax: pageBytesMax,
		Heads:    true,
	}
	read := func(ask replica.Range) (quorum.Parts, error) {
		return p.store.readPage(p.ctx, partition, ask, until(p.store.waitDeadline()))
	}
	for page, err := range ordered.RangePages(first, read) {
		if err != nil {
			return err
		}
		for _, record := range page.Parts {
			if err := p.flushScript(scriptKey(record.Name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// flushScript deletes a script if the caller may flush it.
func (p *activeCall) flushScript(k replica.Key) error {
	deadline := p.store.waitDeadline()
	found, err := p.store.read(k, deadline)
	if err != nil || found.context.Empty() || !mayFlush(p.caller, ownerIn(found)) {
		return err
	}
	_, err = p.store.member.Write(p.ctx, replica.Write{
		Key:     k,
		Delete:  true,
		IfMatch: true,
		Context: found.context,
		Request: newRequestID(),
		Options: until(deadline),
	})
	if isConflict(err) { // the script was flushed, or stored again since the flush began
		return nil
	}
	return err
}

// mayFlush reports whether SCRIPT FLUSH removes a script with the given owner: see storedScript.
func mayFlush(c Caller, owner string) bool {
	if c.User() == "" { // accounts are off
		return true
	}
	return owner == c.User() || owner == "" && c.IsAdministrator()
}
