// The part of cpu_time.py for TypeScript.
import { get } from 'node:http';
import { Client } from '../typescript/dist/index.js';

const TURNS = 41;
const GETS = 500;

const address = process.argv[2];
const [hostname, port] = address.split(':');
const bucket = new Client(address).bucket('b');

function bare() {
  return new Promise((resolve) => {
    get({ hostname, port, path: '/v1/buckets/b/keys/k' }, (response) => {
      const chunks = [];
      response.on('data', (chunk) => chunks.push(chunk));
      response.on('end', () => resolve(JSON.parse(Buffer.concat(chunks))));
    });
  });
}

async function microseconds(request) {
  const began = process.cpuUsage();
  for (let i = 0; i < GETS; i++) await request();
  const { user, system } = process.cpuUsage(began);
  return (user + system) / GETS;
}

const turns = [];
while (turns.length < TURNS) turns.push([await microseconds(() => bucket.get('k')), await microseconds(bare)]);
const median = (of, digits) => turns.map(of).sort((a, b) => a - b)[TURNS >> 1].toFixed(digits);
console.log(`typescript: ${median(([a]) => a)} µs, node:http: ${median(([, b]) => b)} µs, median ratio ${median(([a, b]) => a / b, 2)}`);
