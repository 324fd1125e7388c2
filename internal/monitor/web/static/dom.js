// Builds elements, and updates the page in place. A string always becomes text, never markup.

/** @param {string} id */
export const byId = (id) => document.getElementById(id);

/**
 * fieldById returns an input or a select.
 * @param {string} id
 */
export const fieldById = (id) => /** @type {HTMLInputElement} */ (byId(id));

/** @typedef {HTMLFormElement & {elements: Record<string, HTMLInputElement>}} Form */

/** @param {string} id */
export const formById = (id) => /** @type {Form} */ (byId(id));

/** @param {string} selector */
export const all = (selector) => /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll(selector));

/**
 * closest returns the element around an event's target that matches a selector, or null.
 * @param {Event} event
 * @param {string} selector
 * @returns {HTMLElement | null}
 */
export const closest = (event, selector) => /** @type {Element} */ (event.target).closest(selector);

/** html returns a new element. Attributes and children that are false, null or undefined are left out. */
export const html = (tag, attributes, ...children) => fill(document.createElement(tag), attributes, children);

/** svg is like html, for the elements of a picture. */
export const svg = (tag, attributes, ...children) =>
  fill(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);

const isPresent = (value) => value !== false && value !== null && value !== undefined;

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (isPresent(value)) element.setAttribute(name, value);
  }
  for (const child of children.flat(Infinity).filter(isPresent)) element.append(child);
  return element;
}

/**
 * render gives a parent these children. It keeps the nodes that are there, and so the focus, open entries and the selection
 * of unchanged text. The attribute data-key identifies a child whose position may change. Listeners belong on the parent.
 */
export function render(parent, ...children) {
  patchChildren(parent, html('div', {}, children));
}

const identity = (node) => `${node.nodeName} ${node.dataset?.key ?? ''}`;

function patchChildren(parent, model) {
  const unused = Map.groupBy(parent.childNodes, identity);
  const pairs = [...model.childNodes].map((wanted) => [unused.get(identity(wanted))?.shift(), wanted]);
  for (const node of [...unused.values()].flat()) node.remove();

  let next = parent.firstChild;
  for (const [node, wanted] of pairs) {
    if (node) patch(node, wanted);
    if (node && node === next) next = next.nextSibling;
    else parent.insertBefore(node ?? wanted, next);
  }
}

function patch(node, wanted) {
  if (node.nodeType === Node.TEXT_NODE) {
    if (node.data !== wanted.data) node.data = wanted.data;
    return;
  }
  for (const name of node.getAttributeNames()) {
    if (name !== 'open' && !wanted.hasAttribute(name)) node.removeAttribute(name);
  }
  for (const { name, value } of wanted.attributes) {
    if (node.getAttribute(name) !== value) node.setAttribute(name, value);
  }
  patchChildren(node, wanted);
}
