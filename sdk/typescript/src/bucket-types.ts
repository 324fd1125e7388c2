// Creates and changes bucket types. Any number of processes may do so at once, and members compare the options.
import { Attempts } from './attempts.js';
import { Call } from './call.js';
import type { Cluster } from './cluster.js';
import { duration, percentEncode } from './encoding.js';
import { ConditionFailed, Conflict, Unavailable } from './errors.js';
import { toJson } from './json.js';
import type { Quorums } from './scope.js';

/** For how long one request waits at a member. */
const INDEX_WAIT_MS = 5000;

/** The options of a bucket type, which docs/http-types.md explains. */
export interface TypeOptions extends Quorums {
  data?: 'value' | 'counter' | 'set' | 'gset' | 'map' | 'register' | 'flag' | 'hll';
  strict?: boolean;
  ordered?: boolean;
  separator?: string;
  n?: number | 'all';
  precision?: number;
  lastWriteWins?: boolean;
  repairBlocking?: boolean;
  disableWins?: boolean;
  requestTimeoutMs?: number;
  ttlMs?: number;
  requestRate?: number;
  bytesMax?: number;
  feed?: boolean;
  feedRetentionMs?: number;
  indexes?: string[];
}

export interface TypeCondition extends Omit<TypeOptions, 'ttlMs'> {
  /** Of an array, the type needs any one. */
  ttlMs?: number | readonly number[];
}

type Fields = Record<string, unknown>;

interface Progress {
  ready: number;
  partitions: number;
  waits_for?: string;
}

export async function declareType(call: Call, name: string, options: TypeOptions): Promise<void> {
  const { indexes, ...others } = fieldsOf(options);
  try {
    await send(call, 'PUT', name, { ...others, indexes });
  } catch (error) {
    if (!(error instanceof Conflict) || error.field !== 'indexes') throw error;
    await send(call, 'PUT', name, others); // a declaration that is refused for another option adds nothing
    await send(call, 'PATCH', name, { indexes });
  }
}

export async function updateType(call: Call, name: string, options: TypeOptions, onlyIf?: TypeCondition): Promise<void> {
  const { data, strict, separator, n } = await call.readJson<Fields>({ method: 'GET', path: pathOf(name) });
  const fixed = { data, strict, separator, n };
  const fields = fieldsOf(options);
  // Any user may find out that there is nothing to change. Only an administrator may send the change.
  do {
    const condition = onlyIf && (await conditionMet(call, name, fixed, onlyIf));
    if (onlyIf && !condition) return;
    if (await has(call, name, { ...fixed, ...fields })) return;
    try {
      return await send(call, 'PATCH', name, { ...fields, only_if: condition });
    } catch (error) {
      // Another process came first. The type may now have another of the listed TTLs.
      if (!(condition && error instanceof ConditionFailed)) throw error;
    }
  } while (await call.backOff());
  throw new Conflict('other changes of the bucket type came first until the timeout');
}

/** Returns onlyIf as members take it, with that one of its TTLs which the type has. Returns nothing if it does not hold. */
async function conditionMet(call: Call, name: string, fixed: Fields, onlyIf: TypeCondition): Promise<Fields | undefined> {
  for (const ttlMs of [onlyIf.ttlMs].flat()) {
    const condition = fieldsOf({ ...onlyIf, ttlMs });
    if (await has(call, name, { ...fixed, ...condition })) return condition;
  }
  return undefined;
}

export async function waitForIndex(cluster: Cluster, name: string, index: string, timeoutMs: number): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const waitMs = Math.max(Math.min(deadline - performance.now(), INDEX_WAIT_MS), 0);
    const query = { index, wait: duration(waitMs) };
    const request = { method: 'GET', path: `${pathOf(name)}/index-progress`, query, slowByMs: waitMs };
    const { ready, partitions, waits_for = '' } = await new Call(cluster, cluster.timeoutMs + waitMs).readJson<Progress>(request);
    if (ready === partitions) return;
    if (performance.now() >= deadline) {
      throw new Unavailable(`the index ${index} is built in only ${ready} of ${partitions} partitions: ${waits_for}`);
    }
  }
}

/** Reports whether a type that exists has these options. Any user may ask that. */
async function has(call: Call, name: string, fields: Fields): Promise<boolean> {
  try {
    await send(call, 'PUT', name, fields);
    return true;
  } catch (error) {
    if (error instanceof Conflict) return false;
    throw error;
  }
}

async function send(call: Call, method: string, name: string, fields: Fields): Promise<void> {
  await call.send({ method, path: pathOf(name), body: toJson(fields), slowByMs: call.timeoutMs / 4 }, new Attempts('idempotent'));
  call.cluster.types.delete(name);
}

function pathOf(name: string): string {
  return `/v1/types/${percentEncode(name)}`;
}

function fieldsOf(options: TypeOptions): Fields {
  const fields: Fields = {};
  for (const [option, value] of Object.entries(options)) {
    const field = option.replace(/Ms$/, '').replace(/[A-Z]/g, '_$&').toLowerCase();
    if (value !== undefined) fields[field] = option.endsWith('Ms') ? duration(value === Infinity ? 0 : value) : value;
  }
  return fields;
}
