// Shows what users have stored, which may be any bytes, and converts the names that a person types into bytes.
import { html } from './dom.js';

// These characters are invisible, or change the order of their neighbours.
const INVISIBLE = /([\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}])/u;

const utf8 = (text) => [...new TextEncoder().encode(text)];
const hex = (byte) => byte.toString(16).padStart(2, '0');
const escapeByte = (byte) => `\\x${hex(byte)}`;
const escapeCharacter = (character) => utf8(character).map(escapeByte).join('');
const fromBase64 = (base64) => Uint8Array.from(atob(base64), (c) => c.charCodeAt(0));
const toBase64 = (bytes) => btoa(bytes.map((byte) => String.fromCharCode(byte)).join(''));

export const textToBase64 = (text) => toBase64(utf8(text));

/** percentEncode returns bytes as a part of a URL. */
export const percentEncode = (base64) => atob(base64).replace(/[^\w-]/g, (c) => `%${hex(c.charCodeAt(0))}`);

/** decode returns the text of some bytes, or null if they are not UTF-8. */
function decode(bytes) {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return null;
  }
}

/** visible shows a text with its invisible characters as escapes, except those in kept. */
export const visible = (text = '', kept = '') =>
  text.split(INVISIBLE).map((part, i) =>
    (i % 2 && !kept.includes(part) ? html('span', { class: 'escape' }, escapeCharacter(part)) : part));

export const storedText = (text) => html('span', { class: 'stored' }, visible(text));

/** formatName returns a bucket's or key's name as a person would type it. It is the inverse of parseName. */
export function formatName(base64 = '') {
  const bytes = fromBase64(base64);
  const text = decode(bytes);
  if (text !== null) return text.replaceAll('\\', '\\\\').replace(new RegExp(INVISIBLE, 'gu'), escapeCharacter);
  return [...bytes].map((byte) => (byte > 31 && byte < 127 && byte !== 92 ? String.fromCharCode(byte) : escapeByte(byte))).join('');
}

/** parseName returns the bytes of a typed name in base64. */
export function parseName(typed) {
  const unescape = (escape) => (escape === '\\\\' ? 92 : parseInt(escape.slice(2), 16));
  return toBase64(typed.split(/(\\\\|\\x[0-9a-fA-F]{2})/).flatMap((part, i) => (i % 2 ? unescape(part) : utf8(part))));
}

export const storedName = (base64) => storedText(formatName(base64));

const SHOWN_BYTES_MAX = 64 << 10; // more would make the page slow

/** storedValue shows the beginning of a value: as text if it is text, and otherwise in hex. */
export function storedValue(base64 = '') {
  const bytes = fromBase64(base64);
  const text = bytes.includes(0) ? null : decode(bytes);
  const shown = text === null
    ? [...bytes.subarray(0, SHOWN_BYTES_MAX)].map(hex).join(' ')
    : visible(text.slice(0, SHOWN_BYTES_MAX), '\n\t');
  return [
    text === null && html('small', {}, 'Binary, shown in hex'),
    html('pre', {}, shown),
    (text ?? bytes).length > SHOWN_BYTES_MAX && html('small', {}, 'This is only the beginning. "ringctl get" prints all of it.'),
  ];
}
