// A client of the OIDC provider that follows the RFCs, and shares no code with the server.
import { createHash } from 'node:crypto';
import { expect } from 'vitest';
import type { JsonFields } from '../../../support/cluster/test-node.ts';
import type { TestClient } from '../../../support/test-client.ts';

export const redirectUri = 'https://app.example/callback';
/** The example of RFC 7636, appendix B. */
export const verifier = 'dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk';
export const challenge = 'E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM';

export type Parameters = { readonly [name: string]: string };
export interface OAuthResponse {
  readonly status: number;
  readonly headers: Headers;
  readonly body: Parameters;
}

/** Returns an error response's code, or else the status. */
export const getOutcome = ({ status, body }: OAuthResponse): string | number => body['error'] ?? status;

export const decodeClaims = (jwt = ''): { readonly [name: string]: unknown } =>
  JSON.parse(Buffer.from(jwt.split('.')[1] ?? '', 'base64url').toString());

/** Computes `at_hash` or `c_hash` for a SHA-256 signature. */
export const hashLeftHalf = (text = ''): string =>
  createHash('sha256').update(text).digest().subarray(0, 16).toString('base64url');

export class RelyingParty {
  readonly id: string;
  readonly secret: string;
  /** The provider's API URL. */
  readonly url: string;

  constructor(id: string, secret: string, url: string) {
    this.id = id;
    this.secret = secret;
    this.url = url;
  }

  /** Creates a client with refresh tokens, which every entity of the administrator's namespace may use. */
  static async register(admin: TestClient, name: string, fields: JsonFields = {}): Promise<RelyingParty> {
    const path = `identity/oidc/client/${name}`;
    const defaults = { redirect_uris: redirectUri, assignments: 'allow_all', id_token_ttl: '10m' };
    await admin.write(path, { ...defaults, access_token_ttl: '1h', refresh_token_ttl: '24h', ...fields });
    const { client_id: id = '', client_secret: secret = '' } = await admin.read<Parameters>(path);
    return new RelyingParty(id, secret, `${admin.node.http}/v1/${admin.pathPrefix}identity/oidc/provider/default`);
  }

  /** Returns the same client for another provider. */
  at(provider: string): RelyingParty {
    return new RelyingParty(this.id, this.secret, this.url.replace(/[^/]+$/, provider));
  }

  authorize(user: Pick<TestClient, 'token'>, parameters: Parameters = {}): Promise<OAuthResponse> {
    const query = new URLSearchParams({
      client_id: this.id,
      redirect_uri: redirectUri,
      response_type: 'code',
      scope: 'openid',
      code_challenge: challenge,
      code_challenge_method: 'S256',
      ...parameters,
    });
    return this.send(`authorize?${query.toString()}`, { headers: { 'x-vault-token': user.token } });
  }

  async requestCode(user: Pick<TestClient, 'token'>, parameters?: Parameters): Promise<string> {
    const { status, body } = await this.authorize(user, parameters);
    expect(status, JSON.stringify(body)).toBe(200);
    return body['code'] ?? '';
  }

  redeem(code: string, parameters: Parameters = {}, headers: Parameters = {}): Promise<OAuthResponse> {
    const grant = { grant_type: 'authorization_code', code, redirect_uri: redirectUri, code_verifier: verifier };
    return this.#requestTokens({ ...grant, ...parameters }, headers);
  }

  /** Returns the body of the token response. */
  async logIn(user: Pick<TestClient, 'token'>, parameters?: Parameters): Promise<Parameters> {
    const { status, body } = await this.redeem(await this.requestCode(user, parameters));
    expect(status, JSON.stringify(body)).toBe(200);
    return body;
  }

  refresh(tokens: Parameters, parameters: Parameters = {}): Promise<OAuthResponse> {
    const grant = { grant_type: 'refresh_token', refresh_token: tokens['refresh_token'] ?? '' };
    return this.#requestTokens({ ...grant, ...parameters }, {});
  }

  readUserinfo(tokens: Parameters): Promise<OAuthResponse> {
    return this.send('userinfo', { headers: { authorization: `Bearer ${tokens['access_token']}` } });
  }

  async send(path: string, request?: RequestInit): Promise<OAuthResponse> {
    const response = await fetch(`${this.url}/${path}`, request);
    return { status: response.status, headers: response.headers, body: JSON.parse(await response.text()) };
  }

  #requestTokens(parameters: Parameters, headers: Parameters): Promise<OAuthResponse> {
    const body = new URLSearchParams({ client_id: this.id, client_secret: this.secret, ...parameters });
    return this.send('token', { method: 'POST', body, headers });
  }
}

/** Enables userpass, and gives the default provider an ES256 key and a `profile` scope. */
export async function setUpProvider(admin: TestClient): Promise<void> {
  await admin.write('sys/auth/userpass', { type: 'userpass' });
  await admin.write('identity/oidc/key/default', { algorithm: 'ES256' });
  const template = '{"name": {{identity.entity.name}}, "groups": {{identity.entity.groups.names}}}';
  await admin.write('identity/oidc/scope/profile', { template });
  await admin.write('identity/oidc/provider/default', { scopes_supported: 'profile' });
}
