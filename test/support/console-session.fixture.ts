/** Returns the headers that a browser sends with a request of the console. */
export function buildConsoleHeaders(mode: 'login' | 'session', cookie = ''): { readonly [name: string]: string } {
  return { 'X-Lockstep-Console': mode, 'Sec-Fetch-Site': 'same-origin', Cookie: cookie };
}

/**
 * Exchanges a token for a session cookie at a plain HTTP address. Returns `NAME=VALUE`, or '' if the node sets none.
 */
export async function startConsoleSession(address: string, token: string): Promise<string> {
  const headers = { ...buildConsoleHeaders('login'), 'X-Vault-Token': token };
  const response = await fetch(`${address}/v1/sys/console/session`, { method: 'POST', headers });
  await response.arrayBuffer();
  return response.headers.get('Set-Cookie')?.split(';')[0] ?? '';
}
