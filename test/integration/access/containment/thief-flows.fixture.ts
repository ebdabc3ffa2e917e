// Clients of the protocols that take several requests: OIDC, login MFA and ACME.
import assert from 'node:assert/strict';
import { createHash, randomUUID } from 'node:crypto';
import { directCallbackUri, redirectUri } from '@lockstep/auth/jwt/provider.fixture';
import type { Reply } from '@lockstep/contract/engine';
import {
  AcmeClient,
  acmeMountUrl,
  type ParsedAcmeResponse,
  signJws,
} from '@lockstep/engine-pki/acme/acme-client.fixture';
import { buildCsrDer, generateTestKeyPair } from '@lockstep/x509/csr.fixture';
import type { JsonFields } from '../../../support/cluster/test-node.ts';
import { getAt } from '../../../support/get-at.ts';
import { computePasscode } from '../../../support/login-mfa.fixture.ts';
import { waitUntil } from '../../../support/wait.ts';
import { exchange, RefusedError, send, type Site, type SiteRequest } from './thief-site.fixture.ts';

/** Sends the last request of a login, and returns the response's `auth`. */
export type PendingLogin = () => Promise<JsonFields>;

/** Authenticates at the provider, and stops before the request that returns the token. A login lasts five minutes. */
export async function beginOidcLogin(site: Site, role: string): Promise<PendingLogin> {
  const client_nonce = randomUUID();
  const redirect_uri = role.endsWith('direct') ? directCallbackUri : redirectUri;
  const body = { role, client_nonce, redirect_uri };
  const { auth_url, state, user_code } = await send(site.node, { path: 'auth/oidc/oidc/auth_url', body });
  const browse = async (): Promise<string> =>
    `auth/oidc/oidc/callback${(await site.provider.browse(String(auth_url))).search}`;
  if (role.endsWith('device')) await site.provider.approveDeviceCode(String(user_code));
  else if (role.endsWith('direct')) {
    const path = await browse();
    const confirmation = /name="confirmation" value="([\w-]+)"/.exec((await exchange(site.node, { path })).text)?.[1];
    assert.match((await exchange(site.node, { path: `${path}&confirmation=${confirmation}` })).text, /Logged in/);
  }
  // An authorization code lasts only a minute, so the browser obtains it last.
  else return async () => await send(site.node, { path: `${await browse()}&client_nonce=${client_nonce}` });
  return () => send(site.node, { path: 'auth/oidc/oidc/poll', body: { state, client_nonce } });
}

/** Presents the first factor. `url` is the `otpauth://` URL of a secret of the method `app`. */
export async function beginMfaLogin(site: Site, login: SiteRequest, url: string): Promise<PendingLogin> {
  const mfa_request_id = getAt(await send(site.node, login), 'mfa_requirement.mfa_request_id');
  assert(mfa_request_id !== undefined, `${login.path} requires no MFA`);
  return () =>
    send(site.node, {
      path: 'sys/mfa/validate',
      body: { mfa_request_id, mfa_payload: { app: [computePasscode(url)] } },
    });
}

const keyPair = await generateTestKeyPair({ type: 'ec', bits: 256 });

/** A client of the ACME directory of the role `web`. Its methods reject with {@link RefusedError} after a refusal. */
export class AcmeAccount {
  static readonly directory = 'roles/web/acme';
  readonly #site: Site;
  readonly #client: AcmeClient;

  constructor(site: Site) {
    this.#site = site;
    const request = async (_: unknown, path: string, body?: JsonFields): Promise<Reply> => {
      const sent = { path: `pki/${path}`, body, headers: { 'content-type': 'application/jose+json' } };
      const { status, headers, text } = await exchange(site.node, sent);
      const names = { Location: headers.location ?? '', 'Replay-Nonce': String(headers['replay-nonce']) };
      return {
        http: { status, headers: names },
        raw: { contentType: headers['content-type'] ?? '', body: Buffer.from(text) },
      };
    };
    this.#client = new AcmeClient({ request }, AcmeAccount.directory);
  }

  /** @param binding - The response of `new-eab`. */
  async register({ id, key }: JsonFields): Promise<void> {
    const header = { alg: 'HS256', kid: id, url: `${acmeMountUrl}/${AcmeAccount.directory}/new-account` };
    const externalAccountBinding = signJws(header, this.#client.jwk, Buffer.from(String(key), 'base64url'));
    this.#client.kid = (await this.#post('new-account', { externalAccountBinding })).headers['Location'];
  }

  /** Passes the DNS challenge of a new order, and returns a function that finalizes it. */
  async order(): Promise<() => Promise<{ readonly cert: string; readonly key: string }>> {
    const value = `${randomUUID()}.example.org`;
    const order = await this.#post('new-order', { identifiers: [{ type: 'dns', value }] });
    const { challenges } = (await this.#post(order.body['authorizations'])).body;
    const { token, url } = [challenges]
      .flat()
      .map(Object)
      .find(({ type }) => type === 'dns-01');
    const digest = createHash('sha256').update(`${token}.${this.#client.thumbprint}`).digest('base64url');
    this.#site.dns.txt.set(`_acme-challenge.${value}`, digest);
    await this.#post(url, {});
    await waitUntil(async () => (await this.#post(order.headers['Location'])).body['status'] !== 'pending');
    return async () => {
      const csr = buildCsrDer({ key: keyPair, names: { dns: [value] } }).toString('base64url');
      const { text } = await this.#post((await this.#post(order.body['finalize'], { csr })).body['certificate']);
      return { cert: text, key: String(keyPair.key.export({ type: 'pkcs8', format: 'pem' })) };
    };
  }

  async #post(target: unknown, payload: object | '' = ''): Promise<ParsedAcmeResponse> {
    const response = await this.#client.post(String(target), payload);
    if ([401, 403].includes(response.status)) throw new RefusedError(response.text);
    assert(response.status < 300, response.text);
    return response;
  }
}
