package everything

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/grpc"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/wait"
)

// redisKeys uses Redis' commands, with transactions over several partitions. Its bucket is a database.
type redisKeys struct{ *place }

func useRedis(p *place) usage { return redisKeys{p} }

// execute carries out commands as one transaction, and returns the lines of their replies.
func (r redisKeys) execute(ctx context.Context, commands ...string) ([]string, error) {
	database, err := strconv.ParseUint(r.name(), 10, 32)
	if err != nil {
		return nil, err
	}
	return executeRedis(ctx, r.w.app.Conn(), uint32(database), commands)
}

func executeRedis(ctx context.Context, conn grpc.ClientConnInterface, database uint32, commands []string) ([]string, error) {
	transaction := new(ringdv1.RedisTransaction)
	for _, line := range commands {
		transaction.Commands = append(transaction.Commands, &ringdv1.RedisCommand{Arguments: bytes.Fields([]byte(line))})
	}
	request := &ringdv1.RedisRequest{Database: database, Transactions: []*ringdv1.RedisTransaction{transaction}}
	answer, err := ringdv1.NewRedisClient(conn).Execute(ctx, request)
	if err != nil {
		return nil, err
	}
	if failure := answer.Results[0].Error; failure != nil {
		return nil, errors.New(failure.Message)
	}
	return strings.Fields(string(bytes.Join(answer.Results[0].Replies, nil))), nil
}

// insist repeats commands that may be applied twice, as the Go client does for the other features.
func (r redisKeys) insist(ctx context.Context, commands ...string) (lines []string, _ error) {
	failure := wait.Poll(ctx, askEvery, func() (err error) {
		lines, err = r.execute(ctx, commands...)
		return err
	})
	return lines, failure
}

func (r redisKeys) store(ctx context.Context) error {
	_, stored := r.insist(ctx, "set kept v ex 3600", "hset {cart}items apple 2", "sadd {cart}tags new", "set deleted v")
	_, deleted := r.insist(ctx, "del deleted")
	return errors.Join(stored, deleted)
}

func (r redisKeys) check(ctx context.Context) error {
	lines, err := r.insist(ctx, "get kept", "expire kept 1 nx", "hget {cart}items apple", "scard {cart}tags", "exists deleted",
		"set used v", "rename used renamed")
	return errors.Join(err, same("the replies", lines, "[$1 v :0 $1 2 :1 :0 +OK +OK]"))
}

func (r redisKeys) look(ctx context.Context) error {
	_, err := r.execute(ctx, "get kept")
	return err
}

func (r redisKeys) spoil(ctx context.Context) error {
	_, err := r.insist(ctx, "del kept", "hset {cart}items apple 3")
	return err
}

// largeRedisKeys has a list and a tag that need pages.
type largeRedisKeys struct{ redisKeys }

func useLargeRedisKeys(p *place) usage { return largeRedisKeys{redisKeys{p}} }

const largeRedisElements = 300

func largeRedisElement(i int) string { return fmt.Sprintf("%01000d", i) }

func (r largeRedisKeys) store(ctx context.Context) error {
	push, set := "rpush backlog", "mset"
	for i := range largeRedisElements {
		push, set = push+" "+largeRedisElement(i), fmt.Sprint(set, " {jobs}", i, " ", largeRedisElement(i))
	}
	_, err := r.insist(ctx, "del backlog", push, set)
	return err
}

func (r largeRedisKeys) check(ctx context.Context) error {
	get, want := "mget", []string{fmt.Sprint("*", largeRedisElements)}
	for i := range largeRedisElements {
		get, want = fmt.Sprint(get, " {jobs}", i), append(want, "$1000", largeRedisElement(i))
	}
	lines, err := r.insist(ctx, "lrange backlog 0 -1", get)
	return errors.Join(err, same("all elements are there", slices.Equal(lines, slices.Concat(want, want)), true))
}

func (r largeRedisKeys) spoil(ctx context.Context) error {
	_, err := r.insist(ctx, "ltrim backlog 1 -1", "del {jobs}7", "set {jobs}8 other")
	return err
}
