package event

// Events about services, which a program provides when it embeds a member.
var (
	ServicePanicked = failure("service_panicked", "a handler of a service has panicked").perMinute(10)
	ServiceUnusable = failure("service_unusable", "a service can't use its bucket type").perMinute(1)
	TimerFailed     = warning("timer_failed",
		"the handler of a timer has failed: the timer fires again in ten seconds").perMinute(10)
	TimerStuck = warning("timer_stuck",
		"an entity can't be woken up: its timers don't fire until the cause is gone").perMinute(10)
	TimerInterrupted = warning("timer_interrupted",
		"a timer has begun and not ended: it is delayed, because it may have crashed its member").perMinute(10)
	HandlerStuck = warning("handler_stuck",
		"a handler has not returned although its context has ended: its entity is blocked").perMinute(10)
	EntityFailing    = warning("entity_failing", "an entity keeps failing").perMinute(10)
	TimerIndexFailed = warning("timer_index_failed",
		"the index of a service's timers can't be read or checked: timers may be late").perMinute(1)
	MessageUndelivered = warning("message_undelivered",
		"an entity's message was refused, or can't be delivered: it stays in the outbox, and is tried again").perMinute(10)
	TimersRepaired = info("timers_repaired", "timers that the index lacked were entered into it").perMinute(10)
)

// Events about topics.
var (
	TopicsFull = warning("topics_full",
		"the members subscribe to more topics than fit into this member's --memory: some subscribers miss what is published here").perMinute(1)
	MessagesUnpublished = warning("messages_unpublished",
		"the messages of a service's handler could not be published").perMinute(1)
)
