// nginx with the configuration in deploy/proxy.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually } from './cluster.js';

const CONFIG = new URL('../../../../deploy/proxy/nginx.conf', import.meta.url);

async function freeAddress() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = `127.0.0.1:${server.address().port}`;
  await once(server.close(), 'close');
  return address;
}

/** startNginx runs nginx in front of three members until the test ends, and returns its URL. */
export async function startNginx(t, members) {
  const dir = mkdtempSync(join(tmpdir(), 'ringd-nginx-'));
  const addresses = { 8080: await freeAddress(), 7602: members[0], 7612: members[1], 7622: members[2] };
  const config = readFileSync(CONFIG, 'utf8').replace(/127\.0\.0\.1:(\d+)/g, (_, port) => addresses[port]);
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${dir}/temp;`).join(' ');
  writeFileSync(join(dir, 'nginx.conf'), `daemon off; master_process off; pid ${dir}/pid; events {}\nhttp { access_log off; ${paths}\n${config}}`);
  const child = spawn('nginx', ['-e', join(dir, 'log'), '-c', join(dir, 'nginx.conf')], { env: { PATH: `${process.env.PATH}:/usr/sbin` }, stdio: 'inherit' });
  const ended = once(child, 'exit');
  t.after(async () => {
    child.kill('SIGKILL');
    await ended;
    rmSync(dir, { recursive: true });
  });
  const url = `http://${addresses[8080]}`;
  await eventually(async () => assert.equal((await fetch(`${url}/readyz`)).status, 200));
  return url;
}
