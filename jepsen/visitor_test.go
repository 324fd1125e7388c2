package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/wait"
)

// A visitor is a long-lived client of a fleet. It is the test program itself, started on the fleet's outside host
// with visitorVariable set. It answers each line of its input with one line: it fetches a URL, or reads a key.
const visitorVariable = "RINGD_TEST_VISITOR"

// visit is the main function of a visitor.
func visit() {
	var v visitor
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		ask := v.read
		if strings.HasPrefix(lines.Text(), "http://") {
			ask = fetch
		}
		text, err := ask(lines.Text())
		if err != nil {
			text = err.Error()
		}
		fmt.Println(strings.ReplaceAll(text, "\n", " "))
	}
}

type visitor struct {
	client *client.Client // dialed once, at the first read
}

func (v *visitor) read(key string) (_ string, err error) {
	if v.client == nil {
		if v.client, err = client.Dial(context.Background(), fleetAddr); err != nil {
			return "", err
		}
	}
	o, err := v.client.Bucket("b").Get(context.Background(), key)
	if err != nil {
		return "", err
	}
	return "value " + string(o.Siblings[0].Value), nil
}

func fetch(url string) (string, error) {
	direct := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: callWithin}
	response, err := direct.Get(url)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return fmt.Sprintf("%d %s", response.StatusCode, body), err
}

// startVisitor starts a visitor. The result repeats a question until the visitor's answer begins with want.
func (f *fleet) startVisitor() func(question, want string) {
	program, err := os.Executable()
	f.check(err)
	line := append(f.outside.EnterWith(f.names), program)
	cmd := exec.CommandContext(f.t.Context(), line[0], line[1:]...)
	cmd.Env, cmd.Stderr = append(os.Environ(), visitorVariable+"=1"), os.Stderr
	in, err := cmd.StdinPipe()
	f.check(err)
	out, err := cmd.StdoutPipe()
	f.check(err)
	f.check(cmd.Start())
	f.t.Cleanup(func() { _ = cmd.Wait() }) // The end of the test kills it.
	answers := bufio.NewReader(out)
	return func(question, want string) {
		f.t.Helper()
		wait.For(f.t, question+" to give "+want, func(context.Context) error {
			fmt.Fprintln(in, question)
			answer, err := answers.ReadString('\n')
			f.check(err)
			if !strings.HasPrefix(answer, want) {
				return errors.New(answer)
			}
			return nil
		})
	}
}
