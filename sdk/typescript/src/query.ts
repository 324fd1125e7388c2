// How a query of an index compares its bounds.
import type { Request } from './call.js';
import { type Key, toBytes } from './encoding.js';
import { InvalidRequest } from './errors.js';
import type { Scope } from './scope.js';

const BOUNDS = ['from', 'after', 'to', 'before'];
const JSON_NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?$/;

/**
 * Makes a query compare its bounds as texts if one is a text, unless the caller has set asText.
 *
 * A text such as '18' may be a number that the caller forgot to convert, and would then miss its matches. So the query
 * is refused if the index has numbers between such bounds.
 */
export async function withComparison<V>(scope: Scope<V>, request: Request): Promise<Request> {
  const { query = {} } = request;
  const bounds = BOUNDS.map((name) => query[name]);
  const texts = bounds.filter(isText).map((bound) => toBytes(bound).toString());
  if (texts.length === 0 || query.as_text !== undefined) return request;
  if (texts.every((text) => JSON_NUMBER.test(text)) && (await matchesNumbers(scope, request))) {
    const advice = 'pass a number to compare numbers, or asText: true to compare texts';
    throw new InvalidRequest(`the bound "${texts[0]}" is a text, but the index has numbers in that range: ${advice}`);
  }
  return { ...request, query: { ...query, as_text: true } };
}

function isText(bound: unknown): bound is Key {
  return typeof bound === 'string' || ArrayBuffer.isView(bound);
}

async function matchesNumbers<V>(scope: Scope<V>, request: Request): Promise<boolean> {
  const probe = { ...request, path: `${scope.path}/query`, query: { ...request.query, values: undefined } };
  try {
    const { items } = await scope.page(probe, 'items', 1);
    return items.length > 0;
  } catch (error) {
    // The bounds may be in order only as texts. The query itself reports other mistakes.
    if (error instanceof InvalidRequest) return false;
    throw error;
  }
}
