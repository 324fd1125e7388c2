// BullMQ's producer and worker: see ../doc.go.
import { writeSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';

import { Queue, Worker } from 'bullmq';

const [role, url, name, jobs, lanes] = process.argv.slice(2);
const connection = { url, retryStrategy: () => 100 };
const print = (job) => writeSync(1, `${job}\n`);
const warn = (error) => console.error(error.message);

async function enqueue(queue, job) {
  for (;;) {
    try {
      await queue.add(job, {}, { removeOnComplete: 1000 });
      return print(job);
    } catch (error) {
      warn(error);
      await setTimeout(100);
    }
  }
}

if (role === 'work') {
  // A job that is found stalled more often than maxStalledCount fails without having run.
  const recovery = { lockDuration: 2000, stalledInterval: 500, maxStalledCount: 100, runRetryDelay: 100, drainDelay: 1 };
  new Worker(name, async (job) => void print(job.name), { connection, concurrency: 10, ...recovery }).on('error', warn);
} else {
  const queue = new Queue(name, { connection }).on('error', warn);
  await Promise.all(
    Array.from({ length: Number(lanes) }, async (_, lane) => {
      for (let n = lane; n < Number(jobs); n += Number(lanes)) await enqueue(queue, `job-${n}`);
    }),
  );
  await queue.close();
}
