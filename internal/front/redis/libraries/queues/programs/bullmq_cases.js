// Uses of BullMQ whose scripts touch many keys or many bytes: see ../doc.go. It fails unless each job is completed.
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';

import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';

const [name, url, prefix] = process.argv.slice(2);
const options = { connection: { url }, prefix };
const warn = (error) => console.error(error.message);
const queue = new Queue(name, options).on('error', warn);

// add enqueues jobs, so many in each transaction. Their ids make it safe to repeat one.
async function add(count, together, bytes, opts) {
  const data = { bytes, text: 'x'.repeat(bytes) };
  for (let first = 0; first < count; first += together) {
    const jobs = Array.from({ length: together }, (_, i) => ({ name, data, opts: { ...opts, jobId: `job-${first + i}` } }));
    await queue.addBulk(jobs).catch(() => queue.addBulk(jobs));
  }
}

// work runs jobs until the queue has no unfinished ones, and checks how many it has kept.
async function work(completed) {
  const check = async ({ data }) => assert.equal(data.text.length, data.bytes);
  const worker = new Worker(name, check, { ...options, concurrency: 4, runRetryDelay: 100 });
  worker.on('error', warn).on('failed', (_, error) => warn(error));
  const unfinished = () => queue.getJobCountByTypes('delayed', 'waiting', 'active').catch(warn);
  while ((await unfinished()) !== 0) await setTimeout(200);
  await worker.close();
  assert.deepEqual(await queue.getJobCounts('completed', 'failed'), { completed, failed: 0 });
}

const cases = {
  // All jobs are due when the worker starts, so its first script changes them all.
  async delayed() {
    await add(750, 250, 25_000, { delay: 1 });
    await work(750);
  },
  async large() {
    await add(30, 10, 500_000, { removeOnComplete: 10 });
    await work(10);
  },
  // The first job that is completed removes thousands of old ones. A script stores these, because running them would take long.
  async cleanup() {
    const keep = `for i = tonumber(ARGV[2]), ARGV[2] + 499 do
      local id = string.format('%036d', i)
      redis.call('HSET', ARGV[1] .. id, 'name', 'old', 'data', '{}', 'finishedOn', i)
      redis.call('ZADD', KEYS[1], i, id)
    end`;
    const client = new Redis(url);
    for (let first = 0; first < 6000; first += 500) await client.eval(keep, 1, queue.toKey('completed'), queue.toKey(''), first);
    await client.quit();
    await add(1, 1, 10, { removeOnComplete: { count: 100 } });
    await work(100);
  },
};

await cases[name]();
await queue.close();
