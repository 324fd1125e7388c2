// Sends the gets that begin in one turn of the event loop as one batch. sdk/DESIGN.md has the reasons.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Attempts } from './attempts.js';
import { ITEMS_MAX } from './batches.js';
import type { Call } from './call.js';
import { type Key, queryString, toBase64 } from './encoding.js';
import type { Entry, EntryDocument } from './entries.js';
import { expected, RingdError } from './errors.js';
import type { Scope } from './scope.js';

/** A get whose batch takes longer is also sent alone. */
const LATE_AFTER_MS = 50;
/** A larger value costs more inside JSON than a request of its own does. */
const VALUE_BYTES_MAX = 4096;
/** How long a bucket type's gets go alone after a large value, or a batch that was late or has failed. */
const PAUSE_MS = 1000;

/** It has no result for a key that is to be read alone. */
type Outcome = (EntryDocument & { error?: unknown })[] | RingdError;

interface Batch {
  keys: string[];
  outcome: Promise<Outcome>;
  /** Resolves with the outcome, or without one if that is late. */
  timely: Promise<Outcome | undefined>;
}

/** The gets of a failed batch make the further attempts, each by itself. */
class OneAttempt extends Attempts {
  override failed(error: RingdError): boolean {
    super.failed(error);
    return false;
  }
}

export class Gatherer {
  /** The batches that still take keys, by their requests. */
  readonly #open = new Map<string, Batch>();
  /** By bucket type. */
  readonly #pausedUntil = new Map<string, number>();
  #inFlight = 0;

  async read<V>(scope: Scope<V>, key: Key): Promise<Entry<V>> {
    const call = scope.call();
    const gathers = this.#inFlight > 0 && (this.#pausedUntil.get(scope.type) ?? 0) <= performance.now();
    this.#inFlight++;
    try {
      const entry = await (gathers ? this.#readInBatch(scope, call, key) : scope.read(call, key));
      if (entry.siblings.some(({ data }) => data.length > VALUE_BYTES_MAX)) this.#pause(scope.type);
      return entry;
    } finally {
      this.#inFlight--;
    }
  }

  async #readInBatch<V>(scope: Scope<V>, call: Call, key: Key): Promise<Entry<V>> {
    const encoded = toBase64(key);
    const batch = this.#batchOf(scope);
    const position = batch.keys.push(encoded) - 1;
    const entryIn = (outcome: Outcome) => {
      const result = outcome instanceof RingdError ? undefined : outcome.at(position);
      return result && !result.error ? scope.entry(result, key) : undefined;
    };
    const outcome = await batch.timely;
    if (!outcome || outcome instanceof RingdError) this.#pause(scope.type);
    if (!outcome) {
      const alone = scope.read(call, key);
      return Promise.race([alone, batch.outcome.then((late) => entryIn(late) ?? alone)]);
    }
    if (outcome instanceof RingdError && outcome.status === 429) {
      if (!(scope.cluster.spendRetry() && (await call.backOff(outcome.retryAfterMs)))) throw outcome;
    }
    return entryIn(outcome) ?? scope.read(call, key);
  }

  #batchOf<V>(scope: Scope<V>): Batch {
    const name = `${scope.path}?${queryString(scope.readQuery)}`;
    const open = this.#open.get(name);
    if (open && open.keys.length < ITEMS_MAX) return open;
    const keys: string[] = [];
    const closed = nextTurn().then(() => this.#open.delete(name));
    const outcome = closed.then(() => (keys.length > 1 ? send(scope, keys) : []));
    const batch = { keys, outcome, timely: closed.then(() => within(LATE_AFTER_MS, outcome)) };
    this.#open.set(name, batch);
    return batch;
  }

  #pause(type: string): void {
    this.#pausedUntil.set(type, performance.now() + PAUSE_MS);
  }
}

function send<V>(scope: Scope<V>, keys: string[]): Promise<Outcome> {
  const body = Buffer.from(JSON.stringify({ items: keys.map((key_b64) => ({ key_b64 })) }));
  const request = { method: 'POST', path: `${scope.path}/batch/get`, query: scope.readQuery, body };
  const answer = scope.call().sendForJson<{ results: EntryDocument[] }>(request, new OneAttempt('read'));
  return answer.then(({ results }) => results, expected);
}

function within<T>(ms: number, work: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, ms, undefined);
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
