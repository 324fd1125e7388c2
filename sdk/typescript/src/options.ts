/** Returns the options, or throws if one is unknown. JavaScript has no compiler that would notice `ttl` for `ttlMs`. */
export function checkOptions<T extends object>(options: T, ...known: (keyof T & string)[]): T {
  if (typeof options !== 'object') throw new TypeError(`give the options as an object, with any of ${known.join(', ')}`);
  for (const name in options) {
    if (!known.includes(name)) throw new TypeError(`unknown option ${name}: use ${known.join(', ')}`);
  }
  return options;
}
