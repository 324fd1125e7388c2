// A change feed in Chromium's EventSource, behind nginx.
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Cluster, eventually } from './cluster.js';
import { startNginx } from './nginx.js';
import { launchBrowser } from './visitor.js';

const BUCKET = '/v1/types/orders/buckets/shop';

/** follow runs in the page. It keeps a copy of the bucket, as a program would, and does nothing about failures. */
function follow(url) {
  const source = new EventSource(url);
  const seen = { copy: {}, changes: 0, connections: 0, idLengthMax: 0, hasId: false };
  source.addEventListener('open', () => seen.connections++);
  source.addEventListener('position', (event) => {
    seen.hasId = true; // for all changes so far
    seen.idLengthMax = Math.max(seen.idLengthMax, event.lastEventId.length);
  });
  source.addEventListener('change', (event) => {
    const { kind, key, siblings } = JSON.parse(event.data);
    seen.changes++;
    seen.hasId = false;
    if (kind === 'written') seen.copy[key] = siblings[0].value;
    else delete seen.copy[key];
  });
  window.look = () => ({ ...seen, isClosed: source.readyState === EventSource.CLOSED });
}

/** servesAFeed reports whether a member has a reader. */
async function servesAFeed({ http }) {
  return /^ringd_feed_readers [1-9]/m.test(await (await fetch(`http://${http}/metrics`)).text());
}

it('an EventSource behind nginx misses no key while its member is killed', async (t) => {
  const cluster = new Cluster();
  t.after(() => cluster.stop());
  const browser = await launchBrowser();
  t.after(() => browser.close());
  const members = await cluster.start({ size: 3, partitions: 1024 });
  await cluster.ringctl('bucket-type', 'create', 'orders', '--feed', '--sloppy=false');
  const url = await startNginx(t, members.map((member) => member.http));

  const stored = {};
  const write = (prefix, count) => eventually(async () => {
    const items = Array.from({ length: count }, (_, i) => ({ key: `${prefix}${i}`, value: 'v' }));
    const answer = await (await fetch(`${url}${BUCKET}/batch/put`, { method: 'POST', body: JSON.stringify({ items }) })).json();
    assert.deepEqual(answer.results.filter((result) => result.error), []);
    for (const { key, value } of items) stored[key] = value;
  });
  const page = await browser.newPage();
  const look = () => page.evaluate(() => window.look());
  const awaitCopy = () => eventually(async () => assert.deepEqual((await look()).copy, stored));
  const awaitId = () => eventually(async () => assert.ok((await look()).hasId));

  // The browser sends from=now again with each connection, which must not make it skip anything.
  await page.goto(`${url}/healthz`);
  await page.evaluate(follow, `${BUCKET}/changes?from=now`);
  await awaitId();
  await write('before', 1000);
  await awaitCopy();
  await awaitId();

  const victim = (await Promise.all(members.map(servesAFeed))).indexOf(true);
  await Promise.all([write('during', 300), cluster.kill(`n${victim + 1}`)]);
  await write('after', 300);
  await eventually(async () => assert.equal((await fetch(`${url}${BUCKET}/keys/before0`, { method: 'DELETE' })).status, 204));
  delete stored.before0;
  await awaitCopy();
  const { changes, connections, idLengthMax } = await look();
  t.diagnostic(`${changes} events for 1601 changes, over ${connections} connections; the longest id has ${idLengthMax} characters`);
  assert.ok(connections > 1 && idLengthMax <= 4000);

  // Now nginx has no member left, and would answer 502.
  await Promise.all(members.map((_, i) => cluster.kill(`n${i + 1}`)));
  await eventually(async () => assert.ok(await page.evaluate((before) => window.look().isClosed || window.look().connections > before, connections)));
  assert.equal((await look()).isClosed, false);
});
