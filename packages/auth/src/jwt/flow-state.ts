import { createHmac, createSecretKey, timingSafeEqual } from 'node:crypto';
import type { JwtRole } from './facts.generated.ts';
import { oidcLoginTimeoutMs } from './limits.ts';

/**
 * Delivery mode of an OIDC login.
 *
 * - `client`: the browser redirects the authorization code to the client.
 * - `direct`: the browser redirects the code to Lockstep, and the client polls.
 * - `device`: there is no redirect, and the client polls.
 */
export type CallbackMode = 'client' | 'direct' | 'device';

/** Returns the role's callback mode, which defaults to `client`. */
export function getCallbackMode({ callbackMode }: JwtRole): CallbackMode {
  return callbackMode === 'direct' || callbackMode === 'device' ? callbackMode : 'client';
}

interface FlowParams {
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
export interface OidcFlow extends Omit<FlowParams, 'clientNonce'> {
  /** Storage ID for the result of this login. The ID is an HMAC of the OAuth state, so clients cannot compute it. */
  readonly id: string;
  /** A log time, like each `nowMs` in this file, because only the client stores it. */
  readonly startedMs: number;
  /** PKCE code verifier (RFC 7636). */
  readonly codeVerifier: string;
  /** Nonce that binds the ID token to this flow. */
  readonly nonce: string;
  /** Anti-forgery token embedded in the confirmation page. Submitting it proves that the user confirmed the login. */
  readonly confirmation: string;
  readonly matchesClientNonce: (clientNonce: string) => boolean;
}

/**
 * Starts an OIDC flow. The flow is encoded in the HMAC-authenticated OAuth `state`, and its secrets are derived from
 * that state. Nothing is stored yet, so unauthenticated clients cannot exhaust storage and any node can complete the
 * flow.
 */
export function beginOidcFlow(
  key: Uint8Array,
  { clientNonce, ...params }: FlowParams,
  { nowMs, entropy }: { readonly nowMs: number; readonly entropy: Buffer },
): { readonly state: string; readonly flow: OidcFlow } {
  const random = entropy.toString('base64url');
  const payload = { ...params, random, startedMs: nowMs, nonceHash: derive(key, 'client nonce', random, clientNonce) };
  const encoded = Buffer.from(JSON.stringify(payload)).toString('base64url');
  const state = `${encoded}.${derive(key, 'state', encoded)}`;
  return { state, flow: buildFlow(key, state, payload) };
}

interface StatePayload extends Omit<FlowParams, 'clientNonce'> {
  readonly random: string;
  readonly startedMs: number;
  readonly nonceHash: string;
}

/** Decodes the flow in `state`. Returns undefined if its HMAC is invalid or it has expired. */
export function decodeOidcFlow(key: Uint8Array, state: string, nowMs: number): OidcFlow | undefined {
  const [encoded = '', mac = ''] = state.split('.');
  if (!isEqualConstantTime(derive(key, 'state', encoded), mac)) return undefined;
  const payload: StatePayload = JSON.parse(Buffer.from(encoded, 'base64url').toString('utf8'));
  return nowMs >= payload.startedMs + oidcLoginTimeoutMs ? undefined : buildFlow(key, state, payload);
}

function buildFlow(key: Uint8Array, state: string, payload: StatePayload): OidcFlow {
  const { mode, roleName, redirectUri, clientAddress, deviceCode, random, nonceHash, startedMs } = payload;
  return {
    mode,
    roleName,
    redirectUri,
    clientAddress,
    deviceCode,
    startedMs,
    id: derive(key, 'id', state),
    codeVerifier: derive(key, 'code verifier', state),
    nonce: derive(key, 'nonce', state),
    confirmation: derive(key, 'confirmation', state),
    matchesClientNonce: (clientNonce) =>
      isEqualConstantTime(derive(key, 'client nonce', random, clientNonce), nonceHash),
  };
}

function derive(key: Uint8Array, ...parts: readonly string[]): string {
  return createHmac('sha256', createSecretKey(key)).update(JSON.stringify(parts)).digest('base64url');
}

export function isEqualConstantTime(left: string, right: string): boolean {
  const a = Buffer.from(left);
  const b = Buffer.from(right);
  return a.length === b.length && timingSafeEqual(a, b);
}
