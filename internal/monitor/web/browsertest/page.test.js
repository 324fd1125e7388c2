// The web page in Chromium, against real members. The tests of a suite share a cluster, and build on each other.
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { Cluster, PASSWORD, eventually } from './cluster.js';
import { serveForeignPage } from './foreign.js';
import { Visitor, launchBrowser } from './visitor.js';

const MARKUP = '<img src=x onerror=alert(1)>';

/** setUp gives the present suite a cluster, and a visitor of its page. */
function setUp(options) {
  const cluster = new Cluster();
  const visitor = new Visitor();
  let browser;
  before(async () => {
    browser = await launchBrowser();
    await cluster.start(options);
    await visitor.open(browser, cluster.url);
  });
  afterEach(() => assert.deepEqual(visitor.problems, []));
  after(() => Promise.all([browser?.close(), cluster.stop()]));
  return { cluster, visitor };
}

function withAnotherSite() {
  const { cluster, visitor } = setUp({ size: 1 });
  const island = new Cluster();
  after(() => island.stop());

  it('shows a link, and that it is down', async () => {
    await island.start({ size: 1 });
    await cluster.ringctl('bucket-type', 'create', 'shop');
    await island.ringctl('site', 'link', 'hub', cluster.address, '--as=island', '--bucket-type=shop');
    await visitor.sees('#sites td', 'shop from island');
    await visitor.sees('#sites .state.well', 'following');
    await island.kill('n1');
    await visitor.sees('#sites .state.warning', 'down');
    await visitor.checkLayout('sites');
  });
}

function withoutAccounts() {
  const { cluster, visitor } = setUp({ size: 3 });

  it('shows a healthy cluster', async () => {
    await visitor.sees('.banner.well', '3 of 3');
    assert.match(await visitor.page.title(), /well/);
    await visitor.checkLayout('healthy');
  });

  it('shows stored names and values as text', async () => {
    await cluster.ringctl('put', MARKUP, MARKUP, `${MARKUP}\u202e`, '--meta', `by=${MARKUP}`, '--content-type', 'text/html');
    await cluster.ringctl('put', MARKUP, MARKUP, '--file', cluster.file('binary', Buffer.from([0, 255, 16])), '--overwrite=false');
    await visitor.readKey('default', MARKUP, MARKUP);
    await visitor.sees('#key-result h3', `${MARKUP} / ${MARKUP}`);
    await visitor.sees('pre', `${MARKUP}\\xe2\\x80\\xae`);
    await visitor.sees('pre', '00 ff 10');
    await visitor.sees('#key-result', '3 of 3 owners answered');
    await visitor.checkLayout('key');

    await visitor.goTo('events');
    await visitor.sees('#events-list td', `key=${MARKUP}`); // n1 has reported the page's read as slow
    await visitor.checkLayout('events');

    await visitor.goTo('top');
    await eventually(async () => { // only a sample of the requests is counted
      await cluster.ringctl('put', MARKUP, MARKUP, 'again', '--overwrite');
      assert.ok((await visitor.page.locator('#top-lists td[data-label=Key]').allTextContents()).includes(MARKUP));
    });
    await visitor.checkLayout('top');
    assert.equal(await visitor.page.locator('main img').count(), 0);
  });

  it('reads a data type, and a large value only on request', async () => {
    await cluster.ringctl('bucket-type', 'create', 'sets', '--data', 'set');
    await eventually(() => cluster.ringctl('set', 'add', 'carts', 'alice', 'milk', '--bucket-type', 'sets'));
    await visitor.readKey('sets', 'carts', 'alice');
    await visitor.sees('#key-result td', 'milk');

    await cluster.ringctl('put', 'files', 'large', '--file', cluster.file('large', 'word '.repeat(60_000)));
    await visitor.readKey('default', 'files', 'l\\x61rge');
    await visitor.press('#key-result button');
    await visitor.sees('pre', 'word word');
  });

  const api = (path) => new URL(`/v1/buckets/site/${path}`, cluster.url).href;
  const store = (key, value, type) => cluster.ringctl('put', 'site', key, value, '--content-type', type);

  it('runs no script of a stored value', async (t) => {
    const script = '<script>document.getElementById("state").textContent = "ran"</script>';
    const html = `<p id="state">shown</p>${script}`;
    await store('page', html, 'text/html');
    await store('drawing', `<svg xmlns="http://www.w3.org/2000/svg"><text id="state">shown</text>${script}</svg>`, 'image/svg+xml');
    const tab = await visitor.openTab(t);
    await tab.goto(`http://127.0.0.1:${await serveForeignPage(t, html)}/`);
    assert.equal(await tab.textContent('#state'), 'ran', 'from another server, the script runs');
    for (const key of ['page', 'drawing']) {
      await tab.goto(api(`keys/${key}`));
      assert.equal(await tab.textContent('#state'), 'shown', key);
      assert.equal(await tab.evaluate(() => self.origin), 'null', key);
    }
  });

  it('lets no page of another origin write or read', async (t) => {
    await store('code', 'self.secret = 1', 'text/javascript');
    await store('picture', '<svg xmlns="http://www.w3.org/2000/svg" width="1" height="1"/>', 'image/svg+xml');
    // A browser sends a POST of plain text without asking the server first. The form's field spells the same JSON.
    const batch = '{"items":[{"key":"planted","value":"="}]}';
    const [name, value] = batch.split('=');
    const form = `<form method="post" enctype="text/plain" action="${api('batch/put')}"><input name='${name}' value='${value}'><button>Go</button></form>`;
    const port = await serveForeignPage(t, form);
    const planted = async () => (await fetch(api('keys/planted?r=all'))).status;
    const tab = await visitor.openTab(t);

    for (const host of ['127.0.0.1', 'localhost']) { // the same site as the member, and another one
      await tab.goto(`http://${host}:${port}/`);
      const succeeded = await tab.evaluate(async ([base, body]) => {
        const fetched = (path, options) => fetch(base + path, options).then((answer) => answer.ok, () => false);
        const embedded = (tag, path) => new Promise((resolve) => document.body.append(
          Object.assign(document.createElement(tag), { onload: () => resolve(true), onerror: () => resolve(false), src: base + path })));
        return {
          put: await fetched('keys/planted', { method: 'PUT', body }),
          post: await fetched('batch/put', { method: 'POST', mode: 'no-cors', body }),
          get: await fetched('keys/code'),
          script: await embedded('script', 'keys/code'),
          image: await embedded('img', 'keys/picture'),
        };
      }, [api(''), batch]);
      assert.deepEqual(succeeded, { put: false, post: false, get: false, script: false, image: false }, host);
      const [answer] = await Promise.all([tab.waitForResponse(api('batch/put')), tab.click('button')]);
      assert.equal(answer.status(), 403, host);
      await tab.waitForURL(api('batch/put'));
      assert.equal(await planted(), 404, host);
    }

    await fetch(api('batch/put'), { method: 'POST', body: batch });
    assert.equal(await planted(), 200, 'from a program, the same request writes');
  });

  it('works by keyboard', async () => {
    const { page } = visitor;
    await visitor.goTo('top');
    await Promise.all([page.waitForRequest((r) => r.postData()?.includes('BYTES')), visitor.press('#top-order', 'ArrowDown')]);
    await visitor.goTo('events');
    await Promise.all([page.waitForRequest((r) => r.postData()?.includes('WARNING')), visitor.press('#events-level', 'ArrowDown')]);
    await visitor.goTo('runbook');
    await visitor.press('#runbook-entries summary');
    await visitor.sees('.runbook', 'Cleared');
    await visitor.checkLayout('runbook');

    await visitor.goTo('overview');
    await visitor.press('#ring-colour', 'ArrowDown');
    await visitor.press('#ring-legend [value=zone-2]');
    await visitor.sees('[aria-pressed=true]', 'zone-2');
    await visitor.press('#ring-colour', 'ArrowUp');
    await visitor.press('#ring-partition', 'ArrowUp');
    await visitor.sees('#ring-owners', 'Partition 1');

    await visitor.press('#pause');
    await visitor.sees('#health', 'Paused');
    await visitor.press('#pause');
    await visitor.sees('#health', '3 of 3');
  });

  it('shows a move', async () => {
    // The first 32 MiB pass at once, whatever the rate.
    await cluster.ringctl('bench', '--keys=480', '--value-size=100000', '--workers=4', '--workload=c', '--count=100', '--warm-up=0s', '--keep');
    await cluster.ringctl('settings', 'set', 'transfer_rate', '64KiB');
    await cluster.add('n4', '--zone=zone-3');
    await eventually(() => cluster.ringctl('replace', 'n3', 'n4'));
    await visitor.sees('#health', 'Staged');
    await eventually(() => cluster.ringctl('commit', '--yes'));
    await visitor.sees('#moves', 'n3 → n4');
    await visitor.sees('#ring-legend', /moving: [1-9]/);
    await visitor.checkLayout('move');
  });

  it('shows a killed member, and keeps the runbook entry open', async () => {
    await cluster.kill('n2');
    await visitor.sees('#members [data-key=n2]', 'not answering');
    await visitor.sees('#ring-legend', 'copy missing: 64');
    await visitor.sees('#ring-legend', 'hints: at least');
    await visitor.sees('.figures', /Reads\s*at least.*Writes\s*at least.*Data\s*\d/s); // n2's last report counts
    await visitor.page.reload();
    await visitor.sees('.figures', /Data\s*at least/);
    const alarm = '#alarms [data-key="member_unreachable n2"]';
    await visitor.press(`${alarm} summary`);
    const age = visitor.page.locator(`${alarm} .heading .muted`);
    const earlier = await age.textContent();
    await eventually(async () => assert.notEqual(await age.textContent(), earlier));
    await visitor.sees(`${alarm} details[open] summary:focus`, 'Runbook');
    await visitor.checkLayout('killed');

    await visitor.press('#theme');
    assert.equal(await visitor.page.evaluate(() => getComputedStyle(document.body).colorScheme), 'dark');
    await visitor.checkLayout('killed-dark');
  });

  it('says when its own member stops answering', async () => {
    await cluster.kill('n1');
    await visitor.sees('#health', 'No answer from n1');
    assert.match(await visitor.page.title(), /No answer/);
    await visitor.checkLayout('no-answer');
  });
}

function withData() {
  const { cluster, visitor } = setUp({ size: 1 });
  const seesKeys = (want) => eventually(async () => assert.deepEqual(await visitor.page.locator('#data-keys .choice').allTextContents(), want));
  const numbered = (prefix, from, to) => Array.from({ length: to - from }, (_, i) => prefix + `${from + i}`.padStart(2, '0'));
  const next = (list) => visitor.press(`#data-${list} .pages button:nth-child(2)`);
  const put = (type, bucket, items) => eventually(async () => {
    const url = new URL(`/v1/types/${type}/buckets/${bucket}/batch/put`, cluster.url);
    const { results } = await (await fetch(url, { method: 'POST', body: JSON.stringify({ items }) })).json();
    assert.deepEqual(results.filter(({ error }) => error), []);
  });
  const fill = (type, bucket, keys) => put(type, bucket, keys.map((key) => ({ key, value: `of ${key}` })));

  it('lists buckets with their sizes, and keys in pages', async () => {
    await cluster.ringctl('bucket-type', 'create', 'history', '--separator', '/');
    await fill('history', 'orders', [...numbered('ann/', 0, 25), ...numbered('bob/', 0, 25)]);
    await visitor.browse('history');
    await visitor.sees('#data-buckets td', /^50 keys, 450 B$/);
    await visitor.choose('buckets', 'orders');
    await seesKeys(numbered('ann/', 0, 20));
    await visitor.find({ prefix: 'bob/' });
    await seesKeys(numbered('bob/', 0, 20));
    await next('keys');
    await seesKeys(numbered('bob/', 20, 25));
    await visitor.sees('#data-keys [aria-disabled]:focus', 'Next');
    await visitor.press('#data-keys .pages button');
    await visitor.choose('keys', 'bob/01');
    await visitor.sees('#data-value pre', 'of bob/01');
    await visitor.checkLayout('data');
    await visitor.find({ prefix: 'carl' });
    await visitor.sees('#data-keys', 'No key matches');
  });

  it('does not take empty pages for the end', async () => {
    const empty = { json: { items: [], cursor: 'more' } }; // a member answers so among many deleted keys
    await visitor.page.route('**/range?*', (route) => route.fulfill(empty));
    await visitor.find({ prefix: '' });
    await visitor.sees('#data-keys button', 'Search on');
    await visitor.page.unrouteAll();
  });

  it('shows busy collections', async () => {
    await visitor.goTo('top');
    await fill('history', 'orders', numbered('ann/', 0, 25));
    await visitor.sees('td[data-label=Collection]', /^ann\/$/);
  });

  it('browses names of any bytes, and shows them as text', async () => {
    await cluster.ringctl('bucket-type', 'create', 'odd');
    await put('odd', `${encodeURIComponent(`${MARKUP}/?#%`)}%ff`, [{ key: MARKUP, value: MARKUP }, { key_b64: btoa('\xff+&'), value: 'binary' }]);
    await cluster.ringctl('put', '..', 'k', 'v', '--bucket-type', 'odd');
    await visitor.browse('odd');
    await visitor.sees('#data-buckets [role=alert]', 'the name ".."');
    await visitor.choose('buckets', `${MARKUP}/?#%\\xff`);
    await visitor.choose('keys', MARKUP);
    await visitor.sees('#data-value pre', MARKUP);
    assert.equal(await visitor.page.locator('main img').count(), 0);
    await visitor.checkLayout('data-names');
    await visitor.find({ prefix: '\\xff+&' });
    await seesKeys(['\\xff+&']);
  });

  it('pages through buckets, and says which size is an estimate', async () => {
    await cluster.ringctl('bucket-type', 'create', 'many');
    await Promise.all(numbered('b', 0, 20).map((bucket) => fill('many', bucket, ['k'])));
    // A member counts exactly if its first partition suggests fewer than 10,000 keys, so stay well above that.
    for (const prefix of numbered('', 0, 16)) await fill('many', 'large', numbered(prefix, 0, 1000));
    await visitor.browse('many');
    await next('buckets');
    await visitor.sees('#data-buckets tr', /large1\d,\d{3} keys, .* \(estimated\)/);
  });

  it('finds keys by an index', async () => {
    await cluster.ringctl('bucket-type', 'create', 'people', '--index', 'age', '--index', 'city');
    await put('people', 'staff', numbered('p', 0, 30).map((key, age) => ({ key, value: JSON.stringify({ age, city: age < 5 ? 'Berlin' : MARKUP }) })));
    await visitor.browse('people');
    await visitor.choose('buckets', 'staff');
    await visitor.page.selectOption('[name=index]', 'city');
    await visitor.find({ equal: MARKUP });
    await seesKeys(numbered('p', 5, 25));
    await next('keys');
    await seesKeys(numbered('p', 25, 30));
    await visitor.sees('td[data-label=Term]', MARKUP);

    await visitor.page.selectOption('[name=index]', 'age');
    await visitor.page.selectOption('[name=match]', 'range');
    await visitor.find({ from: '28' });
    await seesKeys(['p28', 'p29']);
    await visitor.find({ from: '9', to: '11' });
    await seesKeys(['p09', 'p10', 'p11']);
    await visitor.checkLayout('data-query');
  });

  it('shows the values of a plot under the pointer', async () => {
    const { page } = visitor;
    await visitor.goTo('overview');
    const plot = page.locator('figure', { hasText: 'Memory' });
    await plot.waitFor();
    await plot.hover({ position: { x: (await plot.boundingBox()).width - 5, y: 50 } });
    await visitor.sees('[role=tooltip]', /n1[\d.,]+ MiB/);
    await page.hover('h1');
    await page.getByRole('tooltip').waitFor({ state: 'detached' });
  });
}

function withAccounts() {
  const { cluster, visitor } = setUp({ size: 1, secure: true });

  it('asks for a login', async () => {
    await visitor.logIn('admin', 'a wrong password');
    await visitor.sees('#login-problem', /./);
    await visitor.checkLayout('login');
    await visitor.logIn('admin', PASSWORD);
    await visitor.sees('#health', '1 of 1');
    assert.deepEqual(await visitor.page.context().storageState(), { cookies: [], origins: [] });
    await visitor.press('#logout');
    await visitor.sees('#login', 'Log in');
  });

  it('says what a user may not see, and asks only once', async () => {
    await cluster.ringctl('user', 'create', 'reader', '--role', 'readonly', '--new-password-file', 'password');
    let calls = 0;
    visitor.page.on('request', (request) => (calls += request.url().endsWith('/Top')));
    await visitor.logIn('reader', PASSWORD);
    await visitor.goTo('top');
    await visitor.sees('#top-lists [role=alert]', 'administer');
    await visitor.page.waitForResponse('**/Overview');
    await visitor.page.waitForRequest('**/Overview');
    assert.equal(calls, 1);
  });

  it('browses only what the grants allow, and says why not more', async () => {
    await cluster.ringctl('bucket-type', 'create', 'closed');
    await cluster.ringctl('user', 'create', 'lister', '--new-password-file', 'password');
    await cluster.ringctl('grant', '--action', 'list', '--bucket', 'carts', '--to', 'lister');
    for (const bucket of ['carts', 'payroll']) await cluster.ringctl('put', bucket, 'alice', 'secret');
    await visitor.page.reload();
    await visitor.logIn('lister', PASSWORD);
    await visitor.goTo('data');
    await visitor.sees('#data-buckets tbody', /^carts1 key$/);
    await visitor.choose('buckets', 'carts');
    await visitor.choose('keys', 'alice');
    await visitor.sees('#data-value [role=alert]', /lister.*read/);
    await visitor.choose('types', 'closed');
    await visitor.sees('#data-buckets [role=alert]', /lister.*list/);
    await visitor.checkLayout('data-denied');
  });
}

describe('the page', { concurrency: true }, () => {
  describe('without accounts', { concurrency: 1 }, withoutAccounts);
  describe('with data', { concurrency: 1 }, withData);
  describe('with accounts', { concurrency: 1 }, withAccounts);
  describe('with another site', { concurrency: 1 }, withAnotherSite);
});
