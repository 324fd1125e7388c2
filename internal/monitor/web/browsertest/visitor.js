import assert from 'node:assert/strict';
import { join } from 'node:path';
import { chromium } from 'playwright-core';
import { WITHIN_MS } from './cluster.js';

const TABS_MAX = 200; // more than any view has controls

export const SCREENS = { phone: { width: 390, height: 720 }, desktop: { width: 1280, height: 900 } };

export const launchBrowser = () => chromium.launch({ executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium' });

/** Visitor is a person who has the page open, and uses only the keyboard. */
export class Visitor {
  /** problems has script errors, violations of the content security policy, dialogs, and requests to other origins. */
  problems = [];

  async open(browser, url) {
    const page = await browser.newPage({ viewport: SCREENS.desktop, ignoreHTTPSErrors: true, timezoneId: 'Europe/Berlin' });
    this.page = page;
    page.setDefaultTimeout(WITHIN_MS);
    page.on('pageerror', (error) => this.problems.push(error.stack));
    page.on('dialog', (dialog) => {
      this.problems.push(`a dialog: ${dialog.message()}`);
      dialog.dismiss();
    });
    page.on('console', (message) => {
      const isFailedCall = /\/(rpc|v1)\//.test(message.location().url);
      if (message.type() === 'error' && !isFailedCall) this.problems.push(message.text());
    });
    page.on('request', (request) => {
      if (new URL(request.url()).origin !== new URL(url).origin) this.problems.push(`a request to ${request.url()}`);
    });
    await page.goto(url);
  }

  /** openTab opens another page until the test ends. What happens there is not among the problems. */
  async openTab(t) {
    const tab = await this.page.context().browser().newPage();
    tab.setDefaultTimeout(WITHIN_MS);
    t.after(() => tab.close());
    return tab;
  }

  /** sees waits until an element shows a text. */
  sees(selector, hasText) {
    return this.page.locator(selector).filter({ hasText, visible: true }).first().waitFor();
  }

  /** tabTo presses Tab until an element has the focus, and checks that the focus can be seen. */
  async tabTo(selector) {
    const target = this.page.locator(selector).first();
    await target.waitFor();
    for (let tabs = 0; tabs < TABS_MAX; tabs++) {
      const { position, outline } = await target.evaluate((element) => ({
        position: element.compareDocumentPosition(document.activeElement),
        outline: getComputedStyle(element).outlineStyle,
      }));
      if (position === 0) return assert.equal(outline, 'solid');
      const focusFollows = position & 4; // Node.DOCUMENT_POSITION_FOLLOWING
      await this.page.keyboard.press(focusFollows ? 'Shift+Tab' : 'Tab');
    }
    assert.fail(`Tab does not reach ${selector}`);
  }

  async press(selector, key = 'Enter') {
    await this.tabTo(selector);
    await this.page.keyboard.press(key);
  }

  async type(selector, text) {
    await this.press(selector, 'ControlOrMeta+A');
    await this.page.keyboard.insertText(text);
  }

  /** visit follows a link to a place in the page. */
  visit(view, fields = {}) {
    return this.page.goto(new URL(`#${view}?${new URLSearchParams(fields)}`, this.page.url()).href);
  }

  /** isAt waits until an element has the focus, and begins in the window with room for some lines. */
  isAt(selector) {
    return this.page.waitForFunction((wanted) => {
      const { top, height } = document.activeElement.getBoundingClientRect();
      return document.activeElement.matches(wanted) && top >= 0 && top + Math.min(height, 150) <= innerHeight;
    }, selector);
  }

  /** texts returns the text of each element that a selector finds. */
  texts(selector) {
    return this.page.locator(selector).allTextContents();
  }

  goTo(view) {
    return this.press(`nav a[href="#${view}"]`);
  }

  async readKey(type, bucket, key, { escapes = false } = {}) {
    await this.goTo('key');
    for (const [name, text] of Object.entries({ type, bucket, key })) await this.type(`[name=${name}]`, text);
    await this.press('#key-form [name=escapes]', escapes ? 'ArrowDown' : 'ArrowUp');
    await this.press('#key-form button');
  }

  /** choose picks a name in a list of the data view: types, buckets or keys. */
  choose(list, name) {
    return this.press(`#data-${list} >> role=link[name=${JSON.stringify(name)}s]`);
  }

  /** browse picks a bucket type in the data view, which it reloads if the type is new. */
  async browse(type) {
    await this.goTo('data');
    await this.sees('#data-types', 'default');
    if (await this.page.locator(`#data-types [data-key=${type}]`).count() === 0) await this.press('#data-reload');
    await this.choose('types', type);
  }

  /** find fills in fields of the data view, and searches. */
  async find(fields) {
    for (const [name, text] of Object.entries(fields)) await this.type(`#data-search [name=${name}]`, text);
    await this.press('#data-search button');
  }

  async logIn(user, password) {
    await this.type('[name=user]', user);
    await this.type('[name=password]', password);
    await this.press('#login button');
  }

  /** checkLayout checks the page on a phone and on a desktop, and saves screenshots if SCREENSHOTS names a directory. */
  async checkLayout(name) {
    const earlier = this.page.viewportSize();
    for (const { width, height } of Object.values(SCREENS)) {
      await this.page.setViewportSize({ width, height });
      assert.ok(await this.page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} is wider than ${width} px`);
      if (width === SCREENS.phone.width) assert.deepEqual(await this.#smallTargets(), [], `${name} has targets below 44 px`);
      if (process.env.SCREENSHOTS) await this.page.screenshot({ path: join(process.env.SCREENSHOTS, `${name}-${width}.png`), fullPage: true });
    }
    await this.page.setViewportSize(earlier);
    assert.deepEqual(this.problems, []);
  }

  #smallTargets() {
    return this.page.locator('a, button, input, select, summary').evaluateAll((targets) =>
      targets.filter((target) => target.checkVisibility() && Math.min(target.offsetWidth, target.offsetHeight) < 44).map((target) => target.outerHTML));
  }
}
