// Keeps the digits of the numbers that an update has not touched. A JavaScript number can't carry them, so they are
// put back into the new JSON text.
import { BEFORE_NUMBER } from './json.js';

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*|[[\]{},:]/g;
const NON_INTEGER = new RegExp(`${BEFORE_NUMBER}(-?\\d+[.eE][\\d.eE+-]*)`, 'g');

/** A number in a JSON text. */
interface Occurrence {
  digits: string;
  offset: number;
  path: string;
  isInArray: boolean;
}

/** Returns the JSON text with the digits that its numbers have in the stored texts. Throws if that is ambiguous. */
export function restoreDigits(text: string, stored: string[]): string {
  if (!stored.some(mayChangeDigits)) return text;
  const rewritten = [...byValue(stored.filter(isJson).flatMap(numbersIn))].filter(([, old]) => old.some(changesDigits));
  if (rewritten.length === 0) return text;
  const doubles = numbersIn(text).filter(({ digits }) => String(Number(digits)) === digits); // no bigints
  const current = byValue(doubles);
  const restored = new Map(rewritten.flatMap(([value, old]) => match(old, current.get(value) ?? [])));
  return text.replace(TOKEN, (token, offset) => restored.get(offset) ?? token);
}

/** Rules out most texts, in a tenth of the time that numbersIn takes. */
function mayChangeDigits(text: string): boolean {
  for (const [, digits] of text.matchAll(NON_INTEGER)) {
    if (changesDigits({ digits })) return true;
  }
  return false;
}

/** A transaction may have read the stored text with another codec. */
function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Takes old and current numbers that all read as one value, and returns the offset and digits of each current one. */
function match(old: Occurrence[], current: Occurrence[]): [number, string][] {
  const digitsAt = new Map(old.map(({ path, digits }) => [path, digits]));
  const paths = new Set(current.map(({ path }) => path));
  const rounded = old.find(isRounded);
  const isMixed = old.some(({ digits }) => digits !== old[0].digits);
  const moved = rounded && old.find(({ path }) => !paths.has(path));
  return current.map(({ digits, offset, path, isInArray }) => {
    const mayHaveMoved = isInArray || (moved && !digitsAt.has(path));
    if (rounded && isMixed && (mayHaveMoved || digitsAt.size < old.length)) {
      throw new TypeError(
        `JavaScript can't tell ${rounded.digits} from another number of the value: use patch, or another codec`,
      );
    }
    return [offset, digitsAt.get(path) ?? moved?.digits ?? digits];
  });
}

/** Reports whether parseJson and toJson together change how the number is written. */
function changesDigits({ digits }: Pick<Occurrence, 'digits'>): boolean {
  return /[.eE]/.test(digits) && String(Number(digits)) !== digits;
}

/** Reports whether the number has more digits than JavaScript keeps. */
function isRounded(number: Occurrence): boolean {
  const significant = (digits: string) => digits.replace(/[eE].*|[-.]/g, '').replace(/^0+|0+$/g, '');
  const exact = significant(number.digits);
  if (exact === '' || !changesDigits(number)) return false;
  return exact.length > 17 || significant(Number(number.digits).toPrecision(exact.length)) !== exact;
}

function byValue(numbers: Occurrence[]): Map<number, Occurrence[]> {
  return Map.groupBy(numbers, ({ digits }) => Number(digits));
}

function numbersIn(text: string): Occurrence[] {
  const numbers: Occurrence[] = [];
  const steps: (string | number)[] = [];
  let previous = '';
  for (const { 0: token, index: offset } of text.matchAll(TOKEN)) {
    const last = steps.length - 1;
    if (token === '{') steps.push('');
    else if (token === '[') steps.push(0);
    else if (token === '}' || token === ']') steps.pop();
    else if (token === ':') steps[last] = JSON.parse(previous);
    else if (token === ',' && typeof steps[last] === 'number') steps[last]++;
    else if (/^[-\d]/.test(token)) {
      numbers.push({ digits: token, offset, path: JSON.stringify(steps), isInArray: steps.some(Number.isInteger) });
    }
    previous = token;
  }
  return numbers;
}
