package monitor

import (
	"math"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/monitor/tracing"
)

func TestWrongFlagsAreNamed(t *testing.T) {
	for flag, configs := range map[string][]interface{ Validate() error }{
		"": {
			DefaultConfig(),
			Config{Patience: 2, Webhook: "https://chat.example/hooks/secret"},
			tracing.DefaultConfig(),
			tracing.Config{Endpoint: "https://collector.example:4317", Share: 1},
		},
		"--alarm-patience":        {Config{}, Config{Patience: math.NaN()}, Config{Patience: 101}},
		"--alarm-collection-size": {Config{Patience: 1, CollectionBytes: 10}},
		"--alarm-webhook": {
			Config{Patience: 1, Webhook: "chat.example/secret"},
			Config{Patience: 1, Webhook: "http:///secret"},
			Config{Patience: 1, Webhook: "http://chat.example:99999/secret"},
			Config{Patience: 1, Webhook: "http://a b/secret"},
		},
		"--trace-endpoint": {
			tracing.Config{Endpoint: "collector:4317"},
			tracing.Config{Endpoint: "http://collector"},
			tracing.Config{Endpoint: "http://collector:99999"},
			tracing.Config{Endpoint: "http://collector:4318/v1/traces"},
		},
		"--trace-share":  {tracing.Config{Share: 5}, tracing.Config{Share: math.NaN()}},
		"--slow-request": {tracing.Config{SlowAfter: -1}},
	} {
		for _, c := range configs {
			err := c.Validate()
			if (err == nil) != (flag == "") || err != nil && (!strings.HasPrefix(err.Error(), flag) || strings.Contains(err.Error(), "secret")) {
				t.Errorf("%+v: got %v, want an error about %q", c, err, flag)
			}
		}
	}
}
