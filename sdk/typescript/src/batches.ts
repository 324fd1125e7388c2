// Splits items into batches, and retries each item that has failed by the rules for a single request.
import { Attempts, type Retry } from './attempts.js';
import type { Call, Request } from './call.js';
import type { EntryDocument } from './entries.js';
import { BatchError, errorOfProblem, expected, MaybeApplied, type Problem, RingdError } from './errors.js';

// A batch of this size ends well within the timeout of an attempt.
export const ITEMS_MAX = 100;
const BYTES_MAX = 1 << 20;

export type Result = EntryDocument | RingdError;

interface Answer {
  results: (EntryDocument & { error?: Problem })[];
}

/** Items that are sent together. */
interface Pending {
  attempts: Attempts;
  indexes: number[];
}

export async function sendBatches(call: Call, request: Request, retry: Retry, items: object[]): Promise<Result[]> {
  const results = [];
  for (const batch of split(items)) {
    const outcomes = await sendBatch(call, request, retry, batch);
    results.push(...outcomes);
    if (!outcomes.every(errorIn)) call.restart();
  }
  return results;
}

export function errorIn(result: unknown): RingdError | undefined {
  return result instanceof RingdError ? result : undefined;
}

/** Returns the results, or throws BatchError if one of them is an error. */
export function allSucceeded<T>(results: (T | RingdError)[]): T[] {
  const failures = results.filter(errorIn);
  if (failures.length === 0) return results as T[];
  const error = new BatchError(`${failures.length} of ${results.length} items have failed, the first with ${failures[0]}`);
  error.results = results;
  throw error;
}

function* split(items: object[]): Generator<string[]> {
  let batch: string[] = [];
  let size = 0;
  for (const item of items) {
    const text = JSON.stringify(item);
    if (batch.length > 0 && (batch.length === ITEMS_MAX || size + text.length > BYTES_MAX)) {
      yield batch;
      batch = [];
      size = 0;
    }
    batch.push(text);
    size += text.length;
  }
  if (batch.length > 0) yield batch;
}

async function sendBatch(call: Call, request: Request, retry: Retry, items: string[]): Promise<Result[]> {
  const results: Result[] = [];
  const series = retry === 'series' ? call.cluster.series.take(request.path) : undefined;
  const queue: Pending[] = [{ attempts: new Attempts(retry, undefined, series), indexes: [...items.keys()] }];
  for (const { attempts, indexes } of queue) {
    const body = Buffer.from(`{"items":[${indexes.map((i) => items[i]).join(',')}]}`);
    const answer = await call.sendForJson<Answer>({ ...request, body }, attempts).catch(expected);
    if (answer instanceof RingdError) {
      for (const i of indexes) results[i] = answer;
      continue;
    }
    // Items that may have been applied need other headers than those that were not.
    const again = new Map<string, Pending>();
    for (const [position, i] of indexes.entries()) {
      const result = answer.results[position];
      results[i] = result;
      if (!result.error) continue;
      const own = attempts.copy();
      if (own.failed(errorOfProblem(result.error))) {
        const kind = `${own.retry} ${own.maybeApplied}`;
        const pending = again.get(kind) ?? { attempts: own, indexes: [] };
        pending.indexes.push(i);
        again.set(kind, pending);
      }
      results[i] = own.error();
    }
    if (again.size > 0 && (await call.backOff())) queue.push(...again.values());
  }
  if (!results.some((result) => result instanceof MaybeApplied)) series?.release();
  return results;
}
