// Counters, sets, maps, registers, flags and HyperLogLogs: values whose concurrent changes merge.
import { checked } from './arguments.js';
import { Attempts, type Idempotency, type Retry } from './attempts.js';
import type { PageOptions } from './bucket.js';
import type { Call, Request } from './call.js';
import { type BytesField, bytesOf, type Key, keyOf, percentEncode, type Query, toBase64, toBytes } from './encoding.js';
import type { Page } from './entries.js';
import { InvalidRequest } from './errors.js';
import { parseJson, toJson } from './json.js';
import type { Scope } from './scope.js';

interface Field {
  kind: 'counter' | 'set' | 'map' | 'register' | 'flag';
  name: string;
}

interface Item extends BytesField<'element' | 'register'> {
  fields?: (Pick<Field, 'kind'> & BytesField<'name'>)[];
  counter?: number | bigint;
  flag?: boolean;
  cardinality?: number;
}

interface Fetched {
  entries: Item[];
  count: number;
  context?: string;
}

type Kind = Field['kind'] | 'hll';

/** The data type of an item, by the field that has its value. */
const KINDS = { counter: 'counter', element: 'set', register: 'register', flag: 'flag', cardinality: 'hll' };

/** The object under a key, or a field of a map. */
class DataType {
  constructor(
    protected readonly scope: Scope<unknown>,
    protected readonly key: Key,
    protected readonly fields: Field[] = [],
  ) {}

  /** Removes everything. After an unknown outcome, this throws MaybeApplied and is not retried. */
  @checked()
  async clear(): Promise<void> {
    return this.change('never', [{ clear: true }]);
  }

  protected path(route = 'datatypes'): string {
    return `${this.scope.path}/${route}/${percentEncode(this.key)}`;
  }

  protected fieldQuery(): Query {
    return { field: this.fields.map(({ kind, name }) => `${kind}:${name}`) };
  }

  #request(query?: Query): Request {
    return { method: 'GET', path: this.path(), query: { ...this.scope.readQuery, ...this.fieldQuery(), ...query } };
  }

  protected fetch(query?: Query, call = this.scope.call()): Promise<Fetched> {
    return call.readJson(this.#request(query));
  }

  protected async *items(kind: Kind): AsyncGenerator<Item, void> {
    for await (const item of this.scope.pages<Item>(this.#request(), 'entries')) yield this.#ofKind(kind, item);
  }

  protected async page(kind: Kind, { limit, cursor }: PageOptions): Promise<Page<Item>> {
    const page = await this.scope.page<Item>(this.#request(), 'entries', limit, cursor);
    return { ...page, items: page.items.map((item) => this.#ofKind(kind, item)) };
  }

  protected async onlyItem(kind: Kind): Promise<Item | undefined> {
    const { entries } = await this.fetch();
    return entries[0] && this.#ofKind(kind, entries[0]);
  }

  /** Returns the item if it belongs to that data type. A read names none, so members can't check it. */
  #ofKind(kind: Kind, item: Item): Item {
    const isOfMap = (item.fields?.length ?? 0) > this.fields.length;
    const kindOfValue = Object.entries(KINDS).find(([name]) => name in item || `${name}_b64` in item)?.[1];
    const found = isOfMap ? 'map' : (kindOfValue ?? kind);
    if (found !== kind) throw new InvalidRequest(`bucket type "${this.scope.type}" has the data type ${found}, not ${kind}`);
    return item;
  }

  protected async change(retry: Retry, changes: object[], call = this.scope.call()): Promise<void> {
    if (changes.length === 0) return;
    // Members recognize a resent update only if it has one change.
    const attempts = new Attempts(changes.length > 1 ? 'keyed' : retry);
    const body = toJson({ changes: changes.map((change) => ({ fields: this.fields, ...change })) });
    await call.send({ method: 'POST', path: this.path(), query: this.scope.writeQuery, body }, attempts);
  }
}

interface IncrementOptions extends Idempotency {
  /**
   * With false, an increment is cheaper and needs no majority, but is not retried after an unknown outcome.
   * Counters in maps and counters that expire always work that way.
   */
  exactlyOnce?: boolean;
}

/** Its count is a bigint only beyond Number.MAX_SAFE_INTEGER. */
export class Counter extends DataType {
  async get(): Promise<number | bigint> {
    const item = await this.onlyItem('counter');
    return item?.counter ?? 0;
  }

  /** Adds to the counter, and returns the count. Concurrent callers may get the same count. */
  @checked('by?', ['exactlyOnce', 'idempotencyKey'])
  async increment(by: number | bigint = 1, options: IncrementOptions = {}): Promise<number | bigint> {
    const { exactlyOnce = true, idempotencyKey } = options;
    const call = this.scope.call();
    const query = { ...this.scope.writeQuery, ...this.fieldQuery(), by };
    const request = { method: 'POST', path: this.path('counters'), query };
    const send = async (retry: Retry) => {
      const response = await call.write(request, retry, idempotencyKey);
      return parseJson<{ count: number | bigint }>(response.body).count;
    };
    const isKeyed = exactlyOnce && this.fields.length === 0 && !idempotencyKey && !(await this.#expires(call));
    try {
      return await send(isKeyed ? await this.scope.onceRule(call) : 'never');
    } catch (error) {
      if (!isKeyed || !(error instanceof InvalidRequest)) throw error;
      this.scope.cluster.types.delete(this.scope.type); // the type may have got a TTL since it was looked up
      if (!(await this.#expires(call))) throw error;
      return send('never');
    }
  }

  async #expires(call: Call): Promise<boolean> {
    const { ttl } = await this.scope.typeFacts(call);
    return ttl !== '0s';
  }
}

export class DataSet extends DataType {
  @checked('...elements')
  async add(...elements: Key[]): Promise<void> {
    const changes = elements.map((element) => ({ add_b64: toBase64(element) }));
    await this.change('resend', changes);
  }

  /** Reads each element, and removes the additions that it has seen. */
  @checked('...elements')
  async remove(...elements: Key[]): Promise<void> {
    const call = this.scope.call();
    const changes = [];
    for (const element of elements) {
      const { context } = await this.fetch({ element, ...this.scope.contextQuery }, call);
      if (context) changes.push({ remove_b64: toBase64(element), context });
    }
    await this.change('resend', changes, call);
  }

  @checked('element')
  async has(element: Key): Promise<boolean> {
    const { entries } = await this.fetch({ element: toBytes(element) });
    return entries.length > 0;
  }

  async size(): Promise<number> {
    const { count } = await this.fetch({ count: true });
    return count;
  }

  async *members(): AsyncGenerator<Key, void> {
    for await (const item of this.items('set')) yield keyOf(item.element, item.element_b64);
  }

  /** Returns a page of what members would yield: the first, or the one at a cursor. */
  @checked(['limit', 'cursor'])
  async membersPage(options: PageOptions = {}): Promise<Page<Key>> {
    const page = await this.page('set', options);
    return { ...page, items: page.items.map((item) => keyOf(item.element, item.element_b64)) };
  }
}

export class Register extends DataType {
  async get(): Promise<string | Uint8Array | undefined> {
    const item = await this.onlyItem('register');
    return item && keyOf(item.register, item.register_b64);
  }

  @checked('value:key')
  async set(value: string | Uint8Array): Promise<void> {
    await this.change('resend', [{ assign_b64: toBase64(value) }]);
  }
}

export class Flag extends DataType {
  async get(): Promise<boolean> {
    const item = await this.onlyItem('flag');
    return item?.flag ?? false;
  }

  @checked('enabled')
  async set(enabled: boolean): Promise<void> {
    return this.change('keyed', [{ enable: enabled }]);
  }
}

export class HyperLogLog extends DataType {
  @checked('...elements')
  async add(...elements: Key[]): Promise<void> {
    const changes = elements.map((element) => ({ observe_b64: toBase64(element) }));
    await this.change('keyed', changes);
  }

  /** Estimates how many different elements were added. */
  async size(): Promise<number> {
    const item = await this.onlyItem('hll');
    return item?.cardinality ?? 0;
  }
}

/** The fields of a map. The records have no prototype, so that a field may have any name. */
export class MapValue {
  counters: Record<string, number | bigint> = Object.create(null);
  sets: Record<string, Key[]> = Object.create(null);
  registers: Record<string, string | Uint8Array> = Object.create(null);
  flags: Record<string, boolean> = Object.create(null);
  maps: Record<string, MapValue> = Object.create(null);
}

export class DataMap extends DataType {
  async get(): Promise<MapValue> {
    const value = new MapValue();
    for await (const item of this.items('map')) addItem(value, item, this.fields.length);
    return value;
  }

  @checked('name:type')
  counter(name: string): Counter {
    return new Counter(this.scope, this.key, [...this.fields, { kind: 'counter', name }]);
  }

  @checked('name:type')
  set(name: string): DataSet {
    return new DataSet(this.scope, this.key, [...this.fields, { kind: 'set', name }]);
  }

  @checked('name:type')
  register(name: string): Register {
    return new Register(this.scope, this.key, [...this.fields, { kind: 'register', name }]);
  }

  @checked('name:type')
  flag(name: string): Flag {
    return new Flag(this.scope, this.key, [...this.fields, { kind: 'flag', name }]);
  }

  @checked('name:type')
  map(name: string): DataMap {
    return new DataMap(this.scope, this.key, [...this.fields, { kind: 'map', name }]);
  }
}

function addItem(map: MapValue, item: Item, depth: number): void {
  const field = item.fields?.[depth];
  const name = bytesOf(field?.name, field?.name_b64).toString();
  switch (field?.kind) {
    case 'counter':
      map.counters[name] = item.counter ?? 0;
      break;
    case 'set':
      map.sets[name] ??= [];
      map.sets[name].push(keyOf(item.element, item.element_b64));
      break;
    case 'register':
      map.registers[name] = keyOf(item.register, item.register_b64);
      break;
    case 'flag':
      map.flags[name] = item.flag ?? false;
      break;
    case 'map':
      map.maps[name] ??= new MapValue();
      addItem(map.maps[name], item, depth + 1);
  }
}
