import type { NodeId } from '@lockstep/contract/ids';
import { createLink } from '@lockstep/contract/provenance';
import type { Secret } from '@lockstep/contract/secret';
import { generateAccessor, generateToken, deriveAccessor } from './generate-token.ts';
import { tokenDefaults } from './facts.ts';
import { type IssuedToken, tokenFacts } from './facts.generated.ts';
import { deriveMemberPrincipal, getTokenLinks } from './links.ts';
import { deriveTokenId } from './token-id.ts';

/** Size of the secret salt. It is an HMAC-SHA256 key, so it matches the hash output size. */
const saltBytes = 32;

/** Optional properties of a new root token. */
export interface RootTokenSettings {
  /** Token value; generated if omitted. */
  readonly token?: Secret;
  /** Name in audit lines. Default: `root`. */
  readonly displayName?: string;
  /** Lifetime. By default, the token does not expire. */
  readonly ttlSeconds?: number;
  /** A member whose removal ends the token, and the tokens that derive from it. */
  readonly member?: NodeId;
}

/**
 * Creates a root token without a parent.
 *
 * @returns The token and the facts to record, starting with a new salt if none was supplied. This is the only copy of
 * the token: display it once, then wipe it.
 */
export function createRootToken(
  options: RootTokenSettings & {
    readonly random: (size: number) => Buffer;
    readonly nowMs: number;
    readonly salt?: Uint8Array;
  },
): { readonly token: Secret; readonly facts: readonly Buffer[] } {
  const { random, nowMs, member, displayName = 'root', ttlSeconds = 0 } = options;
  const salt = options.salt ?? random(saltBytes);
  const token = options.token?.copy() ?? generateToken(random);
  const record: IssuedToken = {
    id: deriveTokenId(salt, token),
    accessor: options.token === undefined ? deriveAccessor(token) : generateAccessor(random),
    policies: ['root'],
    displayName,
    meta: [],
    createdMs: nowMs,
    expiresMs: ttlSeconds === 0 ? 0 : nowMs + ttlSeconds * 1_000,
    ttlSeconds,
    explicitMaxTtlSeconds: 0,
    periodSeconds: 0,
    numUses: 0,
    isRenewable: false,
    path: 'auth/token/root',
    parentId: '',
    parentAccessor: '',
    depth: 0,
    ...tokenDefaults,
  };
  const links = member === undefined ? [] : [createLink(deriveMemberPrincipal(member), 0), ...getTokenLinks(record)];
  const issued = tokenFacts.encode({ type: 'tokenIssued', ...record, links });
  return {
    token,
    facts: options.salt === undefined ? [tokenFacts.encode({ type: 'tokenSaltGenerated', salt }), issued] : [issued],
  };
}
