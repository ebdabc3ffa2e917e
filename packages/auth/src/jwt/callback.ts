import type { Call, Decision, Expect } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { askUser, tellUser } from './agreement-page.ts';
import { requireOidc } from './auth-url.ts';
import { findConfig } from './config.ts';
import { errorCode, exchangeCode } from './exchange-code.ts';
import { type JwtConfig, type JwtFact, jwtLoginCodec, type JwtRole } from './facts.generated.ts';
import { findFlow, type Flow, isSame } from './flow-state.ts';
import { grantLogin, loginByClaims } from './grant.ts';
import { flowMsMax } from './limits.ts';
import { refused, requireAudience, requireCurrent, requireSubject } from './validate-token.ts';
import { roles } from './write-role.ts';

interface CallbackValues {
  readonly state: string;
  readonly code: string;
  readonly client_nonce: string;
  readonly error: string;
  readonly confirmation: string;
}

/**
 * Handles the provider's redirect and redeems the authorization code. In client mode it completes the login; in direct
 * mode it stores the login for the polling client.
 */
export async function endFlow(call: Call, fields: CallbackValues): Promise<Decision<JwtFact>> {
  const { config, flow } = requireFlow(call, fields.state);
  const isDirect = flow.mode === 'direct';
  if (flow.mode === 'device' || (!isDirect && !flow.isBegunBy(fields.client_nonce))) throw unknownFlow();
  if (fields.error !== '') throw failed(`the provider refused: ${errorCode(fields.error)}`);
  if (fields.code === '') throw failed('no code came from the provider');
  // Require confirmation: otherwise an attacker could send the auth URL to a victim and poll for the victim's token.
  if (isDirect && !isSame(fields.confirmation, flow.confirmation)) return askUser(flow, fields);
  const { role, claims, expects } = await provenClaims(call, config, { flow, code: fields.code });
  const login = loginByClaims(role, claims);
  if (!isDirect) return { expects, reply: {}, login: grantLogin(role, login) };
  const kept = { id: flow.id, login: jwtLoginCodec.encode(login), expiresMs: call.now + flowMsMax };
  return { facts: [{ type: 'loginConfirmed', ...kept }], expects, reply: tellUser };
}

/**
 * Returns the OIDC configuration and the flow encoded in `state`. Throws if OIDC is not configured or the state is
 * invalid or expired.
 */
export function requireFlow(call: Call, state: string): { readonly config: JwtConfig; readonly flow: Flow } {
  const config = requireOidc(call);
  const flow = findFlow(config.flowKey, state, call.now);
  if (flow === undefined) throw unknownFlow();
  return { config, flow };
}

export function unknownFlow(): LockstepError {
  return failed('expired or missing OAuth state');
}

function failed(why: string): LockstepError {
  return new LockstepError('invalid-input', `login failed: ${why}`);
}

/** Redeems the code and returns the ID token's claims, validated for this flow, with the requested role. */
export async function provenClaims(
  call: Call,
  config: JwtConfig,
  spent: { readonly flow: Flow; readonly code: string },
): Promise<{ readonly role: JwtRole; readonly claims: JsonObject; readonly expects: readonly Expect[] }> {
  const { unchanged } = findConfig(call);
  const found = roles.find(call.state, spent.flow.roleName);
  if (found?.role.kind !== 'oidc') throw failed('role could not be found');
  const claims = await exchangeCode(call, config, spent);
  requireForFlow(claims, { config, flow: spent.flow, role: found.role, nowMs: call.now });
  return { role: found.role, claims, expects: [found.unchanged, unchanged] };
}

/** Validates ID token claims (OpenID Connect Core 1.0 §3.1.3.7). */
function requireForFlow(
  claims: JsonObject,
  of: { readonly config: JwtConfig; readonly flow: Flow; readonly role: JwtRole; readonly nowMs: number },
): void {
  const { config, flow, role, nowMs } = of;
  requireCurrent(claims, role, nowMs);
  requireAudience(claims, [config.clientId]);
  if (claims['azp'] !== undefined && claims['azp'] !== config.clientId) throw refused('invalid authorized party (azp) claim: token was issued to another client');
  // The device flow has no nonce. Its code can be redeemed only with our client secret.
  if (flow.mode !== 'device' && claims['nonce'] !== flow.nonce) throw refused('invalid nonce claim: token was issued for another login');
  if (role.boundAudiences.length > 0) requireAudience(claims, role.boundAudiences);
  requireSubject(claims, role.boundSubject);
  if (role.maxAgeSeconds === 0) return;
  const { auth_time: shown } = claims;
  const skewSeconds = 60;
  if (typeof shown !== 'number' || nowMs / 1000 > shown + role.maxAgeSeconds + skewSeconds)
    throw refused('invalid auth_time claim: the last login at the provider is older than max_age');
}
