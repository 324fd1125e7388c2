import { html, render } from './dom.js';
import * as format from './format.js';
import { note, problem } from './parts.js';

const PAGE_ITEMS = 50;
const READING_MS_MAX = 120_000; // for one click; a search among Redis' keys, or among deleted ones, gets many empty answers
const STOP = 'stop'; // in place of the item with which a button's page starts

/** Pager shows a listing in an element, one page at a time. It keeps the items that it has read, to turn back. */
export class Pager {
  #element;
  #turn = new AbortController(); // ends the work for the page that is shown
  #listing;

  constructor(element) {
    this.#element = element;
    element.addEventListener('click', ({ target }) => {
      const button = target.closest('button[data-start]');
      if (!button || button.ariaDisabled === 'true') return;
      if (button.dataset.start === STOP) this.stop();
      else this.#turnTo(Number(button.dataset.start));
    });
  }

  /**
   * open shows the first page of a source, which has:
   *  - read({cursor, limit}, signal), which returns {items, cursor}. Only the last answer has no cursor.
   *    After an answer with isLarge, the pager reads on only if a person asks for it.
   *  - show(items), which returns the elements of a page, and empty, the words for a listing without items.
   *  - optionally complete(item, signal), which adds to an item of the page. It runs for one item at a time.
   */
  open(source) {
    this.#listing = { source, items: [], cursor: undefined, hasMore: true, start: 0 };
    return this.#turnTo(0);
  }

  close() {
    this.#turn.abort();
    render(this.#element);
  }

  /** stop ends the reading, and keeps what was found so far. */
  stop() {
    if (!this.#listing?.isReading || this.#turn.signal.aborted) return;
    this.#turn.abort();
    this.#listing.isReading = false;
    this.show();
  }

  async #turnTo(start) {
    this.#turn.abort();
    this.#turn = new AbortController();
    const { signal } = this.#turn;
    const isResumed = start === this.#listing.start && Boolean(this.#listing.cursor); // then the button has the focus, and must stay
    const listing = Object.assign(this.#listing, { start, isReading: true, isResumed, answers: 0, error: null });
    this.show();
    const error = await this.#fill(listing, signal).catch((failure) => failure);
    if (signal.aborted) return;
    Object.assign(listing, { isReading: false, error });
    this.show();
    for (const item of listing.source.complete ? pageOf(listing) : []) {
      await listing.source.complete(item, signal);
      if (signal.aborted) return;
      this.show();
    }
  }

  /** #fill reads on until the present page is full, and shows the items as they come. */
  async #fill(listing, signal) {
    const end = performance.now() + READING_MS_MAX;
    while (listing.hasMore && pageOf(listing).length < PAGE_ITEMS && performance.now() < end) {
      if (listing.answers > 0) this.show();
      const { items, cursor, isLarge } = await listing.source.read({ cursor: listing.cursor, limit: PAGE_ITEMS }, signal);
      signal.throwIfAborted();
      Object.assign(listing, { items: listing.items.concat(items), cursor, hasMore: Boolean(cursor), answers: listing.answers + 1 });
      if (isLarge) return;
    }
  }

  /** show draws the present page again. */
  show() {
    const { source, items, hasMore, start, isReading, answers, error } = this.#listing;
    const page = pageOf(this.#listing);
    const end = start + page.length;
    const isUnfinished = hasMore && !isReading && page.length < PAGE_ITEMS;
    // A button that is disabled would lose the focus.
    const button = (words, to, enabled) => html('button', { 'data-start': to, 'aria-disabled': !enabled && 'true' }, words);
    const isSearching = isReading && (answers > 0 || this.#listing.isResumed);
    const onward = () => {
      if (isSearching) return button('Stop', STOP, true);
      if (isUnfinished) return button(error ? 'Try again' : 'Search on', start, true);
      return button('Next', end, !isReading && (hasMore || end < items.length));
    };
    render(this.#element,
      (start > 0 || end < items.length || (hasMore && !isReading) || isSearching) && html('div', { class: 'controls pages' },
        button('Previous', start - PAGE_ITEMS, start > 0),
        onward(),
        page.length > 0 && html('span', { class: 'muted' }, `${format.number(start + 1)} to ${format.number(end)}`)),
      page.length > 0 && source.show(page),
      isReading && note(isSearching ? `Searching… ${format.count(answers, 'request')} so far` : 'Reading…'),
      isUnfinished && (error ? problem(error) : note('The search has not reached the end yet.')),
      !hasMore && page.length === 0 && note(start > 0 ? 'There are no more.' : source.empty));
  }
}

const pageOf = ({ items, start }) => items.slice(start, start + PAGE_ITEMS);
