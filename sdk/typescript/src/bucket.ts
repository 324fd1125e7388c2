import { checked } from './arguments.js';
import { Attempts, type Idempotency } from './attempts.js';
import { allSucceeded, errorIn, sendBatches } from './batches.js';
import { Call, type Request, type Timeout } from './call.js';
import { Counter, DataMap, DataSet, Flag, HyperLogLog, Register } from './data-types.js';
import { EXPIRY_OPTIONS, type Expiry, expiryFields, type Key, keyOf, type Query, toBase64 } from './encoding.js';
import type { Change, Entry, EntryDocument, Page, Sibling, Written } from './entries.js';
import { ConditionFailed, Conflict, expected, MaybeApplied, RingdError } from './errors.js';
import { Group, type GroupOptions } from './group.js';
import { toJson } from './json.js';
import { Lock, type LockOptions } from './lock.js';
import { type AnyPatch, patchDocument } from './patch.js';
import { withComparison } from './query.js';
import { conditionHeaders, DELETE_OPTIONS, type DeleteOptions, type PutOptions, type Scope } from './scope.js';
import { hasOurTime, InsertSeries } from './series.js';
import { type FeedOptions, followFeed } from './streams.js';
import { DELETE } from './update.js';

type Ttl = Pick<Expiry, 'ttlMs'>;
type Updater<V> = (value: V | undefined) => V | typeof DELETE | undefined | Promise<V | typeof DELETE | undefined>;
/** A Date means the text that put stores for it. */
type Term = string | number | bigint | boolean | Date;

const RANGE_OPTIONS = ['prefix', 'start', 'after', 'end', 'reverse', 'limit'];
const CONDITIONS = ['where', 'equal', 'prefix', 'gte', 'gt', 'lte', 'lt', 'asText', 'keyPrefix'];

export interface InsertOptions extends Ttl, Idempotency {
  /** What the new key begins with. */
  prefix?: Key;
  metadata?: Record<string, string>;
}

export type PatchOptions = Expiry & Pick<PutOptions, 'ifMatch' | 'idempotencyKey'>;

/** The bound start is inclusive, and after and end are not. */
export interface RangeOptions {
  prefix?: Key;
  start?: Key;
  after?: Key;
  end?: Key;
  reverse?: boolean;
  limit?: number;
}

export interface QueryOptions {
  /** For a compound index: a value for each field except the last, to which the other conditions apply. */
  where?: Record<string, Term>;
  equal?: Term | Term[];
  prefix?: string;
  gte?: Term;
  gt?: Term;
  lte?: Term;
  lt?: Term;
  /** Whether the bounds are compared as texts. By default they are if one is a string or a Date. */
  asText?: boolean;
  keyPrefix?: Key;
  reverse?: boolean;
  limit?: number;
}

export interface PageOptions {
  /** That of the page before. Without one, or with an empty one, the page is the first. */
  cursor?: string | null;
  /** The size of the page. The default is 100. */
  limit?: number;
}

/** A namespace of keys whose values have the type V. */
export class Bucket<V> {
  readonly #scope: Scope<V>;

  constructor(scope: Scope<V>) {
    this.#scope = scope;
  }

  /** Is for transactions. The package exports only the type Bucket, so applications can't call it. */
  static scopeOf<V>(bucket: Bucket<V>): Scope<V> {
    return bucket.#scope;
  }

  /** Returns the key's value, if it has one. Siblings go through the bucket's merge function. */
  @checked('key')
  async get(key: Key): Promise<V | undefined> {
    const entry = await this.read(key);
    return entry.value;
  }

  /** Returns the key's context, and all its values with their metadata. */
  @checked('key')
  async read(key: Key): Promise<Entry<V>> {
    return this.#scope.cluster.gatherer.read(this.#scope, key);
  }

  /** Reports whether the key has a value, without fetching that. */
  @checked('key')
  async exists(key: Key): Promise<boolean> {
    const { status } = await this.#scope.readHeaders(this.#scope.call(), key, this.#scope.readQuery);
    return status !== 404;
  }

  /** Replaces the key's values. */
  @checked('key', 'value', [...EXPIRY_OPTIONS, ...DELETE_OPTIONS, 'ifAbsent', 'metadata'])
  async put(key: Key, value: V, options: PutOptions = {}): Promise<Written> {
    return this.#scope.put(this.#scope.call(), key, value, options);
  }

  /** Stores a value under a new key, and returns the key. Such keys sort by time. */
  @checked('value', ['prefix', 'ttlMs', 'metadata', 'idempotencyKey'])
  async insert(value: V, options: InsertOptions = {}): Promise<Key> {
    const { prefix, ttlMs, metadata, idempotencyKey } = options;
    const scope = this.#scope;
    const request = {
      method: 'POST',
      path: `${scope.path}/keys`,
      query: { ...scope.writeQuery, ...expiryFields({ ttlMs }), prefix: prefix?.length ? prefix : undefined },
      headers: scope.valueHeaders(metadata),
      body: scope.codec.encode(value),
    };
    const call = scope.call();
    const retry = await scope.onceRule(call, idempotencyKey);
    const series = retry === 'series' && scope.cluster.sharesClock ? new InsertSeries() : undefined;
    const beganMs = Date.now();
    const attempts = new Attempts(retry, idempotencyKey, series);
    const inserted = await call.sendForJson<EntryDocument>(request, attempts);
    const key = keyOf(inserted.key, inserted.key_b64);
    if (idempotencyKey === undefined) scope.cluster.sharesClock = hasOurTime(key, beganMs) && !attempts.wasLate;
    return key;
  }

  /** Deletes the key's values, if it has any. */
  @checked('key', DELETE_OPTIONS)
  async delete(key: Key, options: DeleteOptions = {}): Promise<void> {
    return this.#scope.delete(this.#scope.call(), key, options);
  }

  /**
   * Replaces the value with change(value), and returns that. To delete the key or leave it absent, return DELETE.
   *
   * For a strict key this is atomic, and may call the function several times. For other keys, concurrent updates
   * become siblings, so lastWriteWins is refused. Metadata stays, and so does the expiry unless there is a ttlMs.
   */
  update<R extends V | undefined>(key: Key, change: (value: V | undefined) => R | Promise<R>, options?: Ttl): Promise<R>;
  update(key: Key, change: Updater<V>, options?: Ttl): Promise<V | undefined>;
  @checked('key', 'change', ['ttlMs'])
  async update(key: Key, change: Updater<V>, options: Ttl = {}): Promise<V | undefined> {
    const { ttlMs } = options;
    const scope = this.#scope;
    const call = scope.call();
    await scope.refuseLastWriteWins(call);
    const isStrict = await scope.isStrict(call);
    for (;;) {
      const { context, siblings, value: stored } = await scope.read(call, key);
      const result = await change(stored);
      if (result == null && siblings.length > 0) {
        throw new TypeError(`the function of update has returned ${result}: return the value, or DELETE to delete the key`);
      }
      const value = result === DELETE ? undefined : result;
      const metadata = Object.fromEntries(siblings.flatMap((sibling) => Object.entries(sibling.metadata)));
      const expiry = ttlMs === undefined ? keptExpiry(siblings, isStrict) : { ttlMs };
      try {
        if (value !== undefined) await scope.put(call, key, value, { context, ...expiry, metadata }, siblings);
        else if (siblings.length > 0) await scope.delete(call, key, { context });
        return value;
      } catch (cause) {
        if (!(cause instanceof ConditionFailed)) throw cause;
        if (!(await call.backOff())) throw new Conflict(`other writes came first until the timeout: ${cause.message}`, { cause });
      }
    }
  }

  /**
   * Changes a strict key's JSON value atomically, in one request. An array is a JSON Patch, and a plain object a merge patch.
   * Returns the new value, or undefined if an answer was lost and that value has been replaced before the retry.
   * The expiry stays unless the options set one.
   */
  @checked('key', 'patch', [...EXPIRY_OPTIONS, 'ifMatch', 'idempotencyKey'])
  async patch(key: Key, patch: AnyPatch, options: PatchOptions = {}): Promise<V | undefined> {
    const scope = this.#scope;
    const [kind, document] = patchDocument(patch);
    const request = {
      method: 'PATCH',
      path: scope.keyPath(key),
      query: { ...scope.writeQuery, ...expiryFields(options), return: 'value' },
      headers: { 'Content-Type': `application/${kind}-patch+json`, ...conditionHeaders(options) },
      body: toJson(document),
    };
    const call = scope.call();
    const retry = await scope.onceRule(call, options.idempotencyKey);
    const response = await call.write(request, retry, options.idempotencyKey);
    return response.status === 200 ? scope.codec.decode(response.body) : undefined;
  }

  /** Sets a new TTL for a strict key, and reports whether the key has a value. */
  @checked('key', 'ttlMs')
  async expire(key: Key, ttlMs: number): Promise<boolean> {
    const call = this.#scope.call();
    await this.#scope.requireStrict(call, 'a change of the expiry');
    return this.#scope.expire(call, key, ttlMs);
  }

  /** Returns the value of each key. Throws BatchError if some can't be read. */
  @checked('keys')
  async getMany(keys: readonly Key[]): Promise<(V | undefined)[]> {
    return allSucceeded(await this.#scope.readValues(this.#scope.call(), keys));
  }

  /** Puts different keys, in any order and not atomically. Throws BatchError if some fail. */
  @checked('items', ['ttlMs'])
  async putMany(items: Iterable<readonly [Key, V]>, options: Ttl = {}): Promise<void> {
    const scope = this.#scope;
    const call = scope.call();
    const expiry = expiryFields(options);
    const puts = [...items].map(([key, value]) => ({ key_b64: toBase64(key), ...scope.valueFields(value), ...expiry }));
    if (new Set(puts.map((put) => put.key_b64)).size < puts.length) throw new TypeError('a batch can put each key only once');
    const retry = await scope.writeRule(call);
    const request = { method: 'POST', path: `${scope.path}/batch/put`, query: scope.writeQuery };
    const results = await sendBatches(call, request, retry, puts);
    allSucceeded(results.map(errorIn));
  }

  /** Deletes keys, in any order and not atomically. Throws BatchError if some fail. */
  @checked('keys')
  async deleteMany(keys: readonly Key[]): Promise<void> {
    const scope = this.#scope;
    const call = scope.call();
    const retry = await scope.writeRule(call);
    const entries = retry === 'resend' ? await scope.readMany(call, keys, scope.contextQuery) : []; // see Scope.delete
    const errors = keys.map((_, i) => errorIn(entries.at(i)));
    const deletions = new Map<number, object>();
    for (const [i, key] of keys.entries()) {
      const entry = entries.at(i);
      if (entry instanceof RingdError || entry?.context === '') continue;
      deletions.set(i, { key_b64: toBase64(key), context: entry?.context });
    }
    call.restart();
    const request = { method: 'POST', path: `${scope.path}/batch/delete`, query: scope.writeQuery };
    const results = await sendBatches(call, request, retry, [...deletions.values()]);
    for (const [position, i] of [...deletions.keys()].entries()) errors[i] = errorIn(results[position]);
    allSucceeded(errors);
  }

  /** Iterates over keys in order. */
  @checked(RANGE_OPTIONS)
  async *keys({ limit, ...bounds }: RangeOptions = {}): AsyncGenerator<Key, void> {
    for await (const entry of this.#list(this.#listing('range', bounds), limit)) yield entry.key;
  }

  /** Like keys, but with the values. */
  @checked(RANGE_OPTIONS)
  range({ limit, ...bounds }: RangeOptions = {}): AsyncGenerator<Entry<V>, void> {
    return this.#list(this.#listing('range', { ...bounds, values: true }), limit);
  }

  /** Iterates over the keys whose indexed field matches, once for each matching term. */
  @checked('index', [...CONDITIONS, 'reverse', 'limit'])
  async *query(index: string, options: QueryOptions = {}): AsyncGenerator<Entry<V>, void> {
    const { limit, ...condition } = options;
    const request = await withComparison(this.#scope, this.#listing('query', { ...queryOf(index, condition), values: true }));
    yield* this.#list(request, matchesNothing(options) ? 0 : limit);
  }

  /** Returns a page of what keys would yield: the first, or the one at a cursor. */
  @checked([...RANGE_OPTIONS, 'cursor'])
  async keysPage({ limit, cursor, ...bounds }: RangeOptions & PageOptions = {}): Promise<Page<Key>> {
    const page = await this.#page(this.#listing('range', bounds), limit, cursor);
    return { ...page, items: page.items.map((entry) => entry.key) };
  }

  /** Like keysPage, but with the values. */
  @checked([...RANGE_OPTIONS, 'cursor'])
  async rangePage({ limit, cursor, ...bounds }: RangeOptions & PageOptions = {}): Promise<Page<Entry<V>>> {
    return this.#page(this.#listing('range', { ...bounds, values: true }), limit, cursor);
  }

  /** Returns a page of what query would yield: the first, or the one at a cursor. */
  @checked('index', [...CONDITIONS, 'reverse', 'limit', 'cursor'])
  async queryPage(index: string, options: QueryOptions & PageOptions = {}): Promise<Page<Entry<V>>> {
    const { limit, cursor, ...condition } = options;
    const request = await withComparison(this.#scope, this.#listing('query', { ...queryOf(index, condition), values: true }));
    return this.#page(request, matchesNothing(options) ? 0 : limit, cursor);
  }

  /** Returns the number of keys. Without estimate, members read every one, so a large bucket needs a longer timeout. */
  @checked(['prefix', 'estimate', 'timeoutMs'])
  async count({ timeoutMs, ...parameters }: { prefix?: Key; estimate?: boolean } & Timeout = {}): Promise<number> {
    const { keys } = await this.#count<{ keys: number }>(this.#listing('count', parameters), timeoutMs);
    return keys;
  }

  /** Returns how many entries query would yield. */
  @checked('index', [...CONDITIONS, 'timeoutMs'])
  async countMatches(index: string, options: Omit<QueryOptions, 'reverse' | 'limit'> & Timeout = {}): Promise<number> {
    if (matchesNothing(options)) return 0;
    const { timeoutMs, ...condition } = options;
    const request = await withComparison(this.#scope, this.#listing('query/count', queryOf(index, condition)));
    const { matches } = await this.#count<{ matches: number }>(request, timeoutMs);
    return matches;
  }

  /** Removes all keys. After an unknown outcome, this throws MaybeApplied and is not retried. */
  @checked(['timeoutMs'])
  async drop({ timeoutMs = this.#scope.timeoutMs }: Timeout = {}): Promise<void> {
    const { cluster, path } = this.#scope;
    await new Call(cluster, timeoutMs).send({ method: 'POST', path: `${path}/drop` }, new Attempts('never'));
  }

  /**
   * Deletes the keys that begin with a prefix, not atomically, and returns their number. The timeout is for each of its
   * requests. After MaybeApplied, some keys may be gone: call it again.
   */
  @checked('prefix', ['timeoutMs'])
  async deletePrefix(prefix: Key, { timeoutMs = this.#scope.timeoutMs }: Timeout = {}): Promise<number> {
    const { cluster, path } = this.#scope;
    let deleted = 0;
    let cursor: string | undefined;
    try {
      do {
        const request = { method: 'POST', path: `${path}/delete-prefix`, query: { prefix, cursor } };
        const call = new Call(cluster, timeoutMs);
        const answer = await call.sendForJson<{ deleted: number; cursor?: string }>(request, new Attempts('never'));
        deleted += answer.deleted;
        cursor = answer.cursor;
      } while (cursor);
    } catch (error) {
      if (deleted === 0) throw error;
      throw new MaybeApplied(`${deleted} keys were deleted, and others may be left: ${expected(error).message}`, {
        cause: error,
      });
    }
    return deleted;
  }

  #count<T>(request: Request, timeoutMs = this.#scope.timeoutMs): Promise<T> {
    const slowByMs = timeoutMs / 2; // a retry has to start over
    return new Call(this.#scope.cluster, timeoutMs).readJson({ ...request, slowByMs });
  }

  async *#list(request: Request, limit?: number): AsyncGenerator<Entry<V>, void> {
    const scope = this.#scope;
    for await (const item of scope.pages<EntryDocument>(request, 'items', limit)) yield scope.entry(item);
  }

  async #page(request: Request, limit?: number, cursor?: string | null): Promise<Page<Entry<V>>> {
    const page = await this.#scope.page<EntryDocument>(request, 'items', limit, cursor);
    return { ...page, items: page.items.map((item) => this.#scope.entry(item)) };
  }

  #listing(route: string, parameters: Query): Request {
    const scope = this.#scope;
    const query = { ...parameters, r: scope.readQuery.r };
    return { method: 'GET', path: `${scope.path}/${route}`, query, slowByMs: scope.timeoutMs / 4 };
  }

  /** Iterates over the bucket's feed, across failures of members. A change may come twice. */
  @checked(['position', 'fromNow', 'follow', 'collection', 'onPosition', 'signal'])
  changes(options: FeedOptions = {}): AsyncGenerator<Change<V>, void> {
    return followFeed(this.#scope, options);
  }

  /** Returns a reader of a consumer group. */
  @checked('name', 'reader', ['fromNow', 'ttlMs'])
  group(name: string, reader: string, options: GroupOptions = {}): Group<V> {
    return new Group(this.#scope, name, reader, options);
  }

  /** Returns a lock. The bucket type must be strict. */
  @checked('name', ['ttlMs', 'waitMs', 'holder'])
  lock(name: Key, options: LockOptions = {}): Lock {
    return new Lock(this.#scope, name, options);
  }

  @checked('key')
  counter(key: Key): Counter {
    return new Counter(this.#scope, key);
  }

  @checked('key')
  set(key: Key): DataSet {
    return new DataSet(this.#scope, key);
  }

  @checked('key')
  map(key: Key): DataMap {
    return new DataMap(this.#scope, key);
  }

  @checked('key')
  register(key: Key): Register {
    return new Register(this.#scope, key);
  }

  @checked('key')
  flag(key: Key): Flag {
    return new Flag(this.#scope, key);
  }

  @checked('key')
  hll(key: Key): HyperLogLog {
    return new HyperLogLog(this.#scope, key);
  }
}

/** Returns the parameters of a query. Its check has turned each Date into a text. */
function queryOf(index: string, { where, gte, gt, lte, lt, asText, keyPrefix, ...rest }: Omit<QueryOptions, 'limit'>): Query {
  const leading = Object.fromEntries(Object.entries(where ?? {}).map(([field, value]) => [`where.${field}`, value]));
  return {
    index,
    ...leading,
    from: gte,
    after: gt,
    to: lte,
    before: lt,
    as_text: asText,
    key_prefix: keyPrefix,
    ...rest,
  } as Query;
}

function matchesNothing({ equal }: QueryOptions): boolean {
  return Array.isArray(equal) && equal.length === 0;
}

function keptExpiry(siblings: Sibling[], isStrict: boolean): Expiry {
  if (isStrict || siblings.length === 0) return { keepTtl: isStrict };
  const latest = Math.max(...siblings.map(({ expiresAt }) => expiresAt?.getTime() ?? Infinity));
  return latest === Infinity ? { ttlMs: Infinity } : { expiresAt: new Date(latest) };
}
