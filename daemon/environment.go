package daemon

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/pflag"
)

// variablePrefix is the prefix of the environment variables that configure ringd.
const variablePrefix = "RINGD_"

// kubernetesVariable matches the variables that Kubernetes sets in every pod for a service whose
// name begins with ringd.
var kubernetesVariable = regexp.MustCompile(`_SERVICE_(HOST|PORT(_.+)?)$|_PORT(_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)?$`)

// quotedValue matches a value in quotes. A shell and systemd remove them, but the environment files
// of Docker and Kubernetes don't.
var quotedValue = regexp.MustCompile(`^\s*(".*"|'.*')\s*$`)

// quotedError does not show the variable's value, which may be a secret.
func quotedError(variable string) error {
	advice := "remove them"
	if variable == variableOf("data-dir") {
		advice += ", and if an earlier start has made a directory whose name begins with a quote, move its data"
	}
	return fmt.Errorf("environment: the value of %s is in quotes: %s", variable, advice)
}

// readEnvironment returns the settings in environ, a list of NAME=VALUE pairs, and the names of
// unknown RINGD_ variables. An unknown name that is one typo away from a setting is an error,
// because the member might otherwise start without, say, its zone or its gossip key.
func readEnvironment(flags *pflag.FlagSet, environ []string) (s flagValues, unknown []string, err error) {
	s = make(flagValues)
	for _, variable := range environ {
		variable, value, _ := strings.Cut(variable, "=")
		name, ok := strings.CutPrefix(variable, variablePrefix)
		if !ok || kubernetesVariable.MatchString(variable) {
			continue
		}
		name = strings.ReplaceAll(strings.ToLower(name), "_", "-")
		if f := flags.Lookup(name); f != nil {
			// Strip the CR that remains if the variables come from a file with CRLF line endings.
			value = strings.TrimSuffix(value, "\r")
			if quotedValue.MatchString(value) {
				return nil, nil, quotedError(variable)
			}
			s[name] = valuesOf(f, value)
		} else if f := similarFlag(flags, name); f != nil {
			return nil, nil, fmt.Errorf("environment: there is no setting %s: did you mean %s?",
				variable, variableOf(f.Name))
		} else {
			unknown = append(unknown, variable)
		}
	}
	return s, unknown, nil
}

// variableOf returns the environment variable for the flag with the given name.
func variableOf(name string) string {
	return variablePrefix + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
}

// lookupIn returns a function that is like os.Getenv, for the variables in environ.
func lookupIn(environ []string) func(name string) string {
	return func(name string) string {
		for _, variable := range environ {
			if value, ok := strings.CutPrefix(variable, name+"="); ok {
				return strings.TrimSuffix(value, "\r")
			}
		}
		return ""
	}
}
