// Optimistic transactions: a function's writes commit if nothing that it has read has changed.
import { hash } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { checked } from './arguments.js';
import { Attempts } from './attempts.js';
import { errorIn } from './batches.js';
import { Bucket } from './bucket.js';
import { Call } from './call.js';
import {
  type BytesField,
  bytesOf,
  decode,
  EXPIRY_OPTIONS,
  type Expiry,
  expiryFields,
  type Key,
  type Query,
  queryString,
  toBase64,
} from './encoding.js';
import { type Entry, metadataOf, type Sibling } from './entries.js';
import { ConditionFailed, Conflict, InvalidRequest, MaybeApplied } from './errors.js';
import { parseJson, toJson } from './json.js';
import { type AnyPatch, patchDocument } from './patch.js';
import { type PutOptions, Scope } from './scope.js';

const LATE_WRITE = "a write came after the transaction's function has ended: await everything that uses the transaction";
/** Has the idempotency keys of committed transactions, as in the Go client. */
const ONCE_BUCKET = 'ringd-transactions';
const ONCE_TTL_MS = 24 * 3_600_000;
const REUSED = 'idempotencyKey: another transaction has committed with it, and has used other keys';

/** The result of a patch in a transaction. */
export class Patched<V> {
  constructor(private readonly read: () => V | undefined) {}

  /** What the patch has made. It is undefined until the transaction has committed, and rarely after a lost answer. */
  get value(): V | undefined {
    return this.read();
  }
}

type Result = BytesField<'value'> & { found: boolean };

interface Write {
  kind: 'put' | 'delete' | 'patch';
  fields: { value_b64?: string; metadata?: Record<string, string> };
}

/** Reads and writes of strict keys. The writes are only collected, so they are never awaited. */
export class Transaction {
  readonly #call: Call;
  readonly #idempotencyKey?: string;
  /** The bucket type of the first key that the function has used. */
  #firstType?: string;
  // The keys of the maps are those of addressOf.
  readonly #reads = new Map<string, Sibling | undefined>();
  readonly #writes = new Map<string, Write>();
  /** The values that the commit returns for patchAndGet. */
  readonly #patched = new Map<string, Buffer | undefined>();
  readonly #readsInFlight = new Set<Promise<unknown>>();
  #hasEnded = false;
  #hasLateWrite = false;

  private constructor(call: Call, idempotencyKey?: string) {
    this.#call = call;
    this.#idempotencyKey = idempotencyKey;
  }

  static async run<T>(call: Call, work: (tx: Transaction) => T | Promise<T>, idempotencyKey?: string): Promise<T | undefined> {
    do {
      const tx = new Transaction(call, idempotencyKey);
      let result: T;
      try {
        result = await tx.#run(work);
      } catch (error) {
        // The error counts only if the function has seen a state that really existed.
        tx.#writes.clear();
        tx.#patched.clear();
        if (!(await tx.#claimIdempotencyKey())) return undefined; // the cause may be what the earlier call has written
        if (await tx.#commit()) throw error;
        continue;
      }
      if (!(await tx.#claimIdempotencyKey())) return undefined;
      if (await tx.#commit()) return result;
    } while (await call.backOff());
    throw new Conflict('other writes came before the transaction until the timeout');
  }

  /** Returns the key's value after the transaction's own writes, if it has one. */
  @checked('bucket', 'key')
  async get<V>(bucket: Bucket<V>, key: Key): Promise<V | undefined> {
    const [value] = await this.getMany(bucket, [key]);
    return value;
  }

  /** Is like get for each key, and reads them together. */
  @checked('bucket', 'keys')
  async getMany<V>(bucket: Bucket<V>, keys: readonly Key[]): Promise<(V | undefined)[]> {
    const scope = Bucket.scopeOf(bucket);
    this.#firstType ??= scope.type;
    const addresses = keys.map((key) => addressOf(bucket, key));
    const written = new Map<string, Buffer | undefined>();
    const unread = new Map<string, Key>();
    for (const [i, address] of addresses.entries()) {
      const write = this.#writes.get(address);
      if (write?.kind === 'patch') throw new TypeError("a transaction can't read a key that it has patched");
      if (write) written.set(address, write.kind === 'put' ? Buffer.from(write.fields.value_b64 ?? '', 'base64') : undefined);
      else if (!this.#reads.has(address)) unread.set(address, keys[i]);
    }
    if (unread.size > 0) {
      const reading = this.#read(scope, [...unread.values()]);
      this.#readsInFlight.add(reading);
      const entries = await reading.finally(() => this.#readsInFlight.delete(reading));
      for (const [i, address] of [...unread.keys()].entries()) {
        if (!this.#reads.has(address)) this.#reads.set(address, entries[i].siblings[0]); // of concurrent reads, the first counts
      }
    }
    return addresses.map((address, i) => {
      const data = written.has(address) ? written.get(address) : this.#reads.get(address)?.data;
      return data && decode(scope.codec, keys[i], data);
    });
  }

  /** Replaces the value. As in update, one that the transaction has read keeps its metadata and expiry by default. */
  @checked('bucket', 'key', 'value', [...EXPIRY_OPTIONS, 'metadata'])
  put<V>(bucket: Bucket<V>, key: Key, value: NoInfer<V>, options: Expiry & Pick<PutOptions, 'metadata'> = {}): void {
    const address = addressOf(bucket, key);
    const read = this.#reads.get(address);
    const { ttlMs, expiresAt, keepTtl = read && ttlMs === undefined && !expiresAt, metadata } = options;
    const keptMetadata = read && (this.#writes.get(address)?.fields ?? read).metadata;
    const fields = {
      ...this.#expiryFields(address, { ttlMs, expiresAt, keepTtl }),
      ...Bucket.scopeOf(bucket).valueFields(value, read && [read]),
      metadata: metadata ? metadataOf(queryString(metadata)) : keptMetadata,
    };
    this.#write(address, { kind: 'put', fields });
  }

  @checked('bucket', 'key')
  delete<V>(bucket: Bucket<V>, key: Key): void {
    this.#write(addressOf(bucket, key), { kind: 'delete', fields: {} });
  }

  /** Changes a value without reading it. If the patch fails, the transaction throws ConditionFailed or InvalidRequest. */
  @checked('bucket', 'key', 'patch')
  patch<V>(bucket: Bucket<V>, key: Key, patch: AnyPatch): void {
    const [kind, document] = patchDocument(patch);
    const fields = { [`${kind}_patch`]: parseJson(toJson(document)) }; // a copy, because the caller may change it
    this.#write(addressOf(bucket, key), { kind: 'patch', fields });
  }

  /** Is like patch. Its result has the new value once the transaction has committed. */
  @checked('bucket', 'key', 'patch')
  patchAndGet<V>(bucket: Bucket<V>, key: Key, patch: AnyPatch): Patched<V> {
    this.patch(bucket, key, patch);
    const address = addressOf(bucket, key);
    this.#patched.set(address, undefined);
    return new Patched(() => {
      const data = this.#patched.get(address);
      return data && decode(Bucket.scopeOf(bucket).codec, key, data);
    });
  }

  async #read<V>(scope: Scope<V>, keys: Key[]): Promise<Entry<V>[]> {
    await scope.requireStrict(this.#call, 'a transaction');
    if (keys.length === 1) return [await scope.read(this.#call, keys[0])];
    const call = new Call(scope.cluster, this.#call.timeoutMs); // a batch restarts its call, which must not prolong the transaction
    const results = await scope.readMany(call, keys, scope.readQuery);
    const failure = results.find(errorIn);
    if (failure) throw failure;
    return results as Entry<V>[];
  }

  /** Members see only the last write of a key, so they can't keep the expiry that an earlier one has set. */
  #expiryFields(address: string, expiry: Expiry): Query {
    const earlier = this.#writes.get(address);
    if (!expiry.keepTtl || !earlier) return expiryFields(expiry);
    if (earlier.kind === 'delete') return expiryFields({ ...expiry, keepTtl: false });
    const { value_b64: _, metadata: __, ...attributes } = earlier.fields;
    return attributes;
  }

  #write(address: string, write: Write): void {
    this.#firstType ??= JSON.parse(address).type;
    if (this.#hasEnded) {
      this.#hasLateWrite = true;
      throw new TypeError(LATE_WRITE);
    }
    const earlier = this.#writes.get(address);
    if (earlier && (earlier.kind === 'patch' || write.kind === 'patch')) {
      throw new TypeError('a patch must be the only write of its key in a transaction');
    }
    this.#writes.set(address, write);
  }

  /** Calls the function. Fails if a promise that it has not awaited still writes, because the writes are then incomplete. */
  async #run<T>(work: (tx: Transaction) => T | Promise<T>): Promise<T> {
    let result: T;
    try {
      result = await work(this);
    } finally {
      this.#hasEnded = true;
    }
    do {
      await Promise.allSettled(this.#readsInFlight);
      await nextTurn(); // lets the code run that has waited for those reads
    } while (this.#readsInFlight.size > 0);
    if (this.#hasLateWrite) throw new TypeError(LATE_WRITE);
    return result;
  }

  /** Adds the idempotency key, if any, to the commit. Returns false if an earlier call has committed with it. */
  async #claimIdempotencyKey(): Promise<boolean> {
    if (this.#idempotencyKey === undefined || this.#firstType === undefined) return true;
    const scope = new Scope(this.#call.cluster, ONCE_BUCKET, { type: this.#firstType });
    const address = addressOf(new Bucket(scope), this.#idempotencyKey);
    const { siblings } = await scope.read(this.#call, this.#idempotencyKey);
    if (siblings.length > 0) {
      if (this.#repeats(siblings[0].data.toString())) return false;
      throw Object.assign(new InvalidRequest(REUSED), { field: 'idempotency_key' });
    }
    if (this.#writes.size > 0) {
      const hashes = [this.#writes, this.#reads].map((used) => [...used.keys()].map(hashOf).join(' ')).join(';');
      const fields = { ...expiryFields({ ttlMs: ONCE_TTL_MS }), ...scope.valueFields(hashes) };
      this.#writes.set(address, { kind: 'put', fields });
    }
    this.#reads.set(address, undefined);
    return true;
  }

  /** Reports whether this call uses a key that the committed one has written, and none that it has not used. */
  #repeats(committed: string): boolean {
    const [written] = committed.split(';');
    const hashes = [...this.#reads.keys(), ...this.#writes.keys()].map(hashOf);
    return hashes.some((used) => written.includes(used)) && hashes.every((used) => committed.includes(used));
  }

  /** Returns false if a key has changed since it was read. */
  async #commit(): Promise<boolean> {
    if (this.#writes.size === 0 && this.#reads.size <= 1) return true;
    const writes = [...this.#writes].map(([address, { kind, fields }]) => ({ [kind]: { ...JSON.parse(address), ...fields } }));
    const patched = [...this.#patched.keys()];
    const body = toJson({
      conditions: [...this.#reads].map(([address, found]) => ({ ...JSON.parse(address), version: `${found?.version ?? 0}` })),
      operations: [...writes, ...patched.map((address) => ({ get: JSON.parse(address) }))],
    });
    const attempts = new Attempts(this.#writes.size > 0 ? 'keyed' : 'read');
    try {
      const request = { method: 'POST', path: '/v1/transactions', body };
      const { results } = await this.#call.sendForJson<{ results: Result[] }>(request, attempts);
      for (const [i, address] of patched.entries()) {
        const result = results[writes.length + i];
        if (result?.found) this.#patched.set(address, bytesOf(result.value, result.value_b64));
      }
      return true;
    } catch (error) {
      // The idempotency key of the request would not keep another call from committing.
      if (error instanceof MaybeApplied) error.idempotencyKey = this.#idempotencyKey;
      const isRefused = error instanceof ConditionFailed || error instanceof Conflict;
      if (!isRefused || error.field.startsWith('operations')) throw error;
      return false;
    }
  }
}

/** Returns the fields that name a key in a transaction, as JSON. */
function addressOf<V>(bucket: Bucket<V>, key: Key): string {
  const { type, name } = Bucket.scopeOf(bucket);
  return JSON.stringify({ type, bucket_b64: toBase64(name), key_b64: toBase64(key) });
}

/** Stands for a key in the value of an idempotency key, which users without grants on that key may read. */
function hashOf(address: string): string {
  const { bucket_b64, key_b64 } = JSON.parse(address);
  return hash('sha256', `${bucket_b64} ${key_b64}`).slice(0, 16);
}
