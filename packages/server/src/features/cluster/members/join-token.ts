import { createHmac } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { tryParseJsonObject } from '@lockstep/contract/json';
import { Secret } from '@lockstep/contract/secret';
import { joinTokenAddressesMax, joinSecretBytes } from './limits.ts';

/** Maximum length of a join token. Fits nine 253-character addresses in base64. */
const joinTokenLengthMax = 8_192;

/** Everything that a node needs to join a cluster. Treat it as a secret. */
export interface JoinToken {
  readonly clusterId: string;
  /** Hex SHA-256 of the cluster CA's public key (SubjectPublicKeyInfo). */
  readonly pin: string;
  readonly inviteId: string;
  readonly secret: Secret;
  /** HTTP API URLs of the members. */
  readonly addresses: readonly string[];
  readonly expiresMs: number;
}

const prefix = 'lockstep-join-1.';

export function encodeJoinToken(token: JoinToken): string {
  const { clusterId: c, pin: p, inviteId: i, addresses: a, expiresMs: e } = token;
  const fields = { c, p, i, s: token.secret.reveal().toString('base64url'), a, e };
  return `${prefix}${Buffer.from(JSON.stringify(fields)).toString('base64url')}`;
}

/** Parses a join token. Throws `invalid-input` if it is malformed. The error never includes the token. */
export function decodeJoinToken(text: string): JoinToken {
  const fail = (rule: string): never => {
    throw new LockstepError('invalid-input', `join token ${rule}`);
  };
  const input = text.trim();
  if (input.length > joinTokenLengthMax) fail(`must be at most ${joinTokenLengthMax} characters long`);
  if (!input.startsWith(prefix)) fail(`must begin with ${prefix}`);
  const fields = parsePayload(input.slice(prefix.length)) ?? fail('is malformed: it was truncated or modified');
  const { c, p, i, s, a, e } = fields;
  const isText = (value: unknown, pattern: RegExp): value is string => typeof value === 'string' && pattern.test(value);
  if (!isText(c, /^[0-9a-f]{32}$/) || !isText(p, /^[0-9a-f]{64}$/) || !isText(i, /^[0-9a-f]{16}$/))
    return fail('is missing the cluster, CA or invitation');
  if (!isText(s, /^[\w-]{43}$/)) return fail(`must hold a secret of ${joinSecretBytes} bytes`);
  if (typeof e !== 'number' || !Number.isSafeInteger(e) || e < 0) return fail('has no expiry time');
  if (!Array.isArray(a) || a.length === 0 || a.length > joinTokenAddressesMax)
    return fail('has no valid list of members');
  const addresses = a.map((address: unknown) =>
    isText(address, /^https:\/\/[^\s/]+$/) ? address : fail('names a member without an https address'),
  );
  return {
    clusterId: c,
    pin: p,
    inviteId: i,
    secret: new Secret(Buffer.from(s, 'base64url')),
    addresses,
    expiresMs: e,
  };
}

function parsePayload(text: string): { readonly [name: string]: unknown } | undefined {
  return tryParseJsonObject(Buffer.from(text, 'base64url').toString());
}

/** Derives the key that members store to verify join proofs. The token's secret cannot be recovered from it. */
export function deriveJoinKey(secret: Secret): Buffer {
  return createHmac('sha256', secret.reveal()).update('lockstep join key 1').digest();
}

/** Identity and addresses that a joining node presents. */
export interface JoiningNodeIdentity {
  readonly inviteId: string;
  /** DER-encoded certificate signing request. */
  readonly csr: Uint8Array;
  readonly node: number;
  readonly incarnation: number;
  readonly name: string;
  readonly peerAddress: string;
  readonly apiAddress: string;
  readonly grpcAddress: string;
}

/**
 * Computes the HMAC with which a joining node proves that it holds the join token. It covers the node's identity, its
 * addresses and the cluster id.
 */
export function computeJoinProof(key: Uint8Array, clusterId: string, claim: JoiningNodeIdentity): Buffer {
  const { inviteId, csr, node, incarnation, name, peerAddress, apiAddress, grpcAddress } = claim;
  // A JSON array of strings is an unambiguous encoding of the HMAC input.
  const fields = [
    'lockstep join proof 1',
    clusterId,
    inviteId,
    Buffer.from(csr).toString('base64'),
    String(node),
    String(incarnation),
    name,
    peerAddress,
    apiAddress,
    grpcAddress,
  ];
  return createHmac('sha256', key).update(JSON.stringify(fields)).digest();
}
