// JSON in which no integer is rounded: those beyond Number.MAX_SAFE_INTEGER are bigints.
// Node 20 lets neither a reviver see a number's digits nor a replacer write them, so they pass as marked strings.
import { randomUUID } from 'node:crypto';

const MARK = randomUUID();
const MARKED = new RegExp(`"${MARK}(-?\\d+)"`, 'g');
const ESCAPE_QUOTE_OR_NUMBER = /\\.|"|-?\d[\d.eE+-]*/g;
const KEPT_KINDS = ['Object', 'Array', 'String', 'Number', 'Boolean'];

export function parseJson<T>(data: Buffer | string): T {
  const text = data.toString();
  const rounded = JSON.parse(text); // first, so that no syntax error shows the mark
  if (!/\d{16}/.test(text)) return rounded;
  let isInString = false;
  const marked = text.replace(ESCAPE_QUOTE_OR_NUMBER, (token) => {
    if (token === '"') isInString = !isInString;
    const isLarge = !isInString && /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token));
    return isLarge ? `"${MARK}${token}"` : token;
  });
  if (marked.length === text.length) return rounded;
  return JSON.parse(marked, (_, value) =>
    typeof value === 'string' && value.startsWith(MARK) ? BigInt(value.slice(MARK.length)) : value,
  );
}

export function toJson(document: unknown): Buffer {
  if (document === undefined || document instanceof Uint8Array) {
    throw new TypeError('the value is not JSON: for bytes, give the bucket the codec codecs.bytes');
  }
  const text = JSON.stringify(document, function (name, value) {
    const lost = describeLoss(this, name, value);
    if (lost) throw new TypeError(`JSON can't hold ${lost}${name && ` in the field ${name}`}`);
    return typeof value === 'bigint' ? MARK + value : value;
  });
  return Buffer.from(text.replace(MARKED, '$1'));
}

/** Names a value that JSON.stringify would drop, or write as {} or null. The value is the result of toJSON. */
function describeLoss(holder: Record<string, unknown>, name: string, value: unknown): string | undefined {
  switch (typeof value) {
    case 'number':
      return Number.isFinite(value) ? undefined : String(value);
    case 'symbol':
      return 'a symbol';
    case 'function': // in an instance of a class, it is a method
      return holder.constructor === Object || Array.isArray(holder) ? 'a function' : undefined;
    case 'object': {
      if (value === null) return holder[name] instanceof Date ? 'an invalid Date' : undefined;
      const kind = Object.prototype.toString.call(value).slice('[object '.length, -1);
      return KEPT_KINDS.includes(kind) ? undefined : `a value of the type ${kind}`;
    }
    default:
      return undefined;
  }
}
