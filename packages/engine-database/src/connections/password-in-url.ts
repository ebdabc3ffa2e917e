/**
 * Returns the literal password in a `connection_url` of any format, without decoding it. Returns undefined if there is
 * none or it is `{{password}}`. Runs in linear time, because the client controls the input length.
 */
export function findPasswordInUrl(url: string): string | undefined {
  const found = passwordPairPattern.exec(url)?.[1] ?? extractPassword(extractUserInfo(url.trim()));
  return found === '' || /^'?\{\{\s*password\s*\}\}'?(?:$|&(?!.*password))/s.test(found) ? undefined : found;
}

/** Matches the password in `host=db1 password='…'` or in a URL query parameter. */
const passwordPairPattern = /\bpassword\s*=\s*('(?:[^'\\]|\\.)*'|(?:\\\s|\S)+)/s;

/** Returns the part before `@` in `postgresql://login@host/database` or MySQL's `login@tcp(host)/database`. */
function extractUserInfo(url: string): string {
  const authority = /^[a-z][a-z0-9+.-]*:\/\/([^/?#]*)/i.exec(url)?.[1];
  const end =
    authority?.lastIndexOf('@') ?? Math.max(...['@tcp', '@unix', '@(', '@/'].map((marker) => url.lastIndexOf(marker)));
  return (authority ?? url).slice(0, Math.max(0, end));
}

function extractPassword(login: string): string {
  const colon = login.indexOf(':');
  return colon < 0 ? '' : login.slice(colon + 1);
}
