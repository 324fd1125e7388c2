// A small client for ringd: reads and writes with contexts, retries, and routing to an owner.
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Connections } from './connections.js';
import { Admin, KV } from './protocol.js';
import { ownersOf } from './ring.js';

const REFRESH_EVERY_MS = 30_000; // an outdated ring costs only a hop
const ATTEMPTS_MIN = 3; // a silent member gets a third of a request's time
const PAUSE_FIRST_MS = 20;
const PAUSE_MAX_MS = 1000;

export class Client {
  #seeds;
  #bucketType;
  #timeoutMs;
  #connections;
  #ring;
  #silent = new Set(); // addresses that have failed to answer since the last refresh
  #refresher;
  #closed = false;

  /**
   * Connects to a cluster.
   * @param {object} options
   * @param {string[]} options.seeds addresses of some members, as HOST:PORT
   * @param {Buffer|string} [options.ca] the contents of ca.crt; switches TLS on
   * @param {string} [options.user]
   * @param {string} [options.password]
   * @param {string} [options.bucketType]
   * @param {number} [options.timeoutMs] the time for a request, with all its attempts
   */
  static async connect(options) {
    const client = new Client(options);
    try {
      await client.#refresh();
    } catch (error) {
      client.close();
      throw error;
    }
    // If a refresh fails, the last ring stays in use.
    client.#refresher = setInterval(() => client.#refresh().catch(() => {}), REFRESH_EVERY_MS).unref();
    return client;
  }

  /** Use Client.connect. */
  constructor({ seeds, bucketType = 'default', timeoutMs = 10_000, ...credentials }) {
    if (!Array.isArray(seeds) || seeds.length === 0) throw new TypeError('seeds must be a list of HOST:PORT');
    this.#seeds = seeds;
    this.#bucketType = bucketType;
    this.#timeoutMs = timeoutMs;
    this.#connections = new Connections({ seeds, ...credentials });
  }

  close() {
    this.#closed = true;
    clearInterval(this.#refresher);
    this.#connections.keepOnly([]);
  }

  /** Resolves to a key's values (none, one, or several after concurrent writes) and their context. */
  async get(bucket, key) {
    const { siblings, context } = await this.#send(KV.Get, { key: this.#key(bucket, key) });
    return { values: siblings.filter((s) => !s.tombstone).map((s) => s.value), context };
  }

  /** Replaces the values that the context stands for. Without a context, the value is added as a sibling. */
  async put(bucket, key, value, context) {
    return this.#write(KV.Put, { key: this.#key(bucket, key), value: Buffer.from(value), context });
  }

  /** Deletes the values that the context stands for. */
  async delete(bucket, key, context) {
    // A member would take a missing or empty context to mean all values, even those that were written since.
    if (context == null) throw new TypeError('give the context of a read or a write');
    if (context.length === 0) return context;
    return this.#write(KV.Delete, { key: this.#key(bucket, key), context });
  }

  /** Returns the addresses of a key's owners. */
  owners(bucket, key) {
    return ownersOf(this.#ring, this.#key(bucket, key));
  }

  #key(bucket, key) {
    return { bucketType: this.#bucketType, bucket: Buffer.from(bucket), key: Buffer.from(key) };
  }

  // All attempts share an idempotency key. Otherwise one that waits in a frozen member could undo a later write.
  async #write(method, request) {
    const once = { requestId: Buffer.from(randomUUID()), options: { delivery: 'DELIVERY_EXACTLY_ONCE' } };
    const { context } = await this.#send(method, { ...request, ...once });
    return context;
  }

  async #refresh() {
    this.#ring = await this.#send(Admin.Ring, {});
    this.#silent.clear();
    this.#connections.keepOnly(this.#route());
  }

  // Returns addresses in the order in which to try them: owners first, silent members last.
  #route(key) {
    const owners = key ? ownersOf(this.#ring, key) : [];
    const members = this.#ring?.members.map((m) => m.grpcAddress).filter(Boolean) ?? [];
    const addresses = [...new Set([...owners, ...this.#seeds, ...members])];
    return addresses.sort((a, b) => this.#silent.has(a) - this.#silent.has(b));
  }

  // Tries one member after the other, until one succeeds, retrying is of no use, or the time is up.
  async #send(method, request) {
    const route = this.#route(request.key);
    const end = performance.now() + this.#timeoutMs;
    let maybeApplied = false;
    for (let attempt = 0; !this.#closed; attempt++) {
      const address = route[attempt % route.length];
      const withinMs = Math.min(this.#timeoutMs / ATTEMPTS_MIN, end - performance.now());
      try {
        return await this.#connections.call(address, method, request, Date.now() + withinMs);
      } catch (error) {
        if (!error.answered) this.#silent.add(address);
        // A refusal of the last attempt says nothing about the earlier ones.
        maybeApplied ||= error.maybeApplied;
        error.maybeApplied = maybeApplied;
        const pauseMs = error.retryAfterMs + Math.random() * Math.min(PAUSE_FIRST_MS * 2 ** attempt, PAUSE_MAX_MS);
        if (!error.temporary || performance.now() + pauseMs >= end) throw error;
        await sleep(pauseMs);
      }
    }
    throw Object.assign(new Error('the client is closed'), { maybeApplied });
  }
}
