// A client's TLS files, which may change while it runs.
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { unescape as unescapeUri } from 'node:querystring';
import { createSecureContext, type PeerCertificate, type SecureContext } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';

const MEMBER_URI = 'URI:ringd://member/';

export class TlsFiles {
  readonly #files: (string | undefined)[];
  #contents?: (Buffer | undefined)[];
  #context?: SecureContext;

  constructor(caFile?: string, certFile?: string, keyFile = certFile) {
    this.#files = [caFile, certFile, keyFile].map((file) => (file ? resolve(file) : undefined));
    if (caFile || certFile) this.#load();
  }

  /** Returns the context for a new connection. */
  context(): SecureContext | undefined {
    try {
      this.#load();
    } catch {
      // While the files are unusable, as during a copy, the last context serves.
    }
    return this.#context;
  }

  #load(): void {
    const contents = this.#files.map((file) => (file ? readFileSync(file) : undefined));
    if (isDeepStrictEqual(contents, this.#contents)) return;
    const [ca, cert, key] = contents;
    if (contents.some((content) => content?.length === 0)) throw new Error(`one of ${this.#files.filter(Boolean)} is empty`);
    this.#context = createSecureContext({ ca, cert, key });
    this.#contents = contents;
  }
}

/** Returns an error unless the certificate names the member. Node escapes the commas within a name. */
export function checkMemberName({ subjectaltname = '' }: PeerCertificate, name: string): Error | undefined {
  const uris = subjectaltname.split(', ').filter((entry) => entry.startsWith(MEMBER_URI));
  const patterns = uris.map((uri) => unescapeUri(uri.slice(MEMBER_URI.length)));
  const isNamed = patterns.some((pattern) => (pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern));
  return isNamed ? undefined : new Error(`the certificate does not name the member ${name}`);
}
