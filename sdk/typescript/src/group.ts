import { setTimeout as sleep } from 'node:timers/promises';
import { checked } from './arguments.js';
import { Attempts } from './attempts.js';
import { Call } from './call.js';
import { duration, percentEncode, type Query } from './encoding.js';
import type { Change, ChangeDocument } from './entries.js';
import { expected, NotFound, RingdError } from './errors.js';
import { toJson } from './json.js';
import type { Scope } from './scope.js';
import type { FeedOptions } from './streams.js';

const WAIT_MS = 10_000;
/** A member may wait so long for a reader that has not caught up, whatever that asks for. */
const CATCH_UP_WAIT_MS = 3000;
/** After a poll. A reader that hangs then loses its share, as one with a stream does. */
const RENEWED_FOR_MS = 300_000;
// Once a member of 0.8 has refused a renewal, polls ask for at least this TTL, for this long.
const TTL_WITHOUT_RENEWALS_MS = 60_000;
const WITHOUT_RENEWALS_FOR_MS = 3_600_000;

export interface GroupOptions {
  /** Whether a new group begins with later changes, and not with every key. */
  fromNow?: boolean;
  /** How long the reader keeps its share of the feed after its process has ended. The default is 10 seconds. */
  ttlMs?: number;
}

interface Batch {
  changes: ChangeDocument[];
  receipt: string;
  caught_up: boolean;
}

/** One reader of a consumer group, for one loop. Each change reaches some reader at least once. */
export class Group<V> {
  readonly #scope: Scope<V>;
  readonly #path: string;
  readonly #query: Query;
  readonly #ttlMs: number;
  #cannotRenewUntil = 0;
  #renewals?: AbortController;
  /** That of the batch which the next request acknowledges. */
  #receipt = '';

  constructor(scope: Scope<V>, name: string, reader: string, options: GroupOptions) {
    const { fromNow, ttlMs = 10_000 } = options;
    this.#scope = scope;
    this.#path = `${scope.path}/groups/${percentEncode(name)}`;
    this.#query = { reader, from: fromNow ? 'now' : 'start' };
    this.#ttlMs = ttlMs;
  }

  /** Iterates over this reader's changes, and acknowledges each batch once the loop has handled all of it. */
  @checked(['follow', 'signal'])
  async *changes(options: Pick<FeedOptions, 'follow' | 'signal'> = {}): AsyncGenerator<Change<V>, void> {
    const { follow = true, signal } = options;
    for (;;) {
      const batch = await this.#poll(follow ? WAIT_MS : 0, signal);
      const renewals = this.#renewals;
      try {
        for (const change of batch.changes) yield this.#scope.change(change);
      } finally {
        renewals?.abort(); // also if the loop is left
      }
      this.#receipt = batch.receipt;
      if (batch.caught_up && !follow) return;
    }
  }

  /** Acknowledges the last batch, and returns the next. That is empty if nothing has changed for waitMs. */
  @checked(['waitMs'])
  async poll(options: { waitMs?: number } = {}): Promise<Change<V>[]> {
    const { waitMs = WAIT_MS } = options;
    const batch = await this.#poll(waitMs);
    this.#receipt = batch.receipt;
    return batch.changes.map((change) => this.#scope.change(change));
  }

  /** Acknowledges the last batch, and hands this reader's share to the others. */
  @checked(['acknowledge'])
  async leave(options: { acknowledge?: boolean } = {}): Promise<void> {
    const { acknowledge = true } = options;
    this.#renewals?.abort();
    const body = toJson({ receipt: acknowledge ? this.#receipt : '' });
    this.#receipt = '';
    const request = { method: 'POST', path: `${this.#path}/leave`, query: { reader: this.#query.reader }, body };
    await this.#scope.call().send(request, new Attempts('idempotent'));
  }

  async #poll(waitMs: number, signal?: AbortSignal): Promise<Batch> {
    this.#renewals?.abort();
    const slowByMs = Math.max(waitMs, CATCH_UP_WAIT_MS);
    const ttlMs = performance.now() < this.#cannotRenewUntil ? Math.max(this.#ttlMs, TTL_WITHOUT_RENEWALS_MS) : this.#ttlMs;
    const query = { ...this.#query, ttl: duration(ttlMs), wait: duration(waitMs) };
    const body = toJson({ receipt: this.#receipt });
    // There is time to wait at a frozen member, and then at another.
    const call = new Call(this.#scope.cluster, this.#scope.timeoutMs + 2 * slowByMs);
    const request = { method: 'POST', path: `${this.#path}/poll`, query, body, slowByMs, skipsPool: true, signal };
    const batch = await call.readJson<Batch>(request);
    this.#receipt = '';
    this.#renewals = new AbortController();
    this.#renew(batch.receipt, ttlMs, this.#renewals.signal).catch(() => {}); // it is stopped, or the client is closed
    return batch;
  }

  async #renew(receipt: string, ttlMs: number, signal: AbortSignal): Promise<void> {
    const query = { reader: this.#query.reader, ttl: duration(ttlMs) };
    const request = { method: 'POST', path: `${this.#path}/renew`, query, body: toJson({ receipt }), skipsPool: true };
    const end = performance.now() + RENEWED_FOR_MS;
    while (performance.now() + ttlMs < end) {
      await sleep(ttlMs / 3, undefined, { ref: false, signal });
      const call = new Call(this.#scope.cluster, ttlMs / 2);
      const answer = await call.sendForJson<{ renewed: boolean }>(request, new Attempts('idempotent')).catch(expected);
      if (answer instanceof NotFound) this.#cannotRenewUntil = performance.now() + WITHOUT_RENEWALS_FOR_MS;
      if (!(answer instanceof RingdError || answer.renewed)) return;
    }
  }
}
