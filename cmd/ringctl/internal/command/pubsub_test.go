package command

import (
	"bufio"
	"io"
	"strings"
	"testing"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/devcluster"
)

func TestPublishAndSubscribe(t *testing.T) {
	t.Parallel()
	e := startEmbedded(t, devcluster.Alike(1))
	subscribe := func(flags string) <-chan string {
		s, printed := e.sub(t), make(chan string, 1)
		notes, w := io.Pipe()
		s.errOut = w
		go func() {
			_, out, _ := s.run(words("subscribe a.* --count 2 " + flags)...)
			printed <- out
		}()
		defer notes.Close()
		if note, _ := bufio.NewReader(notes).ReadString('\n'); note != "note: subscribed to a.*\n" {
			t.Fatalf("the first note is %q", note)
		}
		return printed
	}
	plain, asJSON := subscribe(""), subscribe("--queue q -o json")
	e.prints("published to 0 subscribers\n", "publish b unheard")
	e.prints("published to 2 subscribers\n", "publish a.1", "\x1b[2J\n")
	e.in = strings.NewReader("\xff")
	e.ok(words("publish a.2 -")...)
	for got, want := range map[string]string{
		<-plain:  "a.1\t\"\\x1b[2J\\n\"\na.2\t\"\\xff\"\n",
		<-asJSON: `{"data":"\u001b[2J\n","topic":"a.1"}` + "\n" + `{"data_b64":"/w==","topic":"a.2"}` + "\n",
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	e.fails(exit.Usage, "the only wildcard", words("subscribe a?")...)
	e.fails(exit.Usage, "--queue is empty", words("subscribe a --queue=")...)

	e.ok(words("role create r")...)
	const grant = "grant --action read --to-role r --topic "
	for flag, want := range map[string]string{"a": `topic "a"`, "a.*": `topics "a.*"`, "*": `topics "*"`} {
		e.prints("granted read on "+want+" to role r\n", grant+flag)
	}
	e.fails(exit.Usage, "only at its end", words(grant+"*.a")...)
	e.fails(exit.Usage, "give one range", words(grant+"a --everything")...)
}
