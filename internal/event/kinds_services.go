package event

// Events about the services of programs that embed a member.
var (
	ServicePanicked = failure("service_panicked", "a handler of a service has panicked").perMinute(10)
	ServiceUnusable = failure("service_unusable", "a service can't use its bucket type").perMinute(1)
	TimerFailed     = warning("timer_failed", "the handler of a timer has failed: the timer fires again in ten seconds").perMinute(10)
)
