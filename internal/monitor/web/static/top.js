// The busiest users, bucket types, keys, collections, buckets, clients and partitions, and the largest collections.
import { link } from './address.js';
import { byId, fieldById, html, render } from './dom.js';
import * as format from './format.js';
import { note, problem, state, table, unanswered } from './parts.js';
import { REDIS_TYPE } from './redis.js';
import { call } from './rpc.js';
import { storedName, storedText } from './stored.js';
import { atLeast } from './totals.js';

const bucketPlace = ({ bucketType, bucket = '' }) => ({ type: bucketType, bucket });

const describeName = ({ key, shortened }) => [storedName(key.key), shortened && html('small', {}, 'shortened')];

/** describeKey links to a row's key, unless the row has only a part of its name, or a hash tag. */
function describeKey(row) {
  if (row.shortened || row.key.bucketType === REDIS_TYPE) return describeName(row);
  return link({ view: 'key', ...bucketPlace(row.key), key: row.key.key }, describeName(row));
}

const BUCKET = {
  Type: ({ key }) => key.bucketType ?? 'default',
  Bucket: ({ key, shortened }) => (shortened ? storedName(key.bucket) : link({ view: 'data', ...bucketPlace(key) }, storedName(key.bucket))),
};
const PARTITION = { Partition: ({ partition = 0 }) => link({ view: 'overview', partition }, partition) };
const COLLECTION = { ...BUCKET, Collection: describeName, ...PARTITION };
const LOAD = {
  Work: (row) => format.rate(row.workPerSecond),
  Requests: (row) => format.rate(row.requestsPerSecond),
  Traffic: (row) => `${format.bytes(row.bytesPerSecond)}/s`,
  Siblings: (row) => format.number(row.siblings),
  Largest: (row) => format.bytes(row.largestBytes),
};
const STORED = { Type: (row) => row.bucketType, 'All copies': (row) => `about ${format.bytes(row.bytes)}` };
const QUOTA = {
  Type: (row) => row.bucketType,
  Buckets: (row) => (row.bucket ? [storedName(row.bucket), row.prefix && html('small', {}, 'prefix')] : 'all'),
  Used: (row) => format.bytes(row.usedBytes),
  Quota: (row) => format.bytes(row.bytesMax),
  Writes: (row) => (Number(row.usedBytes) >= Number(row.bytesMax) ? state('critical', 'Refused') : 'Accepted'),
};
const REFUSAL = {
  Limit: (row) => row.limit,
  Type: (row) => storedText(row.bucketType ?? ''),
  User: (row) => storedText(row.user ?? ''),
  'Refusals so far': (row) => format.number(Number(row.total)),
};

const REDIS_ROWS = "Redis' keys with the same hash tag share the row of that tag. In the databases 16 to 31, all keys have the empty tag.";

let denied = false;

export async function refreshTop() {
  if (denied) return;
  try {
    const top = await call('Monitor/Top', { by: fieldById('top-order').value });
    render(byId('top-lists'),
      note(`Estimated from samples. All keys together get ${atLeast(top.unanswered, format.number(top.requestsPerSecond))} requests per second.`),
      top.refusals && html('div', {}, html('h3', {}, 'Limits hit in the last minute'),
        table(top.refusals, REFUSAL, (row) => JSON.stringify([row.limit, row.bucketType, row.user]))),
      top.quotas && html('div', {}, html('h3', {}, 'Fullest quotas'),
        table(top.quotas, QUOTA, (row) => JSON.stringify([row.bucketType, row.bucket, row.prefix]))),
      top.users && list('Users', top.users, { User: (row) => storedText(row.user) }),
      list('Bucket types', top.bucketTypes, { Type: BUCKET.Type }),
      list('Keys', top.keys, { ...BUCKET, Key: describeKey, ...PARTITION }),
      top.keys?.some(({ key }) => key.bucketType === REDIS_TYPE) && note(REDIS_ROWS),
      top.collections && list('Collections', top.collections, COLLECTION),
      list('Buckets', top.buckets, BUCKET),
      list('Clients', top.clients, { Client: (row) => storedText(row.client) }),
      list('Partitions', top.partitions, PARTITION),
      top.largeCollections && html('div', {}, html('h3', {}, 'Largest collections'),
        table(top.largeCollections, { ...COLLECTION, 'One copy on disk': (row) => `about ${format.bytes(row.diskBytes)}` }, identity)),
      top.storedTypes && html('div', {}, html('h3', {}, 'Largest bucket types'),
        table(top.storedTypes, STORED, (row) => row.bucketType)),
      unanswered(top.unanswered));
  } catch (error) {
    denied = error.status === 403;
    render(byId('top-lists'), problem(error));
  }
}

const identity = (row) => JSON.stringify([row.key, row.client, row.partition, row.id]);

const list = (title, rows, columns) =>
  html('div', {}, html('h3', {}, title), rows ? table(rows, { ...columns, ...LOAD }, identity) : note('None.'));
