package password

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/cluster/account"
)

const right = "the right password"

// fixture is a Checker with a cheap hash that takes a millisecond of fake time.
type fixture struct {
	*Checker
	t               *testing.T
	valid           account.Passwords
	hashes, running atomic.Int32
}

func withFixture(t *testing.T, test func(f *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{Checker: NewChecker(), t: t}
		f.hasher.derive = func(password string, a account.Argon2) []byte {
			defer f.running.Add(-1)
			if f.hashes.Add(1); f.running.Add(1) > 1 {
				t.Error("two hashes are computed at the same time")
			}
			time.Sleep(time.Millisecond)
			sum := sha256.Sum256([]byte(string(a.Salt) + password))
			return sum[:]
		}
		f.valid.Present, _ = f.Hash(f.t.Context(), right, "")
		f.expectHashes(1)
		test(f)
	})
}

func (f *fixture) check(from, password string) error {
	_, err := f.Check(f.t.Context(), Login{From: netip.MustParseAddrPort(from), User: "u", Password: password}, f.valid)
	return err
}

func (f *fixture) expect(from, password string, want error) {
	f.t.Helper()
	if err := f.check(from, password); !errors.Is(err, want) {
		f.t.Errorf("%q from %s: got %v, want %v", password, from, err, want)
	}
}

// expectHashes checks how many hashes were computed since its last call.
func (f *fixture) expectHashes(want int32) {
	f.t.Helper()
	if got := f.hashes.Swap(0); got != want {
		f.t.Errorf("%d hashes were computed, want %d", got, want)
	}
}

func atOnce(n int, do func(i int)) {
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() { do(i) })
	}
	all.Wait()
}

func TestOneCheckServesMany(t *testing.T) {
	withFixture(t, func(f *fixture) {
		atOnce(1000, func(i int) { f.expect(fmt.Sprintf("192.0.2.%d:%d", i%50, i), right, nil) })
		f.expectHashes(1)
		time.Sleep(resultFor)
		f.expect("192.0.2.1:1", right, nil)
		f.expectHashes(0)
		f.expect("192.0.2.1:2000", right, nil)
		f.expectHashes(1)
	})
}

func TestRememberedResultsFollowTheHashes(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.expect("192.0.2.1:1", right, nil)
		f.expect("192.0.2.1:2", "the next password", ErrWrong)
		f.valid.Present, _ = f.Hash(f.t.Context(), "the next password", f.valid.Present)
		f.expect("192.0.2.1:1", right, ErrWrong)
		f.expect("192.0.2.1:2", "the next password", nil)
	})
}

func TestEveryFailureCostsTheSame(t *testing.T) {
	withFixture(t, func(f *fixture) {
		for _, f.valid = range []account.Passwords{{}, f.valid, {Present: f.valid.Present, Old: f.valid.Present}} {
			f.expect("192.0.2.1:1", "", ErrWrong)
			f.expectHashes(2)
		}
	})
}

func TestFailuresAreLimitedPerAddress(t *testing.T) {
	withFixture(t, func(f *fixture) {
		const loggedIn, sameNetwork, elsewhere = "[2001:db8::1]:1", "[2001:db8::2]:2", "[2001:db8:1::1]:1"
		f.expect(loggedIn, right, nil)
		atOnce(100, func(i int) { _ = f.check(fmt.Sprintf("[2001:db8::%x]:3", i), fmt.Sprint(i)) })
		f.expectHashes(1 + 2*failuresMax)
		f.expect(sameNetwork, right, errTooManyFailures)
		f.expect(elsewhere, right, nil)
		f.expect(loggedIn, right, nil)
		f.expect(loggedIn, "a guess", errTooManyFailures)
		f.expect(loggedIn, right, errTooManyFailures)
		time.Sleep(failureEvery)
		f.expect(sameNetwork, right, nil)
	})
}

func TestAnOutdatedPasswordLocksNobodyOut(t *testing.T) {
	withFixture(t, func(f *fixture) {
		atOnce(100, func(int) { f.expect("192.0.2.1:1", "outdated", ErrWrong) })
		f.expectHashes(2)
		f.expect("192.0.2.1:2", right, nil)
	})
}

func TestWaitingIsBounded(t *testing.T) {
	withFixture(t, func(f *fixture) {
		atOnce(250, func(i int) { _ = f.check(fmt.Sprintf("192.0.2.%d:1", i), fmt.Sprint(i)) })
		f.expectHashes(2 * waitingMax)
	})
}

func TestAttemptsOfOneChangeGetOneHash(t *testing.T) {
	withFixture(t, func(f *fixture) {
		first, _ := f.Hash(f.t.Context(), "the next password", f.valid.Present)
		second, _ := f.Hash(f.t.Context(), "the next password", f.valid.Present)
		if first != second || first == f.valid.Present {
			f.t.Errorf("%s is replaced by %s and by %s", f.valid.Present, first, second)
		}
	})
}

func TestArgon2id(t *testing.T) {
	c := NewChecker()
	// Made by the reference implementation: printf password | argon2 ringd-salt -id -t 2 -k 256 -e
	const reference = "$argon2id$v=19$m=256,t=2,p=1$cmluZ2Qtc2FsdA$m8a5ey8hr6shyXN34gm/P06h7nL78pm01S8f3++4nRs"
	if !c.hasher.matches("password", reference) || c.hasher.matches("Password", reference) {
		t.Error("the reference implementation's hash is judged wrongly")
	}
	first, _ := c.Hash(t.Context(), right, "")
	second, _ := c.Hash(t.Context(), right, "")
	if first == second || !strings.HasPrefix(string(first), "$argon2id$v=19$m=19456,t=2,p=1$") {
		t.Errorf("two hashes of one password are %s and %s", first, second)
	}
}
