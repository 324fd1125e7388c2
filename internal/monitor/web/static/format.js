// Numbers with their units. Each function also takes undefined for 0, and a number in a string, as protojson sends them.

const digits = (value) => value.toLocaleString('en', value < 100 ? { maximumSignificantDigits: 3 } : { maximumFractionDigits: 0 });

export const number = (value = 0) => digits(Math.round(value * 100) / 100);

export const rate = (value) => `${number(value)}/s`;

export const count = (n, noun) => `${number(n)} ${noun}${n === 1 ? '' : 's'}`;

/** bytes shows a size as ringctl does. */
export function bytes(value = 0) {
  if (value < 999.5) return `${Math.round(value)} B`;
  const prefixes = 'kMGTPE';
  const power = Math.max(Math.floor(Math.log10(value / 0.99995) / 3), 1); // 999.95 kB is rounded to 1.0 MB
  return `${(value / 1000 ** power).toFixed(1)} ${prefixes[power - 1]}B`;
}

/** memory shows an amount of memory as ringctl does. */
export const memory = (value = 0) => `${Math.floor(value / 2 ** 20)} MiB`;

export const latency = (seconds = 0) => (seconds < 1 ? `${number(seconds * 1000)} ms` : `${number(seconds)} s`);

/** @type {[unit: string, seconds: number][]} */
const TIME_UNITS = [['d', 86400], ['h', 3600], ['min', 60]];

export function duration(seconds = 0) {
  const [unit, length] = TIME_UNITS.find(([, n]) => seconds >= 2 * n) ?? ['s', 1];
  return `${Math.floor(seconds / length)} ${unit}`;
}

/** @type {Intl.DateTimeFormatOptions} */
const TIME_FIELDS = { year: 'numeric', month: '2-digit', day: '2-digit', hour: '2-digit', minute: '2-digit', second: '2-digit', timeZoneName: 'short' };

/** time shows a moment in the browser's time zone, as 2026-01-31 23:59:00 CET. */
export function time(unixMs) {
  const date = new Date(Number(unixMs));
  return Number.isNaN(date.getTime()) ? `${unixMs} ms after 1970` : date.toLocaleString('sv', TIME_FIELDS); // a Date ends in the year 275760
}

export const expiry = (unixMs) => (unixMs ? time(unixMs) : 'never');

/** names joins a list of names, and cuts a long one short. */
export const names = (all = []) => (all.length > 6 ? `${all.slice(0, 5).join(', ')} and ${all.length - 5} more` : all.join(', '));
