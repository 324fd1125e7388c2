// Kills the first member of run.sh, which is the only one that the clients were told of.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import Redis from 'ioredis';
import { createSentinel } from 'redis';

test('clients find another member through Sentinel', { timeout: 120_000 }, async (t) => {
  const first = () => [{ host: '127.0.0.1', port: Number(process.env.SENTINEL_PORTS.split(' ')[0]) }];
  const ioredis = new Redis({ name: 'ringd', sentinels: first() });
  const nodeRedis = createSentinel({ name: 'ringd', sentinelRootNodes: first() });
  t.after(() => Promise.all([ioredis.disconnect(), nodeRedis.destroy()]));
  for (const client of [ioredis, nodeRedis]) client.on('error', () => {}); // they report the broken connections
  await nodeRedis.connect();
  for (const client of [ioredis, nodeRedis]) await client.incr('survivor');

  const closed = new Promise((resolve) => ioredis.once('close', resolve));
  process.kill(Number(process.env.FIRST_PID), 'SIGKILL');
  await closed;
  assert.equal(await ioredis.incr('survivor'), 3);
  assert.equal(await nodeRedis.get('survivor'), '3');
});
