// Numbers with their units. Each function also takes undefined for 0, and a number in a string, as protojson sends them.

const digits = (value) => value.toLocaleString('en', value < 100 ? { maximumSignificantDigits: 3 } : { maximumFractionDigits: 0 });

export const number = (value = 0) => digits(Math.round(value * 100) / 100);

export const rate = (value) => `${number(value)}/s`;

export const count = (n, noun) => `${number(n)} ${noun}${n === 1 ? '' : 's'}`;

export function bytes(value = 0) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  const power = Math.min(Math.floor(Math.log2(Math.max(value, 1)) / 10), units.length - 1);
  return `${number(value / 1024 ** power)} ${units[power]}`;
}

/** decimalBytes shows a size in the units that ringctl, alarms and errors use for quotas. */
export function decimalBytes(value = 0) {
  const units = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'];
  const power = Math.min(Math.floor(Math.log10(Math.max(value, 1)) / 3), units.length - 1);
  return `${number(value / 1000 ** power)} ${units[power]}`;
}

export const latency = (seconds = 0) => (seconds < 1 ? `${number(seconds * 1000)} ms` : `${number(seconds)} s`);

export function duration(seconds = 0) {
  const [unit, length] = [['d', 86400], ['h', 3600], ['min', 60]].find(([, n]) => seconds >= 2 * n) ?? ['s', 1];
  return `${Math.floor(seconds / length)} ${unit}`;
}

/** time shows a moment in the browser's time zone, as 2026-01-31 23:59:00. */
export const time = (unixMs) => new Date(Number(unixMs)).toLocaleString('sv');

/** names joins a list of names, and cuts a long one short. */
export const names = (all = []) => (all.length > 6 ? `${all.slice(0, 5).join(', ')} and ${all.length - 5} more` : all.join(', '));
