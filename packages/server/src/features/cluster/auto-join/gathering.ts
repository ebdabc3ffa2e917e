import { createHmac, hkdfSync, type KeyObject, createSecretKey } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { Secret } from '@lockstep/contract/secret';
import { BatchSealer, RecordOpener, saltBytes } from '@lockstep/seal/aead';

/**
 * Configuration for nodes that form a cluster with a shared secret instead of invitations. As with a k3s token, any
 * holder of the secret can join, so it grants full access to the cluster.
 */
export interface Gathering {
  /** HTTP API URLs of all nodes, including this one. The first node bootstraps the cluster. */
  readonly nodes: readonly string[];
  readonly keys: GatheringKeys;
}

/** Keys derived from the auto-join secret with HKDF (RFC 5869), one per purpose. */
export interface GatheringKeys {
  readonly letters: KeyObject;
  readonly invitations: KeyObject;
  readonly firstStart: KeyObject;
}

export function gatheringKeys(secret: Secret): GatheringKeys {
  const keyFor = (use: string): KeyObject =>
    createSecretKey(Buffer.from(hkdfSync('sha256', secret.reveal(), '', `lockstep gathering 1 ${use}`, 32)));
  return { letters: keyFor('letters'), invitations: keyFor('invitations'), firstStart: keyFor('first start') };
}

/** Request that a joining node sends to every other configured node. */
export interface Question {
  /** Hex nonce, generated at each node start. The response and the invitation are bound to it. */
  readonly nonce: string;
  /** Id that the joining node generated for itself. */
  readonly node: number;
  /** HTTP API URL of the joining node. */
  readonly address: string;
}

/**
 * Response to an auto-join request. `waiting` means that the responder has no cluster either. It includes the
 * responder's address, so that it cannot be replayed as another node's response.
 */
export type Answer =
  | { readonly is: 'waiting'; readonly address: string }
  | { readonly is: 'member'; readonly clusterId: string; readonly pin: string; readonly expiresMs: number };

/**
 * Derives the invitation for a nonce. Both sides compute the same value, so a repeated request creates only one
 * invitation.
 */
export function invitationOf(keys: GatheringKeys, nonce: string): { readonly id: string; readonly secret: Secret } {
  const derived = (use: string): Buffer => createHmac('sha256', keys.invitations).update(`${use} ${nonce}`).digest();
  return { id: derived('id').toString('hex').slice(0, 16), secret: new Secret(derived('secret')) };
}

export function sealQuestion(keys: GatheringKeys, question: Question, random: (size: number) => Buffer): string {
  return seal(keys, { place: 'question', content: { ...question }, random });
}

/** Decrypts an auto-join request. Throws `denied` if it was not encrypted with the shared secret. */
export function openQuestion(keys: GatheringKeys, letter: string): Question {
  const { nonce, node, address } = open(keys, 'question', letter) ?? {};
  const isWhole =
    typeof nonce === 'string' &&
    /^[0-9a-f]{32}$/.test(nonce) &&
    typeof node === 'number' &&
    Number.isSafeInteger(node) &&
    typeof address === 'string';
  if (!isWhole) throw new LockstepError('denied', "the request was not encrypted with this cluster's shared secret");
  return { nonce, node, address };
}

export function sealAnswer(
  keys: GatheringKeys,
  of: { readonly nonce: string; readonly answer: Answer; readonly random: (size: number) => Buffer },
): string {
  return seal(keys, { place: `answer ${of.nonce}`, content: { ...of.answer }, random: of.random });
}

/** Decrypts an auto-join response. Returns undefined if the secret or the request nonce does not match. */
export function openAnswer(keys: GatheringKeys, nonce: string, letter: string): Answer | undefined {
  const { is, address, clusterId, pin, expiresMs } = open(keys, `answer ${nonce}`, letter) ?? {};
  if (is === 'waiting' && typeof address === 'string') return { is, address };
  if (is !== 'member' || typeof clusterId !== 'string' || typeof pin !== 'string' || typeof expiresMs !== 'number')
    return undefined;
  return { is, clusterId, pin, expiresMs };
}

const context = { clusterId: 'gathering', purpose: 'letter' };

function seal(
  keys: GatheringKeys,
  of: { readonly place: string; readonly content: object; readonly random: (size: number) => Buffer },
): string {
  const sealer = new BatchSealer({
    useKey: { version: 0, key: keys.letters },
    context,
    salt: of.random(saltBytes),
  });
  return sealer.seal(of.place, Buffer.from(JSON.stringify(of.content))).toString('base64');
}

function open(keys: GatheringKeys, place: string, letter: string): { readonly [name: string]: unknown } | undefined {
  try {
    const opener = new RecordOpener({ context, keyOf: () => keys.letters });
    const content: unknown = JSON.parse(opener.open(place, Buffer.from(letter, 'base64')).toString());
    return isObject(content) ? content : undefined;
  } catch (error) {
    if (error instanceof LockstepError) return undefined;
    throw error;
  }
}
