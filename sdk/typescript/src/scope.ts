// A bucket's address and options, and the requests that several of its operations need.
import { Attempts, type Idempotency, type Retry } from './attempts.js';
import { type Result, sendBatches } from './batches.js';
import { Call, type Request } from './call.js';
import type { Cluster, TypeFacts } from './cluster.js';
import { restoreDigits } from './digits.js';
import {
  type Codec,
  codecs,
  type Expiry,
  expiryFields,
  type Key,
  keyOf,
  percentEncode,
  type Query,
  queryString,
  toBase64,
} from './encoding.js';
import {
  type Change,
  type ChangeDocument,
  contextOf,
  type Decoder,
  Entry,
  type EntryDocument,
  type Page,
  type Sibling,
  siblingsOf,
  siblingsOfResponse,
  versionOf,
  type Written,
} from './entries.js';
import { ConditionFailed, Conflict, expected, InvalidRequest, MaybeApplied, NotFound, RingdError } from './errors.js';
import { parseJson } from './json.js';
import type { Response } from './member.js';

const TYPE_CACHED_FOR_MS = 60_000;
const PAGE_DEFAULT = 100;
/** Members allow no more. */
const PAGE_MAX = 1000;
const USE_STRICT = 'use a type that is created with declareType(NAME, { strict: true })';

type Count = number | 'one' | 'quorum' | 'all' | 'none';

/** Consistency levels. */
export interface Quorums {
  r?: Count;
  pr?: Count;
  w?: Count;
  pw?: Count;
  dw?: Count;
  sloppy?: boolean;
}

export interface BucketOptions<V> {
  /** The bucket type. */
  type?: string;
  /** The default is codecs.json. */
  codec?: Codec<V>;
  /** Makes one value of the siblings that concurrent writes leave. */
  merge?: (values: V[]) => V;
  /** Overrides those of the bucket type. */
  quorums?: Quorums;
  timeoutMs?: number;
}

export interface DeleteOptions extends Idempotency {
  /** Replaces only the values of the read that returned this context. For a strict key, it is the same as ifMatch. */
  context?: string;
  /** Throws ConditionFailed if the strict key has changed since the read that returned this context. */
  ifMatch?: string;
  /** Throws ConditionFailed if the strict key has no value. */
  ifExists?: boolean;
}

export const DELETE_OPTIONS = ['context', 'ifMatch', 'ifExists', 'idempotencyKey'] as const;

export interface PutOptions extends DeleteOptions, Expiry {
  /** Throws ConditionFailed if the strict key has a value. */
  ifAbsent?: boolean;
  metadata?: Record<string, string>;
}

export class Scope<V> {
  readonly type: string;
  readonly codec: Codec<V>;
  readonly merge: Decoder<V>['merge'];
  readonly timeoutMs: number;
  readonly path: string;
  readonly readQuery: Query;
  readonly writeQuery: Query;
  /** The read before a removal has to find every acknowledged value, whatever r is. */
  readonly contextQuery: Query;

  constructor(
    readonly cluster: Cluster,
    readonly name: Key,
    options: BucketOptions<V>,
  ) {
    const { r, pr, w, pw, dw, sloppy } = options.quorums ?? {};
    this.type = options.type ?? 'default';
    this.codec = options.codec ?? (codecs.json as Codec<V>);
    this.merge = options.merge;
    this.timeoutMs = options.timeoutMs ?? cluster.timeoutMs;
    this.path = `/v1/types/${percentEncode(this.type)}/buckets/${percentEncode(name)}`;
    this.readQuery = { r, pr, sloppy };
    this.writeQuery = { w, pw, dw, sloppy };
    this.contextQuery = { r: 'quorum', sloppy };
  }

  call(): Call {
    return new Call(this.cluster, this.timeoutMs);
  }

  keyPath(key: Key): string {
    return `${this.path}/keys/${percentEncode(key)}`;
  }

  entry(document: EntryDocument, key = keyOf(document.key, document.key_b64)): Entry<V> {
    return new Entry(key, document.context ?? '', siblingsOf(document), this, BigInt(document.version ?? 0));
  }

  change(document: ChangeDocument): Change<V> {
    return Object.assign(this.entry(document), { kind: document.kind });
  }

  async typeFacts(call: Call): Promise<TypeFacts> {
    const cached = this.cluster.types.get(this.type);
    if (cached && cached.cachedUntil > performance.now()) return cached;
    const { body, headers } = await call.read({ method: 'GET', path: `/v1/types/${percentEncode(this.type)}` });
    const facts = {
      ...parseJson<TypeFacts>(body),
      takesSeries: 'ringd-series' in headers,
      takesAllSeries: 'ringd-all-series' in headers,
    };
    this.cluster.types.set(this.type, { ...facts, cachedUntil: performance.now() + TYPE_CACHED_FOR_MS });
    return facts;
  }

  async isStrict(call: Call): Promise<boolean> {
    return this.type !== 'default' && (await this.typeFacts(call)).strict;
  }

  /** Refuses what only a strict key can do. Members before release 0.9 would accept it, and not keep their promise. */
  async requireStrict(call: Call, what: string): Promise<void> {
    if (await this.isStrict(call)) return;
    this.cluster.types.delete(this.type); // the type may have been replaced since it was looked up
    if (await this.isStrict(call)) return;
    throw new InvalidRequest(`${what} needs a strict key, but bucket type "${this.type}" is not strict: ${USE_STRICT}`);
  }

  /** Refuses an update that a concurrent one could undo. */
  async refuseLastWriteWins(call: Call): Promise<void> {
    if (!(await this.#lastWriteWins(call))) return;
    this.cluster.types.delete(this.type); // the type may have changed since it was looked up
    if (!(await this.#lastWriteWins(call))) return;
    throw new InvalidRequest(`update can lose writes, because bucket type "${this.type}" has lastWriteWins: ${USE_STRICT}`);
  }

  async #lastWriteWins(call: Call): Promise<boolean> {
    const { strict, last_write_wins } = await this.typeFacts(call);
    return last_write_wins && !strict;
  }

  /** Returns how a put or a deletion is retried. */
  async writeRule(call: Call, idempotencyKey?: string): Promise<Retry> {
    if (idempotencyKey) return 'keyed';
    if (!(await this.isStrict(call))) return 'resend';
    return (await this.typeFacts(call)).takesSeries ? 'series' : 'keyed';
  }

  /** Returns how a patch, an increment or an insert is retried. */
  async onceRule(call: Call, idempotencyKey?: string): Promise<Retry> {
    if (idempotencyKey) return 'keyed';
    return (await this.typeFacts(call)).takesAllSeries ? 'series' : 'keyed';
  }

  /** Returns the headers with which a write's condition holds at members of every release, or refuses the write. */
  async #bindingHeaders(call: Call, options: PutOptions): Promise<Record<string, string>> {
    const headers = conditionHeaders(options);
    if ('If-Match' in headers || 'If-None-Match' in headers) await this.requireStrict(call, 'a condition');
    const isCondition = options.context !== undefined && (await this.isStrict(call));
    return isCondition ? conditionHeaders({ ifMatch: options.context }) : headers;
  }

  async read(call: Call, key: Key): Promise<Entry<V>> {
    const response = await call.read({ method: 'GET', path: this.keyPath(key), query: this.readQuery });
    if (response.headers['ringd-omitted']) return this.#readAsBatch(call, key, this.readQuery);
    return new Entry(key, contextOf(response), siblingsOfResponse(response), this);
  }

  /** Returns the status of a majority read, and the key's context. */
  async #head(call: Call, key: Key): Promise<{ status: number; context: string }> {
    const response = await this.readHeaders(call, key, this.contextQuery);
    const { status, headers } = response;
    if (!headers['ringd-omitted']) return { status, context: contextOf(response) };
    const { context } = await this.#readAsBatch(call, key, this.contextQuery);
    return { status, context };
  }

  async readHeaders(call: Call, key: Key, query: Query): Promise<Response> {
    const request = { path: this.keyPath(key), query };
    try {
      return await call.read({ ...request, method: 'HEAD' });
    } catch (error) {
      const { status } = expected(error);
      if (status < 400 || status > 500 || status === 429) throw error;
      return call.read({ ...request, method: 'GET' }); // the refusal of a HEAD has no body, so only a GET learns its cause
    }
  }

  /** Reads a key whose context or metadata is too long for a header. */
  async #readAsBatch(call: Call, key: Key, query: Query): Promise<Entry<V>> {
    const [result] = await this.readMany(call, [key], query);
    if (result instanceof RingdError) throw result;
    return result;
  }

  async readMany(call: Call, keys: readonly Key[], query: Query): Promise<(Entry<V> | RingdError)[]> {
    const results = await this.#getBatches(call, keys, query);
    return results.map((result, i) => (result instanceof RingdError ? result : this.entry(result, keys[i])));
  }

  /** Is like readMany, but returns only values. Members can then embed JSON, which saves parsing it twice. */
  async readValues(call: Call, keys: readonly Key[]): Promise<(V | undefined | RingdError)[]> {
    const embeds = this.codec === codecs.json && !this.merge;
    const results = await this.#getBatches(call, keys, { ...this.readQuery, json: embeds || undefined });
    if (embeds) {
      // Siblings are compared by their stored bytes.
      const several = results.flatMap((result, i) => ('siblings' in result && (result.siblings?.length ?? 0) > 1 ? [i] : []));
      const theirKeys = several.map((i) => keys[i]);
      const again = await this.#getBatches(call, theirKeys, this.readQuery);
      for (const [position, i] of several.entries()) results[i] = again[position];
    }
    return results.map((result, i) => this.#valueIn(result, keys[i]));
  }

  #valueIn(result: Result, key: Key): V | undefined | RingdError {
    if (result instanceof RingdError) return result;
    const embedded = result.siblings?.[0]?.json;
    try {
      return embedded === undefined ? this.entry(result, key).value : (embedded as V);
    } catch (error) {
      return expected(error);
    }
  }

  #getBatches(call: Call, keys: readonly Key[], query: Query): Promise<Result[]> {
    const items = keys.map((key) => ({ key_b64: toBase64(key) }));
    return sendBatches(call, { method: 'POST', path: `${this.path}/batch/get`, query }, 'read', items);
  }

  valueHeaders(metadata?: Record<string, string>): Record<string, string> {
    const headers: Record<string, string> = { 'Content-Type': this.codec.contentType };
    const encoded = queryString(metadata);
    if (encoded) headers['Ringd-Metadata'] = encoded;
    return headers;
  }

  /** Encodes a value that was made from the given siblings. JSON keeps the digits of their numbers. */
  #encode(value: V, madeFrom: Sibling[]): Uint8Array {
    const encoded = this.codec.encode(value);
    if (this.codec !== codecs.json || madeFrom.length === 0) return encoded;
    const stored = madeFrom.map(({ data }) => data.toString());
    return Buffer.from(restoreDigits(encoded.toString(), stored));
  }

  valueFields(value: V, madeFrom: Sibling[] = []): { value_b64: string; content_type: string } {
    return { value_b64: toBase64(this.#encode(value, madeFrom)), content_type: this.codec.contentType };
  }

  async put(call: Call, key: Key, value: V, options: PutOptions, madeFrom: Sibling[] = []): Promise<Written> {
    const request = {
      method: 'PUT',
      path: this.keyPath(key),
      query: { ...this.writeQuery, ...expiryFields(options) },
      body: this.#encode(value, madeFrom),
      headers: { ...this.valueHeaders(options.metadata), ...(await this.#bindingHeaders(call, options)) },
    };
    const retry = await this.writeRule(call, options.idempotencyKey);
    const response = await call.write(request, retry, options.idempotencyKey);
    return { context: contextOf(response), version: versionOf(response) };
  }

  async delete(call: Call, key: Key, options: DeleteOptions): Promise<void> {
    let headers = await this.#bindingHeaders(call, options);
    const retry = await this.writeRule(call, options.idempotencyKey);
    // Without a context, an attempt that arrives late would also delete what was written meanwhile.
    if (retry === 'resend' && options.context === undefined) {
      const { context } = await this.#head(call, key);
      headers = conditionHeaders({ context });
    }
    if (headers['Ringd-Context'] === '""') return; // the empty context covers nothing
    const request = { method: 'DELETE', path: this.keyPath(key), query: this.writeQuery, headers };
    await call.write(request, retry, options.idempotencyKey);
  }

  /** Sends an empty patch. Unlike a plain change of the expiry, that takes an idempotency key, and loses no race. */
  async expire(call: Call, key: Key, ttlMs: number): Promise<boolean> {
    const request = {
      method: 'PATCH',
      path: this.keyPath(key),
      query: { ...this.writeQuery, ...expiryFields({ ttlMs }) },
      headers: { 'Content-Type': 'application/json-patch+json' },
      body: Buffer.from('[]'),
    };
    try {
      await call.write(request, await this.onceRule(call));
      return true;
    } catch (error) {
      if (error instanceof NotFound && error.field === 'key') return false;
      // A member of 0.8 patches only JSON.
      if (error instanceof InvalidRequest && error.field === 'value') return this.#expireByContext(call, key, ttlMs);
      throw error;
    }
  }

  async #expireByContext(call: Call, key: Key, ttlMs: number): Promise<boolean> {
    let found = await this.#tryExpire(call, key, ttlMs);
    try {
      while (found === undefined) {
        await call.backOff();
        found = await this.#tryExpire(call, key, ttlMs);
      }
    } catch (cause) {
      // The write that came first may have been an attempt of this one.
      throw new MaybeApplied(`the expiry may have been changed: ${expected(cause).message}`, { cause });
    }
    return found;
  }

  /** Changes the expiry, and reports whether the key has a value. Returns undefined if another write came first. */
  async #tryExpire(call: Call, key: Key, ttlMs: number): Promise<boolean | undefined> {
    const { status, context } = await this.#head(call, key);
    if (status === 404) return false;
    // The condition keeps an attempt that arrives late from changing the expiry of a later value.
    const headers = conditionHeaders({ ifMatch: context });
    const query = { ...this.writeQuery, ...expiryFields({ ttlMs }) };
    try {
      await call.send({ method: 'PATCH', path: this.keyPath(key), query, headers }, new Attempts('idempotent'));
      return true;
    } catch (error) {
      const hasLostRace = [NotFound, Conflict, ConditionFailed].some((kind) => error instanceof kind);
      if (!hasLostRace) throw error;
      return undefined;
    }
  }

  /** Yields the items in a field of each page. Each page has its own timeout. */
  async *pages<T>(request: Request, field: 'items' | 'entries', limit = Infinity): AsyncGenerator<T, void> {
    let cursor: string | undefined;
    for (let left = limit; left > 0;) {
      const page: Page<T> = await this.#readPage(request, field, left, cursor);
      yield* page.items;
      cursor = page.cursor;
      if (!cursor) return;
      left -= page.items.length;
    }
  }

  /** Returns limit items, or fewer at the end. A member's pages may be shorter, so it may take several. */
  async page<T>(request: Request, field: 'items' | 'entries', limit = PAGE_DEFAULT, from?: string | null): Promise<Page<T>> {
    const items: T[] = [];
    let cursor = from || undefined;
    while (items.length < limit) {
      const page = await this.#readPage<T>(request, field, limit - items.length, cursor);
      items.push(...page.items);
      cursor = page.cursor;
      if (!cursor) break;
    }
    return { items, cursor: items.length > 0 ? cursor : undefined };
  }

  async #readPage<T>(request: Request, field: 'items' | 'entries', limit: number, cursor?: string): Promise<Page<T>> {
    const query = { ...request.query, cursor, limit: Math.min(limit, PAGE_MAX) };
    const page = await this.call().readJson<Record<typeof field, T[]> & { cursor?: string }>({ ...request, query });
    return { items: page[field], cursor: page.cursor };
  }
}

export function conditionHeaders({ context, ifMatch, ifExists, ifAbsent }: PutOptions): Record<string, string> {
  if ([context !== undefined, ifMatch !== undefined, ifExists, ifAbsent].filter(Boolean).length > 1) {
    throw new TypeError('give only one of context, ifMatch, ifExists and ifAbsent');
  }
  if (context !== undefined) return { 'Ringd-Context': `"${context}"` };
  if (ifMatch !== undefined) return { 'If-Match': `"${ifMatch}"` };
  if (ifExists) return { 'If-Match': '*' };
  return ifAbsent ? { 'If-None-Match': '*' } : {};
}
