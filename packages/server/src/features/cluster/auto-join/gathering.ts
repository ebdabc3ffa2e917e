import { createHmac, hkdfSync, type KeyObject, createSecretKey } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { Secret } from '@lockstep/contract/secret';
import { BatchSealer, RecordOpener, saltBytes } from '@lockstep/seal/aead';

/**
 * Nodes that find each other by a secret that all of them were given, so that no operator invites them. Whoever has the secret can join,
 * as with the token of k3s: it is worth as much as the cluster.
 */
export interface Gathering {
  /** URLs of the HTTP doors of all nodes, this one included. The first founds the cluster. */
  readonly nodes: readonly string[];
  readonly keys: GatheringKeys;
}

/** Derived from the secret (HKDF, RFC 5869), one for each use. */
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

/** What a newcomer asks every other node. */
export interface Question {
  /** Hexadecimal, drawn for this start of the node: the answer and the invitation belong to it. */
  readonly nonce: string;
  /** The id that the newcomer has drawn for itself. */
  readonly node: number;
  /** Where it can be reached itself: URL of its HTTP door. */
  readonly address: string;
}

/** `waiting`: the other belongs to no cluster either. It names itself, so that nobody can pass one node's answer off as another's. */
export type Answer =
  | { readonly is: 'waiting'; readonly address: string }
  | { readonly is: 'member'; readonly clusterId: string; readonly pin: string; readonly expiresMs: number };

/** The invitation for whoever asked with this nonce. Both sides derive it, so a question that is heard twice makes one. */
export function invitationOf(keys: GatheringKeys, nonce: string): { readonly id: string; readonly secret: Secret } {
  const derived = (use: string): Buffer => createHmac('sha256', keys.invitations).update(`${use} ${nonce}`).digest();
  return { id: derived('id').toString('hex').slice(0, 16), secret: new Secret(derived('secret')) };
}

export function sealQuestion(keys: GatheringKeys, question: Question, random: (size: number) => Buffer): string {
  return seal(keys, { place: 'question', content: { ...question }, random });
}

/** Refuses with `denied` what was not sealed by the same secret. */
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

/** Undefined where it was sealed by another secret, or answers another question. */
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
