package everything

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"

	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/service"
)

// letters checks that messages between entities take effect once and in order, and that an undelivered one stays in its outbox.
type letters struct{ *place }

func useLetters(p *place) usage { return letters{p} }

// undeliverable is the text that the entities of the program shop refuse.
const undeliverable = "undeliverable"

func (l letters) send(ctx context.Context, from, to string, texts ...string) error {
	mail := map[string]any{"To": to, "Texts": texts}
	_, err := service.NewMethod[map[string]any, int](l.name(), "send").Call(ctx, l.w.app, from, mail)
	return err
}

func (l letters) received(ctx context.Context, key string) ([]string, error) {
	return service.NewMethod[struct{}, []string](l.name(), "received").Call(ctx, l.w.app, key, struct{}{})
}

// await waits until an entity has received exactly the wanted texts.
func (l letters) await(ctx context.Context, key string, want ...string) error {
	return wait.Poll(ctx, askEvery, func() error {
		got, err := l.received(ctx, key)
		return errors.Join(err, same("the letters of "+key, got, want))
	})
}

func (l letters) store(ctx context.Context) error {
	if err := errors.Join(l.send(ctx, used, kept, "welcome"), l.send(ctx, kept, "nobody", undeliverable)); err != nil {
		return err
	}
	return l.await(ctx, kept, "welcome")
}

func (l letters) check(ctx context.Context) error {
	receiver := rand.Text()
	if err := errors.Join(l.send(ctx, used, receiver, "first", "second"), l.send(ctx, used, receiver, "third")); err != nil {
		return err
	}
	if err := errors.Join(l.await(ctx, receiver, "first", "second", "third"), l.await(ctx, kept, "welcome")); err != nil {
		return err
	}
	shown := l.w.release.ctl(l.w.Cluster).Run(ctx, "entity", "show", l.name(), kept, "-o", "json")
	return errors.Join(shown.Err, same("the outbox has the undelivered message", strings.Contains(shown.Stdout, undeliverable), true))
}

func (l letters) look(ctx context.Context) error {
	_, err := l.received(ctx, kept)
	return err
}

func (l letters) spoil(ctx context.Context) error {
	if err := l.send(ctx, used, kept, "mistake"); err != nil {
		return err
	}
	return l.await(ctx, kept, "welcome", "mistake")
}
