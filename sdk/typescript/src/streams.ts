// Feeds, subscriptions and listings: streams that continue at another member when one fails.
import type { IncomingMessage } from 'node:http';
import type { Call, Request } from './call.js';
import { type BytesField, bytesOf, type Key, keyOf, percentEncode } from './encoding.js';
import type { Change } from './entries.js';
import { errorOfProblem, type Problem, type RingdError, Unavailable } from './errors.js';
import type { Scope } from './scope.js';

// Members send a keep-alive every 15 seconds in a feed, and every 5 in a subscription or a listing.
const FEED_SILENCE_MAX_MS = 20_000;
const TOPIC_SILENCE_MAX_MS = 10_000;
const LISTING_SILENCE_MAX_MS = 10_000;
/** A stream that has lasted so long gets a new timeout for reconnecting. */
const STABLE_AFTER_MS = 1000;

/** A feed begins at a position, from now, or else with every key. */
export interface FeedOptions {
  position?: string;
  fromNow?: boolean;
  /** With false, the feed ends once it has caught up. */
  follow?: boolean;
  collection?: Key;
  /** Gets positions to save, each after the loop has handled all changes before it. */
  onPosition?: (position: string) => unknown;
  /** Makes the loop throw the signal's reason. */
  signal?: AbortSignal;
}

export interface SubscribeOptions extends Pick<FeedOptions, 'signal'> {
  /** Subscribers of one queue share the messages. */
  queue?: string;
}

/** In a gap, messages may be missing. An ongoing one lasts until the next. */
export type TopicEvent =
  { kind: 'subscribed' } | { kind: 'message'; topic: Key; data: Buffer } | { kind: 'gap'; reason: string; ongoing: boolean };

type ServerEvent = Record<'event' | 'id' | 'data', string>;

export async function* followFeed<V>(scope: Scope<V>, options: FeedOptions): AsyncGenerator<Change<V>, void> {
  const { fromNow, follow = true, collection, onPosition, signal } = options;
  const path = `${scope.path}/changes`;
  let { position } = options;
  const open = (): Request =>
    position
      ? { method: 'POST', path, signal, query: { follow, collection }, body: Buffer.from(position) }
      : { method: 'GET', path, signal, query: { follow, collection, from: fromNow ? 'now' : 'start' } };
  for await (const { event, id, data } of reconnecting(scope.call(), open, FEED_SILENCE_MAX_MS)) {
    if (event === 'change') {
      yield scope.change(JSON.parse(data));
    } else if (event === 'position') {
      position = id;
      await onPosition?.(id);
      if (JSON.parse(data).caught_up && !follow) return;
    }
  }
}

export async function* followTopic(call: Call, pattern: Key, options: SubscribeOptions): AsyncGenerator<TopicEvent, void> {
  const { queue, signal } = options;
  const request: Request = { method: 'GET', path: `/v1/topics/${percentEncode(pattern)}`, query: { queue }, signal };
  for await (const { event, id, data } of reconnecting(call, () => request, TOPIC_SILENCE_MAX_MS)) {
    if (event === 'message') {
      const message: BytesField<'topic' | 'data'> = JSON.parse(data);
      yield { kind: 'message', topic: keyOf(message.topic, message.topic_b64), data: bytesOf(message.data, message.data_b64) };
    } else if (event === 'gap') {
      yield { kind: 'gap', ...JSON.parse(data) };
    } else if (event === 'subscribed' && !request.headers) {
      request.headers = { 'Last-Event-ID': id }; // later connections then begin with a gap
      yield { kind: 'subscribed' };
    }
  }
}

/** Yields names only once a cursor follows them. Otherwise they would come again after a broken connection. */
export async function* listBuckets(call: Call, type: string): AsyncGenerator<Key, void> {
  const request = {
    method: 'GET',
    path: `/v1/types/${percentEncode(type)}/buckets`,
    slowByMs: LISTING_SILENCE_MAX_MS,
    isStream: true,
  };
  let cursor: string | undefined;
  for (;;) {
    const { stream } = await call.read({ ...request, query: { cursor } });
    let error: RingdError = new Unavailable('the listing keeps breaking');
    const names: Key[] = [];
    for await (const text of blocksOf(stream, '\n', LISTING_SILENCE_MAX_MS)) {
      const line: BytesField<'bucket'> & { cursor?: string; end?: boolean; error?: Problem } = JSON.parse(text);
      if (line.error) {
        error = errorOfProblem(line.error);
      } else if (!line.cursor && !line.end) {
        names.push(keyOf(line.bucket, line.bucket_b64));
      } else {
        yield* names.splice(0);
        if (line.end) return;
        if (line.cursor !== cursor) call.restart();
        cursor = line.cursor;
      }
    }
    if (!(error instanceof Unavailable) || !(await call.backOff())) throw error;
  }
}

async function* reconnecting(call: Call, open: () => Request, silenceMaxMs: number): AsyncGenerator<ServerEvent, void> {
  for (;;) {
    const { stream } = await call.read({ ...open(), isStream: true });
    const openedAt = performance.now();
    let error: RingdError = new Unavailable('the stream keeps breaking');
    for await (const block of blocksOf(stream, '\n\n', silenceMaxMs)) {
      const event: ServerEvent = Object.fromEntries(block.split('\n').map((line) => line.split(/: (.*)/s)));
      if (event.event === 'error') error = errorOfProblem(JSON.parse(event.data).error);
      else yield event;
    }
    if (performance.now() - openedAt > STABLE_AFTER_MS) call.restart();
    if (!(error instanceof Unavailable) || !(await call.backOff())) throw error;
  }
}

/** Yields the blocks of one connection, until that ends, breaks or goes silent. */
async function* blocksOf(stream: IncomingMessage, separator: string, silenceMaxMs: number): AsyncGenerator<string, void> {
  const chunks = stream.setEncoding('utf8')[Symbol.asyncIterator]();
  let rest = '';
  try {
    for (;;) {
      const silence = setTimeout(() => stream.destroy(), silenceMaxMs);
      const chunk = await chunks.next().catch(() => undefined);
      clearTimeout(silence);
      if (!chunk || chunk.done) return;
      const blocks = (rest + chunk.value).split(separator);
      rest = blocks.pop() ?? '';
      yield* blocks;
    }
  } finally {
    stream.destroy();
  }
}
