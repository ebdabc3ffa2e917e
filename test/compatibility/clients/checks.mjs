// Shared by the checks that are written in JavaScript. test/compatibility/clients/runner/fixtures.ts describes their
// environment.
import { readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';

const waitMs = 60_000;
export const { VAULT_ADDR: serverAddress, VAULT_TOKEN: rootToken } = process.env;
export const caCertificate = readFileSync(process.env.VAULT_CACERT);
export const getFixturePath = (name) => join(process.env.FIXTURES, name);
export const readFixture = (name) => readFileSync(getFixturePath(name), 'utf8');
export const hasDatabase = Boolean(process.env.POSTGRES_URL);
export const hasLdap = Boolean(process.env.LDAP_URL);

/**
 * Runs one check and prints its result. Skips checks named `ldap…` or `database…` if the required server is
 * unavailable.
 */
export async function runCheck(name, work) {
  if ((name.startsWith('ldap') && !hasLdap) || (name.startsWith('database') && !hasDatabase)) {
    console.log('skip', name);
    return;
  }
  try {
    await work();
    console.log('ok', name);
  } catch (error) {
    console.log('FAIL', `${name}: ${String(error)}`.replaceAll(/\s+/g, ' '));
  }
}

/** Sends one request. `options` are those of `https.request`. A string body is sent as it is. */
export async function sendRequest(method, path, body, options) {
  const [transport, base] = options.socketPath === undefined ? [https, serverAddress] : [http, 'http://localhost'];
  const response = await new Promise((resolve, reject) => {
    const all = { method, ca: caCertificate, agent: false, signal: AbortSignal.timeout(waitMs), ...options };
    const request = transport.request(`${base}/v1/${path}`, all, resolve).on('error', reject);
    request.end(typeof body === 'string' ? body : JSON.stringify(body));
  });
  const content = await text(response);
  const isJson = content !== '' && response.headers['content-type']?.includes('json');
  return { status: response.statusCode, headers: response.headers, body: isJson ? JSON.parse(content) : content };
}

/** Returns the body of a successful response, or throws an error with the status. */
export async function callApi(method, path, body, options = { headers: { 'X-Vault-Token': rootToken } }) {
  const { status, body: response } = await sendRequest(method, path, body, options);
  if (status < 300) return response;
  throw Object.assign(new Error(`${method} ${path} returned ${status}: ${JSON.stringify(response)}`), { status });
}

/** Repeats `attempt` until it doesn't throw. */
export async function eventually(attempt) {
  const deadline = performance.now() + waitMs;
  while (performance.now() < deadline) {
    try {
      return await attempt();
    } catch {
      await setTimeout(200);
    }
  }
  return await attempt();
}
