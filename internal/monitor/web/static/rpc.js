// Calls the member that served the page.
import { textToBase64 } from './stored.js';

const CALLS_MAX = 2; // the page must not add to the load of a member in trouble
const TIMEOUT_MS = 8000; // longer than a member waits for the others

/** session fires "unauthenticated" when the member asks for a login. */
export const session = new EventTarget();

let authorization = null;
let running = 0;
const waiting = [];

/** useLogin sends a user and a password with all further calls, until the member rejects them. */
export function useLogin(user, password) {
  authorization = `Basic ${textToBase64(`${user}:${password}`)}`;
}

/** call runs a method such as "Admin/Status". */
export const call = (method, request = {}, signal = undefined) =>
  send(`rpc/ringd.v1.${method}`, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(request), signal });

/** send makes a request with the options of fetch, and reads the answer. If the member refuses, the error has the HTTP status. */
export async function send(url, options, read = (response) => response.json()) {
  if (running < CALLS_MAX) running++;
  else await new Promise((resolve) => waiting.push(resolve));
  try {
    return await exchange(url, options, read);
  } finally {
    if (waiting.length > 0) waiting.shift()();
    else running--;
  }
}

async function exchange(url, { headers, signal, ...options }, read) {
  const timeout = AbortSignal.timeout(TIMEOUT_MS);
  const sentWith = authorization;
  let response, body;
  try {
    response = await fetch(url, {
      ...options,
      headers: { ...headers, ...(authorization && { Authorization: authorization }) },
      // If the HTTP API rejects the password, the browser must not ask for another one: it would keep that after a logout.
      credentials: authorization && !url.startsWith('rpc/') ? 'omit' : 'same-origin',
      signal: signal ? AbortSignal.any([signal, timeout]) : timeout,
    });
    body = await (response.ok ? read(response) : response.json());
  } catch (cause) {
    throw new Error(timeout.aborted ? 'The member took too long to answer.' : 'The member could not be reached.', { cause });
  }
  if (response.ok) return body;
  if (response.status === 401 && sentWith === authorization) { // the refusal of an older request must not end a newer login
    authorization = null;
    session.dispatchEvent(new Event('unauthenticated'));
  }
  throw Object.assign(new Error((body.error ?? body).message), { status: response.status });
}
