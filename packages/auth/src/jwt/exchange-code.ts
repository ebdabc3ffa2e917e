import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { redact } from '@lockstep/contract/redact';
import { answerMsMax } from '../signed-token/limits.ts';
import { entraGroups } from './entra-groups.ts';
import type { JwtConfig } from './facts.generated.ts';
import type { Flow } from './flow-state.ts';
import { discover, type Provider, verifyToken } from './issuer.ts';
import { exchangesMax } from './limits.ts';

/** An authorization code and its flow. A device flow uses `flow.deviceCode` instead of `code`. */
interface Spent {
  readonly code: string;
  readonly flow: Flow;
}

/**
 * Exchanges an authorization code for the user's claims. The result is cached, because a code is single-use but the
 * handler may run again.
 */
export async function exchangeCode(call: Call, config: JwtConfig, spent: Spent): Promise<JsonObject> {
  return await call
    .keep('exchanges', () => new Exchanges())
    .once(`${spent.flow.id} ${spent.code}`, () => claimsFor(call, config, spent));
}

/** Per-node cache of recent successful code exchanges, keyed by the secret flow ID and the code. */
class Exchanges {
  readonly #claims = new Map<string, Promise<JsonObject>>();

  async once(key: string, exchange: () => Promise<JsonObject>): Promise<JsonObject> {
    const known = this.#claims.get(key);
    if (known !== undefined) return await known;
    const made = exchange();
    this.#claims.set(key, made);
    const [oldest] = this.#claims.keys();
    if (this.#claims.size > exchangesMax && oldest !== undefined) this.#claims.delete(oldest);
    try {
      return await made;
    } catch (fault) {
      this.#claims.delete(key);
      throw fault;
    }
  }
}

async function claimsFor(call: Call, config: JwtConfig, spent: Spent): Promise<JsonObject> {
  const provider = await discover(call, config);
  const tokens = await redeem(call, config, { provider, ...spent });
  if (typeof tokens['id_token'] !== 'string') throw refusedBy('the response has no ID token');
  const { claims } = await verifyToken(call, config, tokens['id_token']);
  const { access_token: accessToken } = tokens;
  const more = await userInfo(call, config, { provider, accessToken, subject: claims['sub'] });
  const told = { ...more, ...claims };
  return config.isAzure ? { ...told, ...(await entraGroups(call, told, accessToken)) } : told;
}

function refusedBy(why: string): LockstepError {
  return new LockstepError('invalid-input', `login failed: the provider rejected the authorization code: ${why}`);
}

/**
 * Returns a well-formed OAuth error code (RFC 6749 §4.1.2.1) or a placeholder, so that attacker-supplied text is not
 * echoed.
 */
export function errorCode(given: unknown): string {
  return typeof given === 'string' && /^[a-z_]{1,64}$/.test(given) ? given : 'unknown error';
}

async function redeem(
  call: Call,
  config: JwtConfig,
  { provider, code, flow }: Spent & { readonly provider: Provider },
): Promise<{ readonly [name: string]: unknown }> {
  const form =
    flow.mode === 'device'
      ? { grant_type: 'urn:ietf:params:oauth:grant-type:device_code', device_code: flow.deviceCode }
      : {
          grant_type: 'authorization_code',
          code,
          redirect_uri: flow.redirectUri,
          code_verifier: flow.codeVerifier,
        };
  const { isOk, said } = await postForm(call, config, { provider, url: provider.tokenUrl, form });
  if (isOk) return said;
  // Both errors mean that the client should keep polling (RFC 8628 §3.5).
  if (said['error'] === 'authorization_pending' || said['error'] === 'slow_down') throw pending();
  throw refusedBy(redact(errorCode(said['error']), [config.clientSecret]));
}

/** Returns the error whose exact message makes Vault clients poll again. */
export function pending(): LockstepError {
  return new LockstepError('failed-precondition', 'authorization_pending');
}

/**
 * Posts a form to a provider endpoint with the client credentials. Throws `unavailable` if the response is not a JSON
 * object.
 */
export async function postForm(
  call: Call,
  config: JwtConfig,
  asked: { readonly provider: Provider; readonly url: string; readonly form: { readonly [name: string]: string } },
): Promise<{ readonly isOk: boolean; readonly said: { readonly [name: string]: unknown } }> {
  const { wantsSecretInBody } = asked.provider;
  const secret = { client_id: config.clientId, client_secret: config.clientSecret };
  // The client ID and secret are form-encoded before Basic encoding (RFC 6749 §2.3.1).
  const credentials = [config.clientId, config.clientSecret].map(encodeURIComponent).join(':');
  const answer = await call.fetch(asked.url, {
    method: 'POST',
    headers: {
      'content-type': 'application/x-www-form-urlencoded',
      ...(wantsSecretInBody ? {} : { authorization: `Basic ${Buffer.from(credentials).toString('base64')}` }),
    },
    body: new URLSearchParams({ ...asked.form, ...(wantsSecretInBody ? secret : {}) }).toString(),
    timeoutMs: answerMsMax,
    ...authorityOf(config),
  });
  const said: unknown = await answer.json().catch(() => undefined);
  if (!isObject(said)) throw new LockstepError('unavailable', `the provider returned status ${answer.status}`);
  return { isOk: answer.ok, said };
}

function authorityOf({ discoveryCa }: JwtConfig): { readonly ca?: string } {
  return discoveryCa === '' ? {} : { ca: discoveryCa };
}

/**
 * Fetches UserInfo claims, since some providers report groups and email only there. Failures are ignored; the role
 * enforces any required claims.
 */
async function userInfo(
  call: Call,
  config: JwtConfig,
  of: { readonly provider: Provider; readonly accessToken: unknown; readonly subject: unknown },
): Promise<JsonObject> {
  const { userInfoUrl } = of.provider;
  if (userInfoUrl === undefined || typeof of.accessToken !== 'string') return {};
  const headers = { authorization: `Bearer ${of.accessToken}` };
  const answer = await call
    .fetch(userInfoUrl, { headers, timeoutMs: answerMsMax, ...authorityOf(config) })
    .catch(() => undefined);
  const said: unknown = answer?.ok === true ? await answer.json().catch(() => undefined) : undefined;
  // The subject must match the ID token's, or the claims may describe another user (OpenID Connect Core 1.0 §5.3.2).
  return isObject(said) && said['sub'] === of.subject ? (said as JsonObject) : {};
}
