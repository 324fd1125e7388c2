package daemon

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/spf13/pflag"

	"github.com/ringd/ringd"
)

// configured is what ringd makes of a file, of variables, and of flags.
func configured(t *testing.T, file string, environ []string, args ...string) (ringd.Config, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "ringd.yaml")
	if err := os.WriteFile(path, []byte(file), 0o644); err != nil {
		t.Fatal(err)
	}
	config := ringd.DefaultConfig()
	flags := pflag.NewFlagSet("ringd", pflag.ContinueOnError)
	defineFlags(flags, &config)
	if err := flags.Parse(append([]string{"--config", path, "--data-dir", "d"}, args...)); err != nil {
		t.Fatal(err)
	}
	_, err := loadConfig(flags, &config, environ)
	return config, err
}

func TestSecondConfigFileIsRefused(t *testing.T) {
	t.Parallel()
	err := Command("ringd").ParseFlags([]string{"--config", "base.yaml", "--config", "local.yaml"})
	if err == nil || !strings.Contains(err.Error(), "--config is given twice") {
		t.Errorf("the error is %v", err)
	}
	if c, err := configured(t, "zone: a", []string{"RINGD_CONFIG=other.yaml"}); err != nil || c.Zone != "a" {
		t.Errorf("the flag does not override the variable: zone %q, %v", c.Zone, err)
	}
}

func TestConfigFileIsTakenAsWritten(t *testing.T) {
	t.Parallel()
	for _, written := range []string{
		"010", "08", "1.10", "1e3", "0x10", "1_000", "+7", "no", "True", "2026-12-21", "22:30", ".5", "NaN", "Zürich", "ｒ１",
	} {
		c, err := configured(t, "zone: "+written+" # a comment\r\nname: '"+written+"'\r\n", nil)
		if err != nil || c.Zone != written || c.Name != written {
			t.Errorf("%s: zone %q, name %q, %v", written, c.Zone, c.Name, err)
		}
	}
	for list, want := range map[string][]string{
		"[a:7600, 10.0:7600]": {"a:7600", "10.0:7600"}, "\n- 010:07600\n- 1.10:7600": {"010:07600", "1.10:7600"}, "a:7600": {"a:7600"}, "a:7600, b:7600": {"a:7600", "b:7600"},
		"": nil, "[]": {},
	} {
		if c, err := configured(t, "join: "+list, nil); err != nil || !slices.Equal(c.Join, want) {
			t.Errorf("join: %s is %q, %v", list, c.Join, err)
		}
	}
	c, err := configured(t, "weight: 010\nbootstrap: True\nlisten: null\nzone: ~\ndrain-timeout: 90s\ngossip: &a 127.0.0.1:1\nhttp: *a\n", nil)
	if err != nil || c.Weight != 10 || !c.Bootstrap || c.Listen != ringd.DefaultConfig().Listen || c.Zone != "" || c.DrainWithin.Seconds() != 90 || c.HTTP != "127.0.0.1:1" {
		t.Errorf("%+v, %v", c, err)
	}
}

func TestConfigFileAsWindowsSavesIt(t *testing.T) {
	t.Parallel()
	const text = "name: a\r\nzone: 010\r\n"
	utf16le := "\xff\xfe"
	for _, unit := range utf16.Encode([]rune(text)) {
		utf16le += string([]byte{byte(unit), byte(unit >> 8)})
	}
	for name, file := range map[string]string{"a byte-order mark": "\ufeff" + text, "UTF-16": utf16le} {
		if c, err := configured(t, file, nil); err != nil || c.Name != "a" || c.Zone != "010" {
			t.Errorf("with %s: name %q, zone %q, %v", name, c.Name, c.Zone, err)
		}
	}
}

func TestConfigFileRefused(t *testing.T) {
	t.Parallel()
	for file, says := range map[string]string{
		"drain-timeout: 600":          `drain-timeout is "600": use a number with a unit, such as 10m`,
		"log-format: xml":             `log-format is "xml": use text or json`,
		"weight: 1e3":                 `weight is "1e3": use a whole number`,
		"partitions: 256.0":           `partitions is "256.0": use a whole number`,
		"hash-seed: x":                `hash-seed is "x": use the number that`,
		"bootstrap: yes":              `bootstrap is "yes": use true or false`,
		"zone: a\nzone: b":            `already defined at line 1`,
		"zone: [a, b]":                "zone has 2 values: use one",
		"zone:\n  rack: a":            "line 2: zone has settings below it",
		"join: [a: 7600]":             "line 1: join has settings below it",
		"data_dir: d":                 `there is no setting "data_dir": did you mean data-dir?`,
		"rack: a":                     `there is no setting "rack"; ringd --help names them`,
		"zone: Z\xfcrich":             "save it as UTF-8",
		"zone: a\n---\nzone: b\n":     "several documents",
		"name: a\nzone:\u00a0b":       "no-break spaces",
		"```yaml\nname: a\n```":       "cannot start any token",
		"join:\n\t- a:7600":           "line 2: found character",
		"z\x00o\x00n\x00e\x00:\x00":   "control characters",
		"PK\x03\x04":                  "control characters",
		`{"zone": "a", "weight": ""}`: `weight is "": use a whole number`,
	} {
		if c, err := configured(t, file, nil); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q gives zone %q and %v; want an error that says %q", file, c.Zone, err, says)
		}
	}
}

func TestEnvironment(t *testing.T) {
	t.Parallel()
	file := "zone: of the file\nweight: 3\nname: of the file\n"
	environ := []string{
		"RINGD_ZONE=010\r", "RINGD_NAME=of the environment", "RINGD_JOIN=a:7600, b:7600", "RINGD_VERSION=1", "OTHER=1",
		// In every pod beside services named ringd and ringd-http.
		"RINGD_SERVICE_HOST=10.96.0.12", "RINGD_SERVICE_PORT=7600", "RINGD_SERVICE_PORT_GRPC=7600", "RINGD_PORT=tcp://10.96.0.12:7600",
		"RINGD_PORT_7600_TCP=tcp://10.96.0.12:7600", "RINGD_PORT_7600_TCP_PROTO=tcp", "RINGD_PORT_7600_TCP_PORT=7600",
		"RINGD_PORT_7600_TCP_ADDR=10.96.0.12", "RINGD_HTTP_PORT=tcp://10.96.0.13:7602", "RINGD_HTTP_SERVICE_HOST=10.96.0.13",
	}
	c, err := configured(t, file, environ, "--name", "of the flag")
	if err != nil || c.Zone != "010" || c.Name != "of the flag" || c.Weight != 3 || !reflect.DeepEqual(c.Join, []string{"a:7600", "b:7600"}) {
		t.Errorf("%+v, %v", c, err)
	}
	for variable, says := range map[string]string{
		"RINGD_GOSIP_KEY=x":   "no setting RINGD_GOSIP_KEY: did you mean RINGD_GOSSIP_KEY?",
		`RINGD_ZONE='a'`:      "the value of RINGD_ZONE is in quotes: remove them",
		`RINGD_DATA_DIR="/v"`: "the value of RINGD_DATA_DIR is in quotes: remove them, and if an earlier start",
		`RINGD_TLS_DIR="/v`:   "--tls-dir begins with a quote",
		"RINGD_ZNOE=x":        "did you mean RINGD_ZONE?",
		"RINGD_WEIGHT=heavy":  `weight is "heavy": use a whole number`,
	} {
		if _, err := configured(t, file, []string{variable}); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v, want %q", variable, err, says)
		}
	}
}

func TestEveryListTakesCommas(t *testing.T) {
	t.Parallel()
	all, _ := loaded(nil)
	all.VisitAll(func(f *pflag.Flag) {
		if _, isList := f.Value.(pflag.SliceValue); !isList {
			return
		}
		for written, want := range map[string][]string{"a,b": {"a", "b"}, "a, b": {"a", "b"}, "": {}} {
			flags, _ := loaded([]string{variableOf(f.Name) + "=" + written}) // one setting alone may not be valid
			if got, err := flags.GetStringSlice(f.Name); !slices.Equal(got, want) {
				t.Errorf("%s=%s gives %q, %v", variableOf(f.Name), written, got, err)
			}
		}
	})
	c, err := configured(t, "http-hosts: a, b\nredis-lossy-channels: ['x[,;]', y]", nil)
	if err != nil || !slices.Equal(c.HTTPHosts, []string{"a", "b"}) || !slices.Equal(c.RedisLossyChannels, []string{"x[,;]", "y"}) {
		t.Errorf("%q, %q, %v", c.HTTPHosts, c.RedisLossyChannels, err)
	}
}

func TestStrangeVariables(t *testing.T) {
	t.Parallel()
	flags := pflag.NewFlagSet("ringd", pflag.ContinueOnError)
	config := ringd.DefaultConfig()
	defineFlags(flags, &config)
	_, unknown, err := readEnvironment(flags, []string{"RINGD_HOME=/opt/ringd", "RINGD_PORT=tcp://10.96.0.12:7600", "HOME=/root"})
	if err != nil || !reflect.DeepEqual(unknown, []string{"RINGD_HOME"}) {
		t.Errorf("%q, %v", unknown, err)
	}
}
