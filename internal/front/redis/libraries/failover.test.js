// Ends the master with the signal in SIGNAL. All clients have to find the same other member.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';

import Redis from 'ioredis';
import { createSentinel } from 'redis';

const sentinels = process.env.SENTINEL_PORTS.split(' ').map((port) => ({ host: '127.0.0.1', port: Number(port) }));

// A client is a function that tries a write, and returns INFO of its server, or nothing.
function inNode(library) {
  library.on('error', () => {}); // they report the broken connections
  return () => library.incr('survivor').then(() => library.info('server')).catch(() => '');
}

function inProcess(t, program, ...args) {
  const child = spawn(program, [...args, ...sentinels.map((s) => `${s.host}:${s.port}`)]);
  t.after(() => child.stdin.end());
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return async () => {
    child.stdin.write('\n');
    const { value, done } = await lines.next();
    assert.ok(!done, `${program} has ended`);
    return value;
  };
}

// masterOf waits until all clients write to one process other than the given one, and returns its id.
async function masterOf(t, clients, ended) {
  for (;;) {
    const infos = await Promise.all(clients.map((client) => client()));
    const [id, ...others] = new Set(infos.map((info) => Number(/process_id:(\d+)/.exec(info)?.[1])));
    if (id && id !== ended && others.length === 0) return id;
    await setTimeout(50, null, { signal: t.signal });
  }
}

test('clients find another member through Sentinel', { timeout: 240_000 }, async (t) => {
  // These two learn of the other Sentinels from the first.
  const ioredis = new Redis({ name: 'orders', sentinels: [{ ...sentinels[0] }] });
  const nodeRedis = createSentinel({ name: 'orders', sentinelRootNodes: [{ ...sentinels[0] }] });
  t.after(() => Promise.all([ioredis.disconnect(), nodeRedis.destroy()]));
  const clients = [
    inNode(ioredis),
    inNode(nodeRedis),
    inProcess(t, process.env.GO, 'run', './follower'),
    inProcess(t, process.env.PYTHON, '-B', 'follower/main.py'),
  ];
  await nodeRedis.connect();

  const master = await masterOf(t, clients);
  const began = Date.now();
  process.kill(master, process.env.SIGNAL);
  await masterOf(t, clients, master);
  t.diagnostic(`all clients write again ${Date.now() - began} ms after ${process.env.SIGNAL}`);
});
