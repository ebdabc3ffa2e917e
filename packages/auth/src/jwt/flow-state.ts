import { createHmac, createSecretKey, timingSafeEqual } from 'node:crypto';
import type { JwtRole } from './facts.generated.ts';
import { flowMsMax } from './limits.ts';

/**
 * Delivery mode of an OIDC login.
 *
 * - `client`: the browser redirects the authorization code to the client.
 * - `direct`: the browser redirects the code to Lockstep, and the client polls.
 * - `device`: there is no redirect, and the client polls.
 */
export type CallbackMode = 'client' | 'direct' | 'device';

/** Returns the role's callback mode. Older roles have none and default to `client`. */
export function modeOf({ callbackMode }: JwtRole): CallbackMode {
  return callbackMode === 'direct' || callbackMode === 'device' ? callbackMode : 'client';
}

interface Beginning {
  readonly mode: CallbackMode;
  readonly roleName: string;
  readonly redirectUri: string;
  /** Secret nonce chosen by the client, which prevents any other client from completing the flow. */
  readonly clientNonce: string;
  /** IP address of the client, displayed on the confirmation page. */
  readonly clientAddress: string;
  /** The provider's device code (RFC 8628). It cannot be redeemed without the OAuth client secret. */
  readonly deviceCode: string;
}

/** An OIDC login in progress. */
export interface Flow extends Omit<Beginning, 'clientNonce'> {
  /** Storage ID of the flow. It cannot be derived from the state without the flow key. */
  readonly id: string;
  /** PKCE code verifier (RFC 7636). */
  readonly codeVerifier: string;
  /** Nonce that binds the ID token to this flow. */
  readonly nonce: string;
  /** Secret value that appears only in the confirmation page. */
  readonly confirmation: string;
  readonly isBegunBy: (clientNonce: string) => boolean;
}

/**
 * Starts an OIDC flow. The flow is encoded in the HMAC-authenticated OAuth `state`, and its secrets are derived from
 * that state. Nothing is stored, so unauthenticated clients cannot exhaust storage and any node can complete the flow.
 */
export function beginFlow(
  key: Uint8Array,
  { clientNonce, ...known }: Beginning,
  { nowMs, drawn }: { readonly nowMs: number; readonly drawn: Buffer },
): { readonly state: string; readonly flow: Flow } {
  const random = drawn.toString('base64url');
  const shown = { ...known, random, startedMs: nowMs, nonceHash: derive(key, 'client nonce', random, clientNonce) };
  const said = Buffer.from(JSON.stringify(shown)).toString('base64url');
  const state = `${said}.${derive(key, 'state', said)}`;
  return { state, flow: flowOf(key, state, shown) };
}

interface Shown extends Omit<Beginning, 'clientNonce'> {
  readonly random: string;
  readonly startedMs: number;
  readonly nonceHash: string;
}

/** Decodes the flow in `state`. Returns undefined if its HMAC is invalid or it has expired. */
export function findFlow(key: Uint8Array, state: string, nowMs: number): Flow | undefined {
  const [said = '', mark = ''] = state.split('.');
  if (!isSame(derive(key, 'state', said), mark)) return undefined;
  const shown: Shown = JSON.parse(Buffer.from(said, 'base64url').toString('utf8'));
  return nowMs >= shown.startedMs + flowMsMax ? undefined : flowOf(key, state, shown);
}

function flowOf(key: Uint8Array, state: string, shown: Shown): Flow {
  const { mode, roleName, redirectUri, clientAddress, deviceCode, random, nonceHash } = shown;
  return {
    mode,
    roleName,
    redirectUri,
    clientAddress,
    deviceCode,
    id: derive(key, 'id', state),
    codeVerifier: derive(key, 'code verifier', state),
    nonce: derive(key, 'nonce', state),
    confirmation: derive(key, 'confirmation', state),
    isBegunBy: (clientNonce) => isSame(derive(key, 'client nonce', random, clientNonce), nonceHash),
  };
}

function derive(key: Uint8Array, ...parts: readonly string[]): string {
  return createHmac('sha256', createSecretKey(key)).update(JSON.stringify(parts)).digest('base64url');
}

export function isSame(one: string, other: string): boolean {
  const [a, b] = [Buffer.from(one), Buffer.from(other)];
  return a.length === b.length && timingSafeEqual(a, b);
}
