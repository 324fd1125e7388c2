package rights_test

import (
	"testing"

	"github.com/ringd/ringd/internal/testing/membertest"
)

// securedMember is a membertest.Secured with the subtests of this package as its methods.
type securedMember struct{ membertest.Secured }

func startSecured(t *testing.T) securedMember {
	t.Helper()
	return securedMember{membertest.StartSecured(t)}
}
