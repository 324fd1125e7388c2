import { checked, checker, TYPE_OPTIONS } from './arguments.js';
import { Attempts, type Idempotency } from './attempts.js';
import { Bucket } from './bucket.js';
import { declareType, type TypeCondition, type TypeOptions, updateType, waitForIndex } from './bucket-types.js';
import { Call, type Timeout } from './call.js';
import { type ClientOptions, Cluster } from './cluster.js';
import { duration, type Key, percentEncode, toBytes } from './encoding.js';
import { parseJson, toJson } from './json.js';
import { type BucketOptions, Scope } from './scope.js';
import { followTopic, listBuckets, type SubscribeOptions, type TopicEvent } from './streams.js';
import { Transaction } from './transaction.js';

const CLIENT_OPTIONS = ['user', 'password', 'caFile', 'certFile', 'keyFile', 'timeoutMs', 'attemptTimeoutMs', 'poolSize'];
const checkClient = checker('Client', 'addresses', CLIENT_OPTIONS);

export interface CallOptions extends Idempotency {
  /** A service that merges its states needs false. The call is then not retried after an unknown outcome. */
  exactlyOnce?: boolean;
  timeoutMs?: number;
}

/** Is for testing.ts. The package does not export it. */
export let clusterOf: (client: Client) => Cluster;

/** The client of one cluster. It connects when it is first used. */
export class Client {
  readonly #cluster: Cluster;

  static {
    clusterOf = (client) => client.#cluster;
  }

  /** Takes the HTTP ports of some members, as an array or with commas. It learns the others. */
  constructor(addresses: string | readonly string[] = '127.0.0.1:7602', options: ClientOptions = {}) {
    this.#cluster = new Cluster(...(checkClient([addresses, options]) as [string[], ClientOptions]));
  }

  /** Logs in with another password from the next attempt on. Buckets, locks and loops keep working. */
  @checked('password')
  setPassword(password: string): void {
    this.#cluster.setPassword(password);
  }

  /** Returns a bucket, without a request. Stored values are not checked against the type V. */
  @checked('name', ['type', 'codec', 'merge', 'quorums', 'timeoutMs'])
  bucket<V = unknown>(name: Key, options: BucketOptions<V> = {}): Bucket<V> {
    return new Bucket(new Scope(this.#cluster, name, options));
  }

  /** Iterates over the names of a bucket type's buckets that have keys, in no order. */
  @checked(['type'])
  async *buckets({ type = 'default' }: { type?: string } = {}): AsyncGenerator<Key, void> {
    yield* listBuckets(new Call(this.#cluster), type);
  }

  /** Throws unless a member serves, and accepts the login. */
  @checked(['timeoutMs'])
  async ping({ timeoutMs }: Timeout = {}): Promise<void> {
    await new Call(this.#cluster, timeoutMs).read({ method: 'GET', path: '/v1/types/default' });
  }

  /** Creates a bucket type unless it exists, and adds the indexes that it lacks. Throws Conflict if other options differ. */
  @checked('name', TYPE_OPTIONS)
  async declareType(name: string, options: TypeOptions = {}): Promise<void> {
    await declareType(new Call(this.#cluster), name, options);
  }

  /** Changes these options of a bucket type. With onlyIf, it does so atomically, and only if the type has those options. */
  @checked('name', [...TYPE_OPTIONS, 'onlyIf'])
  async updateType(name: string, { onlyIf, ...options }: TypeOptions & { onlyIf?: TypeCondition } = {}): Promise<void> {
    await updateType(new Call(this.#cluster), name, options, onlyIf);
  }

  /** Returns once the index serves queries. Without a timeout, it waits for as long as members answer. */
  @checked('type', 'index', ['timeoutMs'])
  async waitForIndex(type: string, index: string, { timeoutMs = Infinity }: Timeout = {}): Promise<void> {
    await waitForIndex(this.#cluster, type, index, timeoutMs);
  }

  /**
   * Calls work, and commits its writes atomically. If a key that it read has changed, calls it again.
   * Of all calls with one idempotencyKey, at most one commits within 24 hours. The others return undefined.
   */
  transaction<T>(work: (tx: Transaction) => T | Promise<T>, options?: Timeout & { idempotencyKey?: undefined }): Promise<T>;
  transaction<T>(work: (tx: Transaction) => T | Promise<T>, options: Timeout & Idempotency): Promise<T | undefined>;
  @checked('work', ['idempotencyKey', 'timeoutMs'])
  async transaction<T>(work: (tx: Transaction) => T | Promise<T>, options: Timeout & Idempotency = {}): Promise<T | undefined> {
    const { idempotencyKey, timeoutMs } = options;
    return Transaction.run(new Call(this.#cluster, timeoutMs), work, idempotencyKey);
  }

  /** Calls a method of a service's entity, and returns its result. The method's errors throw ServiceError. */
  @checked('service', 'method', 'key', 'argument?', ['exactlyOnce', 'idempotencyKey', 'timeoutMs'])
  async call<T = unknown>(
    service: string,
    method: string,
    key: Key,
    argument: unknown = null,
    options: CallOptions = {},
  ): Promise<T> {
    const { exactlyOnce = true, idempotencyKey, timeoutMs } = options;
    const call = new Call(this.#cluster, timeoutMs);
    const attempts = new Attempts(exactlyOnce ? 'keyed' : 'never', idempotencyKey);
    const request = {
      method: 'POST',
      path: `/v1/services/${percentEncode(service)}/${percentEncode(method)}/keys/${percentEncode(key)}`,
      query: { timeout: duration(call.timeoutMs), delivery: attempts.retry === 'keyed' ? undefined : 'at-most-once' },
      body: toJson(argument),
      slowByMs: call.timeoutMs / 4,
    };
    const { body } = await call.send(request, attempts);
    return parseJson(body.length > 0 ? body : 'null');
  }

  /** Sends a message at most once, and returns the number of its receivers. */
  @checked('topic', 'message')
  async publish(topic: Key, message: string | Uint8Array): Promise<number> {
    const request = { method: 'POST', path: `/v1/topics/${percentEncode(topic)}`, body: toBytes(message) };
    const { receivers } = await new Call(this.#cluster).sendForJson<{ receivers: number }>(request, new Attempts('never'));
    return receivers;
  }

  /** Iterates over the events of a topic, or of a pattern with *. */
  @checked('pattern', ['queue', 'signal'])
  async *subscribe(pattern: Key, options: SubscribeOptions = {}): AsyncGenerator<TopicEvent, void> {
    yield* followTopic(new Call(this.#cluster), pattern, options);
  }

  /** Closes all connections. Idle ones don't keep a program from ending, so it need not call this. */
  close(): void {
    this.#cluster.close();
  }
}
