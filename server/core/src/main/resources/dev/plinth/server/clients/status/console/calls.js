// The member's public API, on behalf of whoever logged in. Nothing is sent that changes anything.

/** Without a limit, the page would go on calling a member healthy that hangs. */
const PAGE_MILLIS = 15_000;

let token = '';

// plinth ctl console prints an address with a key. The key leaves the address bar, and lasts as long as the tab.
const KEY = /^#key=(\w+)$/;
if (KEY.test(location.hash)) {
  sessionStorage.setItem('key', KEY.exec(location.hash)[1]);
  history.replaceState(null, '', location.pathname);
}
// A new address in the same tab differs only after the hash sign, which does not load the page again.
addEventListener('hashchange', () => location.reload());
const key = sessionStorage.getItem('key');
const keyHeader = key ? { 'Plinth-Console-Key': key } : {};

/** Whether plinth ctl console serves this page. Unlike a member, it also reads the other members' metrics. */
export const isRelayed = Boolean(key);

export class Refused extends Error {
  constructor(message, code) {
    super(message);
    this.code = code;
  }
}

export async function call(path, body) {
  const headers = { 'Content-Type': 'application/json', ...keyHeader };
  if (token) headers.Authorization = token;
  const response = await fetch(path, { method: 'POST', headers, body: JSON.stringify(body || {}) });
  const text = await response.text();
  let json;
  try {
    json = JSON.parse(text);
  } catch {
    throw new Refused(text.trim() || response.statusText);
  }
  if (!response.ok) throw new Refused(json.message || response.statusText, json.code);
  return json;
}

export async function page(path) {
  return (await fetch(path, { headers: keyHeader, signal: AbortSignal.timeout(PAGE_MILLIS) })).text();
}

export async function logIn(name, password) {
  token = '';
  token = (await call('/v3/auth/authenticate', { name, password })).token;
}

export function logOut() {
  token = '';
}

/** Whether somebody else's permissions would help: no user, no permission, an old token. */
export const wantsLogin = (failure) => !key && failure instanceof Refused && [3, 7, 16].includes(failure.code);
