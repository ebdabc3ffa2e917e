import { createHmac, createSecretKey, timingSafeEqual } from 'node:crypto';
import type { JwtRole } from './facts.generated.ts';
import { flowMsMax } from './limits.ts';

/**
 * How a login by browser comes back to the client that began it. `client`: the browser brings the provider's code to it. `direct`: the browser
 * brings it to us, and the client asks. `device`: there is no code, and the client asks.
 */
export type CallbackMode = 'client' | 'direct' | 'device';

/** Roles that were written before there were several modes have none. */
export function modeOf({ callbackMode }: JwtRole): CallbackMode {
  return callbackMode === 'direct' || callbackMode === 'device' ? callbackMode : 'client';
}

interface Beginning {
  readonly mode: CallbackMode;
  readonly roleName: string;
  readonly redirectUri: string;
  /** Known to the client alone: without it, nobody else can end what it began. */
  readonly clientNonce: string;
  /** Where the client asked from; shown to the user who is to agree. */
  readonly clientAddress: string;
  /** The provider's, for devices (RFC 8628); it is worth nothing without our own secret. */
  readonly deviceCode: string;
}

/** A login by browser, from the address that we give out to the token. */
export interface Flow extends Omit<Beginning, 'clientNonce'> {
  /** Names it where something is kept of it; nobody who sees its state knows it. */
  readonly id: string;
  /** Proves to the provider that who spends the code is who asked for it (PKCE, RFC 7636). */
  readonly codeVerifier: string;
  /** Comes back in the provider's token, which is so known to be for this very flow. */
  readonly nonce: string;
  /** Is in the page that asks the user, and nowhere else. */
  readonly confirmation: string;
  readonly isBegunBy: (clientNonce: string) => boolean;
}

/**
 * OAuth's `state` says itself all that there is to know of a flow, under a keyed hash; the secrets of the flow are hashes of it. So nothing is
 * kept of it, strangers who begin thousands fill nothing, and it may end on any node.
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

/** The flow that `state` names; undefined where we didn't begin it, or its time is over. */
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
