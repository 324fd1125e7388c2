package alarm

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/monitor/reading"
)

// serviceRules defines the alarms about the entities of services.
var serviceRules = []*Rule{
	{
		Name:       reading.TimersLate.String(),
		Severity:   Warning,
		check:      entitiesWith(reading.TimersLate),
		Meaning:    "A service (your Go code inside the members) has timers that are due, but don't fire. The timers are not lost, and fire once the cause is gone.",
		When:       "a member can't fire timers that are over 10 seconds late",
		RaiseAfter: 30 * time.Second,
		ClearAfter: 10 * time.Second,
		Action:     "Read the cause in the events `timer_stuck` of `ringctl events`.",
		Steps: []Step{
			{
				"If members are down, bring them back. If the alarm `handler_stuck` or `entity_failing` is raised too, follow its entry first.",
				"ringd_service_problems",
			},
			{
				"If the event `timer_stuck` mentions `CallsMax`, slow timer handlers have reached the limit on how many may run at once. Check any servers that the handlers wait for. Make the handlers time out sooner, or raise the service's `Options.CallsMax`.",
				"ringd_service_calls_under_way",
			},
			{
				"If too many timers are due at once, wait until they have fired. To prevent such a backlog, spread the timers over a longer time, or add members.",
				"ringd_service_timers_total",
			},
		},
		More:    "services.md#faulty-handlers",
		Inspect: "events --kind timer_stuck",
	},
	{
		Name:       reading.MessagesLate.String(),
		Severity:   Warning,
		check:      entitiesWith(reading.MessagesLate),
		Meaning:    "Messages between the entities of your services are not being delivered. Each message stays stored in its sender's outbox, and arrives once the cause is gone.",
		When:       "a member has undelivered messages that are over 30 seconds old",
		RaiseAfter: 20 * time.Second,
		ClearAfter: 10 * time.Second,
		Action:     "Read the cause in the events `message_undelivered` of `ringctl events`.",
		Steps: []Step{
			{
				"Run `ringctl entity show SERVICE KEY` for the sender that the alarm names. It lists the waiting messages with their errors. Fix the receiving entity, or bring back the members that run it.",
				"ringd_service_oldest_message_seconds",
			},
			{
				"If the member can't load the sender's stored state, it can't deliver the messages either. The event `timer_stuck` then has the error.",
				"ringd_service_oldest_message_seconds",
			},
			{
				"If the messages show no errors, a receiver gets more of them than it can handle. Make its handler faster, or spread the messages over several entities.",
				"ringd_service_deliveries_pending",
			},
		},
		More:    "messages.md#a-message-that-is-not-delivered",
		Inspect: "events --kind message_undelivered",
	},
	{
		Name:       reading.HandlerStuck.String(),
		Severity:   Warning,
		check:      entitiesWith(reading.HandlerStuck),
		Meaning:    "A handler in one of your services keeps running although its `context.Context` is done. Until the handler returns, the entity that it runs for answers no call and fires no timer.",
		When:       "a service's handler still runs 10 seconds after its `context.Context` is done",
		ClearAfter: 10 * time.Second,
		Action:     "Find out what the handler waits for. If that can't be ended, restart the member.",
		Steps: []Step{
			{
				"`ringctl events --kind handler_stuck` names the service, the key and the method. Look in that method for an endless loop, a wait for a lock, or a request that does not use the handler's context.",
				"ringd_service_problems",
			},
			{
				"If the handler never returns, restart the member, because Go can't stop a goroutine from outside. The handler's changes to the entity are not stored.",
				"ringd_service_calls_under_way",
			},
		},
		More:    "services.md#faulty-handlers",
		Inspect: "events --kind handler_stuck",
	},
	{
		Name:       reading.EntityFailing.String(),
		Severity:   Warning,
		check:      entitiesWith(reading.EntityFailing),
		Meaning:    "An entity keeps failing. An entity is the state that a service (your Go code inside the members) keeps for one key. The failure may be a panic, or a problem with the entity's stored state, timers or outgoing messages. An error that your code returns to a caller does not count.",
		When:       "the same entity has failed three times. The count starts over if the entity has no failure for a minute plus its service's `Options.Timeout`",
		Until:      "each such entity's last failure is older than a minute plus its service's `Options.Timeout`",
		ClearAfter: 10 * time.Second,
		Action:     "Read the entity's errors in `ringctl events`, and fix the program or the server that it calls.",
		Steps: []Step{
			{
				"Run `ringctl events --kind entity_failing` to see the service, the key and the cause. If a handler has panicked, the event `service_panicked` has the stack trace.",
				"ringd_service_panics_total",
			},
			{
				"If the entity's state can't be loaded, call one of its methods from a client, and read the error. If the stored state no longer matches your Go type, the error names the field.",
				"ringd_service_problems",
			},
			{
				"If a timer's handler fails, the event `timer_failed` has the error. The timer fires again until the handler succeeds.",
				"ringd_service_timers_total",
			},
			{
				"If a member crashed while a timer's handler was running, the event `timer_interrupted` names the timer. The handler may have caused the crash, so read the end of that member's log. Deploy a fix, or run `ringctl entity remove-timer SERVICE KEY NAME`.",
				"ringd_service_problems",
			},
			{
				"If the entity can't deliver a message, the event `message_undelivered` names the receiving entity and the error. Fix the receiver, or discard the message at its sender with `ringctl entity remove-message SERVICE KEY ID`.",
				"ringd_service_messages_total",
			},
		},
		More:    "services.md#faulty-handlers",
		Inspect: "events --kind entity_failing",
	},
}

// entitiesWith returns the check for one kind of problem.
func entitiesWith(kind reading.ProblemKind) func(ruleInput) []finding {
	return func(f ruleInput) []finding {
		var services, keys []string
		for _, s := range f.Services {
			if s.Kind != kind || s.Count == 0 {
				continue
			}
			var causes []string
			for _, p := range s.Oldest {
				if !slices.Contains(causes, p.Cause) {
					causes = append(causes, p.Cause)
				}
				if p.Key != "" {
					keys = append(keys, s.Service+" key "+quoteKey(p.Key))
				}
			}
			services = append(services, fmt.Sprintf("%d in service %s (%s)", s.Count, s.Service, joinNames(causes)))
		}
		if len(services) == 0 {
			return nil
		}
		return []finding{{member: f.Name(), detail: joinNames(services), keys: joinNames(keys)}}
	}
}

// quoteKey returns the beginning of a key as a Go string. It also escapes backquotes, which mark
// commands in an alarm.
func quoteKey(key string) string {
	const bytesMax = 100
	quoted := fmt.Sprintf("%q", key[:min(len(key), bytesMax)])
	if len(key) > bytesMax {
		quoted += "..."
	}
	return strings.ReplaceAll(quoted, "`", `\x60`)
}
