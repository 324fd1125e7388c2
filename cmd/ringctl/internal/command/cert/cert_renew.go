package cert

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/internal/access/certs"
)

func (c *certCommands) renew() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "renew",
		Short: "Issue all certificates of members and users again",
		Long: `renew replaces every certificate in members/ and clients/ of --dir by one with the same
names and a new key. The old certificates stay valid until they expire. To renew
only one, repeat the command that issued it.`,
		Example: `  ringctl cert renew`,
	}
	lifetime := daysFlag(cmd, certs.Lifetime)
	return c.asChangeCommand(cmd, func(s *certs.Store) (string, error) {
		return "Copy the new files over the old ones. Members use them without a restart.", s.Renew(*lifetime)
	})
}

func (c *certCommands) rotateCA() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rotate-ca",
		Short: "Begin to replace the CA",
		Long: `rotate-ca is the first of three steps that replace the CA without an outage. After
each step, copy the files to all members and clients.

  1. rotate-ca  makes a new CA, and adds it to every ca.crt in --dir
  2. renew      issues all certificates again, from the new CA
  3. retire-ca  removes the old CA from every ca.crt

The key of the old CA is kept as ca-SERIAL.key.`,
		Example: `  ringctl cert rotate-ca`,
	}
	lifetime := daysFlag(cmd, certs.CALifetime)
	return c.asChangeCommand(cmd, func(s *certs.Store) (string, error) {
		return "Copy ca.crt to all members and clients. Next: ringctl cert renew", s.Rotate(*lifetime)
	})
}

func (c *certCommands) retireCA() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "retire-ca",
		Short: "Stop trusting the CA that was replaced",
		Long: `retire-ca leaves only the newest CA in every ca.crt in --dir. It is refused while a
certificate there is from an older CA. See "ringctl cert rotate-ca --help".`,
		Example: `  ringctl cert retire-ca`,
	}
	return c.asChangeCommand(cmd, func(s *certs.Store) (string, error) {
		next := "Copy ca.crt to all members and clients. They then refuse certificates of the old CA."
		if len(s.Trusted) == 1 {
			next = "There is no old CA to retire. To replace the CA, begin with: ringctl cert rotate-ca"
		}
		return next, s.Retire()
	})
}

// asChangeCommand sets up cmd to apply the given change to the certificate directory, and then to
// list its certificates and advise on the next step.
func (c *certCommands) asChangeCommand(
	cmd *cobra.Command, change func(*certs.Store) (next string, err error),
) *cobra.Command {
	cmd.Args = cobra.NoArgs
	cmd.RunE = func(*cobra.Command, []string) error {
		store, err := c.open()
		if err != nil {
			return err
		}
		next, err := change(store)
		if err != nil {
			return err
		}
		issued, err := store.Issued()
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(issued, isOfMember) {
			next = membersMissed + next
		}
		return c.print(next, c.dir)
	}
	return cmd
}

// membersMissed warns that a change has not reached the members' certificates.
const membersMissed = `warning: there is no member's certificate in --dir, and those issued with --out are unchanged.
For a new CA or a later expiry, repeat "ringctl cert member", and distribute its files before you retire the old CA.
`

func isOfMember(issued certs.IssuedCert) bool { return certs.NamedBy(issued.Cert).IsMember() }
