import type { JsonObject, Outcome } from '@lockstep/client/client';
import { RequestError } from '@lockstep/client/request-error';
import { isTransientFailure, requireText } from '@lockstep/client/rotation/responses';
import { Secret } from '@lockstep/contract/secret';
import { openSession } from '../../login/session.ts';
import { refuse } from '../../sources/read-secret.ts';
import type { Requester } from '../../workload/options.ts';
import type { RelayContext } from '../context.ts';
import { roundingMsMax } from '../limits.ts';
import { isDenial } from './account-source.ts';
import { Lifetime } from './lifetime.ts';

/** The increment with which a renewal finds a token's maximum lifetime. It is Vault's default maximum, 32 days. */
const tokenLifetimeSecondsMax = 32 * 86_400;

/**
 * A token whose end is known. A lease ends with its token, so a relay cannot use a session, which replaces its token
 * only shortly before that ends.
 */
export interface RelayToken extends Requester {
  readonly lifetime: Lifetime;
  /** @throws {RequestError} If a retry may succeed. A refusal only brings the end of `lifetime` forward. */
  readonly renewIfDue: () => Promise<void>;
  /** Revokes the token with its leases, unless another party obtained it. Failures go to `onError`. */
  readonly release: () => Promise<void>;
}

/**
 * Logs in, or adopts the given token, and finds out how long the token can last.
 *
 * @throws {RequestError}
 */
export async function obtainToken(context: RelayContext): Promise<RelayToken> {
  const { client, connection, now, onError } = context;
  const login = context.login ?? { method: 'token', token: () => connection.token ?? '' };
  const session = openSession(client, { connection, login, onError, wrapLogin: keepDenial });
  const id = Secret.fromText(await session.getToken().finally(session.close));
  const request: Requester['request'] = (operation, path, data, options) =>
    session.request(operation, path, data, { ...options, token: id.revealText() });
  try {
    const lookup = await lookUp({ request }, now);
    const lifetime = await measureLifetime({ request }, lookup, now);
    if (lifetime.endsAtMs <= now() + roundingMsMax)
      throw new RequestError({ kind: 'refused', code: 'denied', message: 'the token is at the end of its lifetime' });
    // A batch token is not stored, and cannot be revoked.
    const release = lookup.found['type'] === 'batch' ? () => Promise.resolve() : session.logOut;
    return { request, lifetime, renewIfDue: () => renewIfDue({ request }, lifetime, now), release };
  } catch (error) {
    await session.logOut();
    throw error;
  }
}

/** A session reports each failure to obtain its credential as temporary, even a denied JWT-SVID. */
async function keepDenial(logIn: () => Promise<Outcome>): Promise<Outcome> {
  try {
    return await logIn();
  } catch (error) {
    if (isDenial(error)) return error.outcome;
    throw error;
  }
}

/**
 * No lookup reveals a token's maximum TTL, because that depends on its role and mount. A renewal that asks for too much
 * does reveal it. A second renewal then restores the usual TTL, so that an abandoned token still expires soon.
 */
async function measureLifetime(token: Requester, { found, sentAtMs }: Lookup, now: () => number): Promise<Lifetime> {
  if (typeof found['expire_time'] !== 'string') return new Lifetime(sentAtMs, Infinity, Infinity);
  const remainingSeconds = Number(found['ttl']);
  const maxSeconds = found['renewable'] === true ? await renew(token, tokenLifetimeSecondsMax) : undefined;
  if (maxSeconds === undefined) return new Lifetime(sentAtMs, remainingSeconds, remainingSeconds);
  const renewedAtMs = now();
  const ttlSeconds = (await renew(token, Number(found['creation_ttl']))) ?? remainingSeconds;
  return new Lifetime(renewedAtMs, ttlSeconds, found['period'] ? getPeriodicMaxSeconds(found) : maxSeconds);
}

interface Lookup {
  readonly found: JsonObject;
  readonly sentAtMs: number;
}

async function lookUp(token: Requester, now: () => number): Promise<Lookup> {
  const sentAtMs = now();
  const outcome = await token.request('read', 'auth/token/lookup-self');
  if (outcome.kind !== 'applied') throw new RequestError({ ...outcome, message: explainFailedLookup(outcome) });
  if (outcome.data['num_uses']) throw refuse('a relay cannot use a token with a use limit; remove token_num_uses');
  return { found: outcome.data, sentAtMs };
}

function explainFailedLookup(outcome: Exclude<Outcome, { readonly kind: 'applied' }>): string {
  if (outcome.kind === 'unknown' || outcome.code !== 'denied') return outcome.message;
  return outcome.subcode === 'policy'
    ? `the token needs the default policy; ${outcome.message}`
    : `the token is missing, has expired or was revoked; ${outcome.message}`;
}

/** Each renewal of a periodic token grants one period, and only `explicit_max_ttl` ends it. */
function getPeriodicMaxSeconds(found: JsonObject): number {
  const clusterNowSeconds = Date.parse(requireText(found, 'expire_time')) / 1_000 - Number(found['ttl']);
  const ageSeconds = clusterNowSeconds - Number(found['creation_time']);
  return (Number(found['explicit_max_ttl']) || Infinity) - ageSeconds;
}

async function renewIfDue(token: Requester, lifetime: Lifetime, now: () => number): Promise<void> {
  const sentAtMs = now();
  if (sentAtMs < lifetime.renewAtMs) return;
  const grantedSeconds = await renew(token, lifetime.ttlSeconds);
  if (grantedSeconds === undefined) lifetime.recordRefusedRenewal();
  else lifetime.recordRenewal(sentAtMs, grantedSeconds);
}

/** Returns the granted TTL in seconds, or undefined if the cluster refuses the renewal. */
async function renew(token: Requester, incrementSeconds: number): Promise<number | undefined> {
  const outcome = await token.request('write', 'auth/token/renew-self', { increment: incrementSeconds });
  if (outcome.kind === 'applied') return Number(outcome.auth?.['lease_duration']);
  if (isTransientFailure(outcome)) throw new RequestError(outcome);
  return undefined;
}
