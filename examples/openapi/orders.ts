// Keeps orders in a bucket type of its own, with a client that was generated from /v1/openapi.json.
import { client } from './generated/client.gen.js';
import * as ringd from './generated/index.js';

declare const process: { env: { STORE_HTTP: string } };
client.setConfig({ baseUrl: `http://${process.env.STORE_HTTP}` });

const type = 'orders';
const path = { type, bucket: 'web' };
const throwOnError = true; // then data is never undefined

const { data: me } = await ringd.whoAmI({ throwOnError });
console.log('user:', me.enabled ? me.user : 'anybody');
const { data: health } = await ringd.getAlarms({ throwOnError });
for (const alarm of health.alarms) console.error(`${alarm.severity}: ${alarm.detail}`);
console.log('members that did not answer:', health.unanswered.map(({ member }) => member));

// A bucket type with a feed and two indexes
await ringd.createBucketType({ path: { type }, body: { strict: true, indexes: ['customer'] }, throwOnError });
await ringd.updateBucketType({ path: { type }, body: { feed: true }, throwOnError });
await ringd.addIndexOfType({ path: { type, index: 'total' }, throwOnError });
const { data: progress } = await ringd.getIndexProgressOfType({ path: { type }, query: { index: 'total', wait: '1m' }, throwOnError });
if (progress.ready < progress.partitions) throw new Error('the index is not built yet');
const { data: options } = await ringd.getBucketType({ path: { type }, throwOnError });
console.log('type:', options.strict, options.feed, options.indexes);

// Writes. Each item of a batch has its own outcome.
const items: ringd.RingdPutItem[] = [
  { key: 'a', json: { customer: 'ada', total: 10 } },
  { key: 'b', json: { customer: 'bob', total: 20 } },
  { key: 'c', json: { customer: 'cy', total: 30 } },
  { key: 'd', json: { customer: 'ada', total: 40 } },
];
const { data: stored } = await ringd.batchPutOfType({ path, body: { items }, throwOnError });
const { data: deleted } = await ringd.batchDeleteOfType({ path, body: { items: [{ key: 'd' }] }, throwOnError });
for (const { error } of [...stored.results, ...deleted.results]) if (error) throw new Error(error.message);

const body = new Blob([JSON.stringify({ customer: 'bob', total: 50 })]);
const headers = { 'Content-Type': 'application/json' };
const once = { 'Idempotency-Key': crypto.randomUUID() };
const { data: inserted } = await ringd.insertKeyOfType({ path, query: { prefix: 'new-' }, body, headers: { ...headers, ...once }, throwOnError });
console.log('inserted:', inserted.key);

// PATCH has the name expireKey. With a body, it applies a merge patch.
await ringd.expireKeyOfType({ path: { ...path, key: 'a' }, body: { total: 15 }, throwOnError });
const { error: refusal } = await ringd.putKeyOfType({ path: { ...path, key: 'd' }, body, headers: { ...headers, 'If-Match': '*' } });
console.log('replacing a deleted order:', refusal?.error.code);

// Queries. A longer answer would have a cursor for the next page.
const customers = { index: 'customer', equal: ['ada', 'bob'] };
const { data: page } = await ringd.queryOfType({ path, query: { ...customers, values: true, json: true }, throwOnError });
for (const { key, term, siblings } of page.items) {
  const customer = term as string;
  console.log(`${customer} has ordered ${key}:`, siblings?.[0].json);
}
const between = { index: 'total', after: '15', before: '50' };
const { data: found } = await ringd.queryOfType({ path, query: between, throwOnError });
const { data: count } = await ringd.countMatchesOfType({ path, query: between, throwOnError });
console.log('above 15 and below 50:', found.items.map(({ key }) => key), count.matches);

// A group follows the feed until it has seen the four orders.
const group = { ...path, group: 'billing' };
const reader = 'first';
const written = new Set<string | undefined>();
const handled: ringd.RingdHandledBatch = {};
while (written.size < 4) {
  const { data: batch } = await ringd.pollGroupOfType({ path: group, query: { reader }, body: handled, throwOnError });
  for (const { kind, key } of batch.changes) if (kind === 'written') written.add(key);
  handled.receipt = batch.receipt;
}
await ringd.leaveGroupOfType({ path: group, query: { reader }, body: handled, throwOnError });
console.log('billed:', [...written].sort().join(' '));
const { data: list } = await ringd.listGroups({ throwOnError });
const { data: removal } = await ringd.deleteGroupOfType({ path: group, throwOnError });
console.log('groups:', list.groups.map(({ name }) => name), 'deleted:', removal.found);
