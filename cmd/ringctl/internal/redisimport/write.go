package redisimport

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/format/resp"
)

// runCommands is Lua that runs the commands from ARGV[3] on. Each command is preceded by its argument count.
const runCommands = `local at = 3
while at < #ARGV do
  local last = at + ARGV[at]
  redis.call(unpack(ARGV, at + 1, last))
  at = last + 1
end
`

// storeScript is a Lua script that stores one key. It returns 1 if it did, and 0 if it kept an
// existing key. Unlike MULTI, a script can skip an existing key, and keeps the old value if the new
// one is too large. It is idempotent.
const storeScript = `local key, overwrite, milliseconds = KEYS[1], ARGV[1], ARGV[2]
if overwrite ~= "true" and redis.call("EXISTS", key) == 1 then return 0 end
redis.call("DEL", key)
` + runCommands + `if milliseconds ~= "" then redis.call("PEXPIRE", key, milliseconds) end
return 1`

// retriesMax is the number of retries if the Lua script that stores a key is aborted for exceeding
// a member's limit. On a busy member, this failure may be transient.
const retriesMax = 2

// remainingTTL returns the key's remaining TTL in milliseconds, or "" if it has no expiry.
func (k *keyCopy) remainingTTL() string {
	if k.expiry.IsZero() {
		return ""
	}
	return strconv.FormatInt(time.Until(k.expiry).Milliseconds(), 10)
}

// arguments encodes content as arguments for runCommands, inserting name as the key of each
// command.
func arguments(content [][]string, name string) (args []string) {
	for _, command := range content {
		words := strings.Fields(command[0])
		args = append(args, strconv.Itoa(len(words)+len(command)))
		args = append(args, words...)
		args = append(args, name)
		args = append(args, command[1:]...)
	}
	return args
}

func (k *keyCopy) transaction(overwrite bool) *ringdv1.RedisTransaction {
	args := k.command
	if args == nil {
		args = append([]string{"EVAL", storeScript, "1", k.name, strconv.FormatBool(overwrite), k.remainingTTL()},
			arguments(k.content, k.name)...)
	}
	command := &ringdv1.RedisCommand{}
	for _, arg := range args {
		command.Arguments = append(command.Arguments, []byte(arg))
	}
	return &ringdv1.RedisTransaction{Commands: []*ringdv1.RedisCommand{command}}
}

// store writes the given keys to the cluster in batches, retrying until each has a final outcome.
func (im *importer) store(ctx context.Context, db int, keys []*keyCopy) error {
	for len(stillPending(keys)) > 0 {
		err := im.Patience.Do(ctx, func(ctx context.Context) error {
			began := time.Now()
			err := im.write(ctx, db, firstBatch(stillPending(keys), im.sizer.width))
			im.sizer.observe(time.Since(began), err)
			return err
		})
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

// write makes one attempt to store keys. If it returns an error, some of them are still pending.
func (im *importer) write(ctx context.Context, db int, keys []*keyCopy) error {
	request := &ringdv1.RedisRequest{Database: uint32(db)}
	for _, k := range keys {
		request.Transactions = append(request.Transactions, k.transaction(im.Overwrite))
	}
	response, err := ringdv1.NewRedisClient(im.Cluster.Conn()).Execute(ctx, request)
	if err != nil {
		return err
	}
	if len(response.Results) != len(keys) {
		return fmt.Errorf("storing Redis keys: the member has answered for %d of %d keys",
			len(response.Results), len(keys))
	}
	for i, k := range keys {
		err = cmp.Or(err, k.settle(response.Results[i]))
	}
	return err
}

// settle sets the key's outcome from result, or leaves it pending for a retry. It returns only
// errors that are not specific to this key.
func (k *keyCopy) settle(result *ringdv1.RedisResponse_Result) error {
	switch detail := result.GetError(); codes.Code(detail.GetCode()) {
	case codes.OK:
	case codes.InvalidArgument:
		k.fail(detail.Message)
		return nil
	case codes.PermissionDenied, codes.Unauthenticated:
		return fmt.Errorf("%w: %s", client.ErrDenied, detail.Message)
	default:
		if detail.Lasting {
			return errors.New(detail.Message)
		}
		return fmt.Errorf("%w: %s", client.ErrUnavailable, detail.Message)
	}
	switch reply, _, err := resp.Parse(bytes.Join(result.GetReplies(), nil)); {
	case err != nil:
		return err
	case strings.HasPrefix(reply.Text, resp.ScriptStopped) && k.retries < retriesMax:
		k.retries++
	case reply.IsError():
		k.fail(strings.TrimPrefix(reply.Text, "ERR "))
	case reply.Integer == 0:
		k.outcome = kept
	default:
		k.outcome = stored
	}
	return nil
}
