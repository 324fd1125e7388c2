// Shows what users have stored, which may be any bytes, and converts the names that a person types into bytes.
import { html } from './dom.js';

// These characters are invisible, or change the order of their neighbours.
const CONTROLS = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]/u.source;
// Some of them belong to emoji and to scripts such as Persian: selectors of variants and, except after ASCII, joiners,
// marks of direction and the tags of flags.
const SPELLING = /\p{Variation_Selector}|(?<=\P{ASCII})[\p{Join_Control}\u200e\u200f\u061c\u{e0020}-\u{e007f}]/u.source;
const INVISIBLE = `(?!${SPELLING})${CONTROLS}`;
const TRAILING_SPACES = '(?<! ) +(?=\\r?\\n|$)';

const MARKED_IN_NAMES = new RegExp(`(${INVISIBLE}|${TRAILING_SPACES})`, 'u');
const MARKED_IN_VALUES = new RegExp(`((?!\\t|\\r?\\n)${INVISIBLE}|${TRAILING_SPACES})`, 'u');
const HAS_INVISIBLE = new RegExp(INVISIBLE, 'u');
const ESCAPED_IN_TYPING = new RegExp(`${INVISIBLE}|\\\\(?=x[0-9a-fA-F]{2})`, 'gu');

const utf8 = (text) => [...new TextEncoder().encode(text)];
const hex = (byte) => byte.toString(16).padStart(2, '0');
const escapeByte = (byte) => `\\x${hex(byte)}`;
const escapeCharacter = (character) => utf8(character).map(escapeByte).join('');
const fromBase64 = (base64) => Uint8Array.from(atob(base64), (c) => c.charCodeAt(0));
const toBase64 = (bytes) => btoa(bytes.map((byte) => String.fromCharCode(byte)).join(''));

export const textToBase64 = (text) => toBase64(utf8(text));

/** percentEncode returns bytes as a part of a URL. */
export const percentEncode = (base64) => atob(base64).replace(/[^\w.-]/g, (c) => `%${hex(c.charCodeAt(0))}`);

/**
 * percentDecode returns the bytes of a URL's parameter in base64.
 * @param {string} encoded
 */
export const percentDecode = (encoded) => unescapeBytes(encoded.replaceAll('+', ' '), /%([0-9a-f]{2})/i);

/**
 * unescapeBytes returns the bytes of a text in base64.
 * @param {string} text
 * @param {RegExp} pattern matches an escape, and captures its two hex digits
 */
const unescapeBytes = (text, pattern) => toBase64(text.split(pattern).flatMap((part, i) => (i % 2 ? Number.parseInt(part, 16) : utf8(part))));

/** decode returns the text of some bytes, or null if they are not UTF-8. */
function decode(bytes) {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return null;
  }
}

const mark = (part) => (part[0] === ' ' ? html('span', { class: 'spaces' }, part) : html('span', { class: 'escape' }, escapeCharacter(part)));

/** visible shows a text with its invisible characters as escapes, and marks the spaces at the end of a line. */
export const visible = (text = '', marked = MARKED_IN_NAMES) => text.split(marked).map((part, i) => (i % 2 ? mark(part) : part));

export const storedText = (text) => html('span', { class: 'stored' }, visible(text));

const isPrintable = (byte) => byte > 31 && byte < 127;

/** escapeBinary returns printable ASCII as it is, and the backslash and other bytes as escapes. */
const escapeBinary = (bytes) => Array.from(bytes, (byte) => (isPrintable(byte) && byte !== 92 ? String.fromCharCode(byte) : escapeByte(byte))).join('');

/** escapeName returns a name with escapes for the bytes that a person can't see or type. */
function escapeName(base64) {
  const bytes = fromBase64(base64);
  const text = decode(bytes);
  if (text !== null) return text.replace(ESCAPED_IN_TYPING, escapeCharacter);
  return escapeBinary(bytes);
}

/**
 * fillNames puts names into a form's fields. It turns on the form's escapes only if one of the names needs them.
 * @param {import('./dom.js').Form} form
 * @param {Record<string, string | undefined>} names in base64, by field
 */
export function fillNames({ elements }, names) {
  const fields = Object.entries(names).map(([field, name = '']) => ({ field, name, text: decode(fromBase64(name)) }));
  const needsEscapes = fields.some(({ text }) => text === null || HAS_INVISIBLE.test(text));
  elements.escapes.value = needsEscapes ? 'on' : '';
  for (const { field, name, text } of fields) elements[field].value = needsEscapes ? escapeName(name) : text;
}

/**
 * typedName returns the name in a form's field, in base64. With the form's escapes turned on, \xff stands for a byte.
 * @param {import('./dom.js').Form} form
 * @param {string} field
 */
export const typedName = ({ elements }, field) =>
  (elements.escapes.value ? unescapeBytes(elements[field].value, /\\x([0-9a-fA-F]{2})/) : textToBase64(elements[field].value));

/** storedBytes shows bytes as text. If they are not UTF-8, those outside ASCII are escapes. */
function storedBytes(base64, marked) {
  if (base64 === '') return html('span', { class: 'muted' }, '(empty)');
  const text = decode(fromBase64(base64));
  const escaped = () => atob(base64).split(/([^ -~])/).map((part, i) => (i % 2 ? html('span', { class: 'escape' }, escapeByte(part.charCodeAt(0))) : part));
  return html('span', { class: 'stored' }, text === null ? escaped() : visible(text, marked));
}

export const storedName = (base64 = '') => storedBytes(base64, MARKED_IN_NAMES);

const CELL_BASE64_MAX = 1000; // a longer value gets a box that scrolls

/** storedCell shows a value in a table. */
export const storedCell = (base64 = '') => (base64.length > CELL_BASE64_MAX ? storedValue(base64) : storedBytes(base64, MARKED_IN_VALUES));

// A browser takes long to lay out more text. It is a multiple of 3, so that a part ends between two bytes in hex.
const PART_CHARACTERS = 510_000;

/** partsOf cuts a text into parts, but not within a character or a line's end. */
function partsOf(text) {
  const parts = [];
  for (let at = 0; at < text.length; at += parts.at(-1).length) {
    const end = at + PART_CHARACTERS;
    parts.push(text.slice(at, /[\n\udc00-\udfff]/.test(text.charAt(end)) ? end + 1 : end));
  }
  return parts;
}

/** storedValue shows a value: as text, with escapes if most of it is text, or else in hex. The further parts of a long one are folded. */
export function storedValue(base64 = '') {
  const bytes = fromBase64(base64);
  const text = bytes.includes(0) ? null : decode(bytes);
  const isMostlyText = text === null && 2 * bytes.filter(isPrintable).length > bytes.length;
  const [first = '', ...further] = partsOf(text ?? (isMostlyText ? escapeBinary(bytes) : Array.from(bytes, hex).join(' ')));
  const box = (part) => html('pre', { tabindex: 0 }, text === null ? part : visible(part, MARKED_IN_VALUES));
  return [
    text === null && html('small', {}, isMostlyText ? 'Binary, shown with \\xff for a byte' : 'Binary, shown in hex'),
    box(first),
    further.map((part, i) => html('details', {}, html('summary', {}, `Part ${i + 2} of ${further.length + 1}`), box(part))),
  ];
}
