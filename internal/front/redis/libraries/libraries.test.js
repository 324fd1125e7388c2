// Libraries of Node against the members of run.sh. Each test uses several members.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';

import KeyvRedis from '@keyv/redis';
import { createAdapter, createShardedAdapter } from '@socket.io/redis-adapter';
import { RedisStore } from 'connect-redis';
import express from 'express';
import session from 'express-session';
import Redis from 'ioredis';
import Keyv from 'keyv';
import { RateLimiterRedis } from 'rate-limiter-flexible';
import { createClient } from 'redis';
import { Server } from 'socket.io';
import { io } from 'socket.io-client';

const URLS = process.env.REDIS_PORTS.split(' ').map((port) => `redis://127.0.0.1:${port}/3`);
const PATIENT = { timeout: 120_000 }; // for a busy machine

const connectors = {
  async 'node-redis'(t, url) {
    const client = await createClient({ url }).connect();
    t.after(() => client.close());
    return client;
  },
  async ioredis(t, url) {
    const client = new Redis(url);
    t.after(() => client.quit());
    await once(client, 'ready');
    return client;
  },
};

/** atEachMember returns what make returns for the URL of each member. */
const atEachMember = (make) => Promise.all(URLS.map(make));

/** listen has an HTTP server take a free port, and returns its URL. */
async function listen(t, server) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  return `http://127.0.0.1:${server.address().port}`;
}

for (const [name, connect] of Object.entries(connectors)) {
  test(`${name}: a program's commands share one connection`, PATIENT, async (t) => {
    const client = await connect(t, URLS[0]);
    const turns = [...Array(2000).keys()];
    const counts = await Promise.all(turns.map((i) => client.incr(`${name}:${i % 20}`)));
    assert.deepEqual(counts, turns.map((i) => 1 + Math.floor(i / 20)));
  });

  test(`${name}: rate-limiter-flexible`, PATIENT, async (t) => {
    const options = { keyPrefix: name, points: 10, duration: 600, useRedisPackage: name === 'node-redis' };
    const limiters = await atEachMember(async (url) => new RateLimiterRedis({ ...options, storeClient: await connect(t, url) }));
    const outcomes = await Promise.allSettled(Array.from({ length: 30 }, (_, i) => limiters[i % 3].consume('visitor')));
    assert.equal(outcomes.filter(({ status }) => status === 'fulfilled').length, 10);
    assert.equal((await limiters[0].get('visitor')).consumedPoints, 30);
  });

  for (const adapt of name === 'node-redis' ? [createAdapter, createShardedAdapter] : [createAdapter]) {
    test(`${name}: Socket.IO with ${adapt.name}`, PATIENT, async (t) => {
      const prefix = `${name}-${adapt.name}`;
      const [first, , last] = await atEachMember(async (url) => {
        const [publisher, subscriber, http] = [await connect(t, url), await connect(t, url), createServer()];
        const server = new Server(http, { adapter: adapt(publisher, subscriber, { key: prefix, channelPrefix: prefix }) });
        await subscriber.ping(); // is answered after the adapter's subscriptions
        return { server, url: await listen(t, http) };
      });
      const browser = io(last.url, { transports: ['websocket'] });
      const [socket] = await once(last.server, 'connection');
      try {
        const news = new Promise((resolve) => browser.on('news', resolve));
        first.server.emit('news', Buffer.from([0, 255]));
        assert.deepEqual(await news, Buffer.from([0, 255]));
        assert.equal(await first.server.of('/').adapter.serverCount(), 3);
        assert.deepEqual((await first.server.fetchSockets()).map(({ id }) => id), [socket.id]);
      } finally {
        socket.disconnect(true);
        browser.close();
      }
    });
  }
}

test('connect-redis: a login and a logout hold at every web server', PATIENT, async (t) => {
  const sites = await atEachMember(async (url) => {
    const store = new RedisStore({ client: await connectors['node-redis'](t, url) });
    const app = express().use(session({ store, secret: 'only for this test', resave: false, saveUninitialized: false }));
    app.get('/login', (request, response) => response.send((request.session.user = 'ada')));
    app.get('/who', (request, response) => response.send(request.session.user ?? 'nobody'));
    app.get('/logout', (request, response) => request.session.destroy(() => response.end()));
    return { store, url: await listen(t, createServer(app)) };
  });
  const login = await fetch(`${sites[0].url}/login`);
  await login.text();
  const visit = async (site, path) => (await fetch(site.url + path, { headers: { cookie: login.headers.get('set-cookie') } })).text();
  assert.equal(await visit(sites[1], '/who'), 'ada');
  assert.deepEqual((await sites[2].store.all()).map(({ user }) => user), ['ada']);
  await visit(sites[2], '/logout');
  assert.equal(await visit(sites[0], '/who'), 'nobody');
});

test('Keyv', PATIENT, async (t) => {
  const [first, second, third] = await atEachMember((url) => {
    const cache = new Keyv({ store: new KeyvRedis(url, { throwOnErrors: true }), namespace: 'cache', throwOnErrors: true });
    t.after(() => cache.disconnect());
    return cache;
  });
  await first.setMany([{ key: 'a', value: { n: 1 }, ttl: 600_000 }, { key: 'b', value: 2 }, { key: 'c', value: 3 }]);
  assert.deepEqual(await second.getMany(['a', 'b', 'z']), [{ n: 1 }, 2, undefined]);
  await third.deleteMany(['a', 'b']);
  assert.deepEqual(await first.hasMany(['a', 'b', 'c']), [false, false, true]);
  await second.clear();
  assert.equal(await third.get('c'), undefined);
});
