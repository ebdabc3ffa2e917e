import { createHmac, hkdfSync, type KeyObject, createSecretKey } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { Secret } from '@lockstep/contract/secret';
import { RecordBatchEncryptor, RecordDecryptor, saltBytes } from '@lockstep/seal/aead';

/**
 * Auto-join configuration, with which nodes form a cluster using a shared secret. Anyone who knows the secret can join
 * and gain full access to the cluster.
 */
export interface AutoJoinConfig {
  /** HTTP API URLs of all nodes, including this one. The first node bootstraps the cluster. */
  readonly nodes: readonly string[];
  readonly keys: AutoJoinKeys;
  /** Silence after which a joining node may replace the member with its name and address. Undefined means never. */
  readonly replaceAfterMs?: number | undefined;
}

/** Keys derived from the auto-join secret with HKDF (RFC 5869), one per purpose. */
export interface AutoJoinKeys {
  readonly messages: KeyObject;
  readonly invitations: KeyObject;
  readonly rootToken: KeyObject;
}

export function deriveAutoJoinKeys(secret: Secret): AutoJoinKeys {
  const deriveKey = (purpose: string): KeyObject =>
    createSecretKey(Buffer.from(hkdfSync('sha256', secret.reveal(), '', `lockstep gathering 1 ${purpose}`, 32)));
  return { messages: deriveKey('letters'), invitations: deriveKey('invitations'), rootToken: deriveKey('first start') };
}

/** Request that a joining node sends to every other configured node. */
export interface AutoJoinRequest {
  /**
   * Random hex value, generated at each node start. It binds the response to this request. Both nodes also derive the
   * join token's id and secret from it.
   */
  readonly nonce: string;
  /** Id that the joining node generated for itself. */
  readonly node: number;
  /** HTTP API URL of the joining node. */
  readonly address: string;
}

/**
 * Response to an auto-join request. A node that has not joined a cluster yet responds with `waiting`. It includes its
 * own address, so that an attacker cannot replay the response as another node's.
 */
export type AutoJoinResponse =
  | { readonly is: 'waiting'; readonly address: string }
  | { readonly is: 'member'; readonly clusterId: string; readonly pin: string; readonly expiresMs: number };

/**
 * Derives the id and secret of a join invitation from the request nonce. The joining node and the member compute the
 * same values, so a repeated request creates only one invitation.
 */
export function deriveAutoJoinInvitation(
  keys: AutoJoinKeys,
  nonce: string,
): { readonly id: string; readonly secret: Secret } {
  const derive = (purpose: string): Buffer =>
    createHmac('sha256', keys.invitations).update(`${purpose} ${nonce}`).digest();
  return { id: derive('id').toString('hex').slice(0, 16), secret: new Secret(derive('secret')) };
}

export function sealAutoJoinRequest(
  keys: AutoJoinKeys,
  request: AutoJoinRequest,
  random: (size: number) => Buffer,
): string {
  return seal(keys, { label: 'question', content: { ...request }, random });
}

/** Decrypts an auto-join request. Throws `denied` if it was not encrypted with the shared secret. */
export function openAutoJoinRequest(keys: AutoJoinKeys, ciphertext: string): AutoJoinRequest {
  const { nonce, node, address } = open(keys, 'question', ciphertext) ?? {};
  const isValid =
    typeof nonce === 'string' &&
    /^[0-9a-f]{32}$/.test(nonce) &&
    typeof node === 'number' &&
    Number.isSafeInteger(node) &&
    typeof address === 'string';
  if (!isValid) throw new LockstepError('denied', "the request was not encrypted with this cluster's shared secret");
  return { nonce, node, address };
}

export function sealAutoJoinResponse(
  keys: AutoJoinKeys,
  options: { readonly nonce: string; readonly answer: AutoJoinResponse; readonly random: (size: number) => Buffer },
): string {
  return seal(keys, { label: `answer ${options.nonce}`, content: { ...options.answer }, random: options.random });
}

/** Decrypts an auto-join response. Returns undefined if the secret or the request nonce does not match. */
export function openAutoJoinResponse(
  keys: AutoJoinKeys,
  nonce: string,
  ciphertext: string,
): AutoJoinResponse | undefined {
  const { is, address, clusterId, pin, expiresMs } = open(keys, `answer ${nonce}`, ciphertext) ?? {};
  if (is === 'waiting' && typeof address === 'string') return { is, address };
  if (is !== 'member' || typeof clusterId !== 'string' || typeof pin !== 'string' || typeof expiresMs !== 'number')
    return undefined;
  return { is, clusterId, pin, expiresMs };
}

const context = { clusterId: 'gathering', purpose: 'letter' };

function seal(
  keys: AutoJoinKeys,
  options: { readonly label: string; readonly content: object; readonly random: (size: number) => Buffer },
): string {
  const sealer = new RecordBatchEncryptor({
    purposeKey: { version: 0, key: keys.messages },
    context,
    salt: options.random(saltBytes),
  });
  return sealer.seal(options.label, Buffer.from(JSON.stringify(options.content))).toString('base64');
}

function open(keys: AutoJoinKeys, label: string, ciphertext: string): { readonly [name: string]: unknown } | undefined {
  try {
    const opener = new RecordDecryptor({ context, getKey: () => keys.messages });
    const content: unknown = JSON.parse(opener.open(label, Buffer.from(ciphertext, 'base64')).toString());
    return isObject(content) ? content : undefined;
  } catch (error) {
    if (error instanceof LockstepError) return undefined;
    throw error;
  }
}
