// Reads Redis' keys with Redis' own commands. Arguments and replies are strings with a character for each byte.
import * as format from './format.js';
import { table } from './parts.js';
import { call, send } from './rpc.js';
import { storedCell, storedValue } from './stored.js';

/** REDIS_TYPE is the bucket type whose buckets are Redis' databases. */
export const REDIS_TYPE = 'redis';

const COUNTED_KEYS_MAX = 10_000; // DBSIZE reads every key, so a larger database shows an estimate
const SEARCHED_KEYS = 5000; // by one SCAN with a prefix; it looks at keys in the order of their hashes
const PIECE_BYTES = 4 << 20; // of a string, in one reply

/**
 * isDatabase reports whether a bucket has Redis' keys. Others hold such things as its scripts.
 * @param {string} bucket in base64
 */
export const isDatabase = (bucket) => /^(0|[1-9]\d?)$/.test(atob(bucket));

/**
 * execute runs commands as one transaction, and returns their replies.
 * @param {string} bucket in base64
 * @param {(string | number)[][]} commands
 * @param {AbortSignal} [signal]
 */
async function execute(bucket, commands, signal) {
  const database = atob(bucket);
  if (!isDatabase(bucket)) throw new Error('The bucket of a Redis key is the number of its database, such as 0.');
  const transactions = [{ commands: commands.map((words) => ({ arguments: words.map((word) => btoa(`${word}`)) })) }];
  const { results: [{ replies, error }] } = await call('Redis/Execute', { database, transactions }, signal);
  if (error) throw new Error(error.message);
  return replies.map((reply) => parseReply(atob(reply)));
}

/**
 * parseReply reads a reply in RESP3. Numbers stay text, so that none loses digits.
 * @param {string} reply
 */
function parseReply(reply) {
  let at = 0;
  function next() {
    const kind = reply[at];
    const line = reply.slice(at + 1, reply.indexOf('\r\n', at));
    at += line.length + 3;
    if (kind === '-') throw new Error(line);
    if (kind === '*') return Array.from({ length: Number(line) }, next);
    if (kind !== '$') return line;
    const text = reply.slice(at, at + Number(line));
    at += text.length + 2;
    return text;
  }
  return next();
}

const pairs = (flat) => Array.from({ length: flat.length / 2 }, (_, i) => flat.slice(2 * i, 2 * i + 2));

const cursorOf = (scanned) => (scanned === '0' ? undefined : scanned);

/** countRedisKeys returns the size of a database, in the form of the HTTP API's count. */
export async function countRedisKeys(bucket, signal) {
  const estimate = (await send('rpc/redis-key-counts', { signal }))[atob(bucket)];
  if (estimate > COUNTED_KEYS_MAX) return { keys: Math.round(estimate), estimated: true };
  const [keys] = await execute(bucket, [['DBSIZE']], signal);
  return { keys: Number(keys) };
}

/** findRedisKeys returns a page of the keys that begin with a prefix. Names are in base64. */
export async function findRedisKeys(bucket, prefix, { cursor = '0', limit }, signal) {
  const pattern = `${atob(prefix).replace(/[*?[\]\\]/g, '\\$&')}*`;
  const [[next, names]] = await execute(bucket, [['SCAN', cursor, 'MATCH', pattern, 'COUNT', prefix ? SEARCHED_KEYS : limit]], signal);
  return { items: names.sort().map((name) => ({ key: btoa(name) })), cursor: cursorOf(next) };
}

// Each of these functions returns a page of a collection. run sends a command for the collection's key.

const scan = (command, itemsOf) => async (run, { cursor = '0', limit }) => {
  const [next, found] = await run(command, cursor, 'COUNT', limit);
  return { items: itemsOf(found), cursor: cursorOf(next) };
};

const range = (command, ...options) => async (run, { cursor = 0, limit, length }) => {
  const found = await run(command, cursor, cursor + limit - 1, ...options);
  return { items: found.map((item, i) => [cursor + i, item].flat()), cursor: cursor + limit < length && cursor + limit };
};

async function streamRange(run, { cursor = '-', limit }) {
  const found = await run('XRANGE', cursor, '+', 'COUNT', limit);
  return { items: found, cursor: found.length === limit && `(${found.at(-1)[0]}` };
}

/** readFitting reads a page of a collection. If that is too large for one answer, it reads fewer entries. */
async function readFitting(read, run, page) {
  try {
    return await read(run, page);
  } catch (error) {
    if (page.limit === 1 || !error.message.includes('one answer can carry')) throw error;
    return { ...(await readFitting(read, run, { ...page, limit: Math.ceil(page.limit / 10) })), isLarge: true };
  }
}

const cell = (bytes) => storedCell(btoa(bytes));

const COLLECTIONS = {
  hash: { length: 'HLEN', read: scan('HSCAN', pairs), columns: { Field: ([field]) => cell(field), Value: ([, value]) => cell(value) } },
  set: { length: 'SCARD', read: scan('SSCAN', (members) => members), columns: { Member: cell } },
  list: { length: 'LLEN', read: range('LRANGE'), columns: { Index: ([index]) => index, Element: ([, element]) => cell(element) } },
  zset: { length: 'ZCARD', read: range('ZRANGE', 'WITHSCORES'), columns: { Member: ([, member]) => cell(member), Score: ([, , score]) => score } },
  stream: {
    length: 'XLEN',
    read: streamRange,
    columns: { ID: ([id]) => id, Fields: ([, fields]) => table(pairs(fields), { Field: ([name]) => cell(name), Value: ([, value]) => cell(value) }) },
  },
};

/**
 * readRedisKey returns the content of a key. It leaves out a string that is longer than bytesMax.
 * @param {import('./key.js').Key} key
 * @param {number} bytesMax
 * @returns {Promise<import('./key.js').Content>}
 */
export async function readRedisKey({ bucket, key }, bytesMax) {
  const run = async (command, ...words) => (await execute(bucket, [[command, atob(key), ...words]]))[0];
  const [type, expiry] = await execute(bucket, [['TYPE', atob(key)], ['PEXPIRETIME', atob(key)]]);
  if (type === 'none') return { isMissing: true };
  const facts = [['Type', type], ['Expires', format.expiry(expiry > 0 && expiry)]];
  if (type !== 'string') {
    const { length: lengthCommand, read, columns } = COLLECTIONS[type];
    const length = Number(await run(lengthCommand));
    return {
      facts: [...facts, ['Length', format.number(length)]],
      entries: { read: (page) => readFitting(read, run, { ...page, length }), show: (items) => table(items, columns), empty: 'It has no entries.' },
    };
  }
  const size = Number(await run('STRLEN'));
  facts.push(['Size', format.bytes(size)]);
  if (size > bytesMax) return { facts, unloadedBytes: size };
  let value = '';
  for (let at = 0; at <= size; at += PIECE_BYTES) value += await run('GETRANGE', at, at + PIECE_BYTES - 1);
  return { facts, values: storedValue(btoa(value)) };
}
