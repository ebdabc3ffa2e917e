import { hash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeId } from '@lockstep/contract/ids';
import { tryParseJson } from '@lockstep/contract/json';
import type { Consensus } from '@lockstep/core/port';
import type { LoginAttempt, LoginGuard } from '@lockstep/pkcs11/login-guard';
import { Pkcs11Error } from '@lockstep/pkcs11/protocol';
import { z } from 'zod';
import { type Logger, toErrorLogFields } from '../../../telemetry/log.ts';
import { callReachableMember } from '../../../background/member-queries.ts';
import { fingerprintsMax } from './limits.ts';
import { computeFingerprint, fingerprintPattern, RejectedPins, rejectedPinsFileName } from './rejected-pins.ts';

/**
 * Maximum fingerprints of peers that one process stores. Each costs an fsync, and its sender need not have the
 * cluster's keys.
 */
export const announcementsMax = 32;
/** Maximum size of a peer's request or response. */
const messageBytesMax = 2_048;
/** Time after its start for which a node waits for members that have not connected yet. */
const peerConnectWaitMs = 3_000;
/** A node logs in without its turn after this time, so that a faulty peer cannot keep it sealed. */
const turnWaitMsMax = 10_000;
const turnPollIntervalMs = 50;
const peerQueryTimeoutMs = 1_000;

type Peers = Pick<Consensus, 'status' | 'callMember'>;

const fingerprintSchema = z.string().regex(fingerprintPattern);
const requestSchema = z.object({ token: z.string(), rejected: fingerprintSchema.optional() });
const responseSchema = z.object({ isClaimed: z.boolean(), rejected: z.array(fingerprintSchema).max(fingerprintsMax) });

/**
 * Lets all connected nodes together send a wrong PIN to a PKCS#11 token once.
 * It needs neither a leader nor the cluster's keys, because a seal logs in while the nodes are sealed.
 *
 * A node claims the token, and then asks its peers for their claims and rejected PINs. It logs in only if none has a
 * claim, so of two nodes at least one sees the other. The one with the higher id withdraws while the other's claim
 * lasts. A node records a rejection before it releases its claim.
 * Nothing derived from a PIN is stored or sent unless a token has rejected that PIN.
 */
export class ClusterLoginGuard implements LoginGuard, Disposable {
  readonly #log: Logger;
  readonly #rejected: RejectedPins;
  readonly #claims = new Set<string>();
  /** The last login of this node to each token. A seal and a config can select the same token in different ways. */
  readonly #tails = new Map<string, Promise<unknown>>();
  #peers: Peers | undefined;
  #connectedMs = 0;
  #announcementCount = 0;
  #isClosed = false;

  constructor(dataDirectory: string, log: Logger) {
    this.#log = log;
    this.#rejected = new RejectedPins(dataDirectory, (error) =>
      log.error('rejected-pins-file-failed', toErrorLogFields(error)),
    );
  }

  /** Call it when the peer transport has started. Earlier logins wait for it. */
  connect(peers: Peers): void {
    this.#peers = peers;
    this.#connectedMs = performance.now();
  }

  logIn<T>(attempt: LoginAttempt<T>): Promise<T> {
    // The token's ID is the salt of the fingerprints, so peers get only its hash.
    const token = hash('sha256', attempt.tokenId, 'base64url');
    const result = (this.#tails.get(token) ?? Promise.resolve())
      .then(() => this.#logIn(token, attempt))
      .finally(() => this.#claims.delete(token));
    this.#tails.set(
      token,
      result.catch(() => undefined),
    );
    return result;
  }

  /** Answers a peer, which may have only a member's stolen disk. */
  readonly onPeerRequest = (data: Uint8Array, done: (response: Uint8Array) => void): void => {
    const { token = '', rejected } = parseMessage(requestSchema, data) ?? {};
    if (rejected !== undefined && ++this.#announcementCount <= announcementsMax) this.#rejected.add(rejected);
    done(Buffer.from(JSON.stringify({ isClaimed: this.#claims.has(token), rejected: this.#rejected.list() })));
  };

  [Symbol.dispose](): void {
    this.#isClosed = true;
  }

  async #logIn<T>(token: string, { tokenId, tokenName, pin, send }: LoginAttempt<T>): Promise<T> {
    const fingerprint = await computeFingerprint(tokenId, pin);
    const turn = await this.#awaitTurn(token, fingerprint);
    if (turn === 'timeout') this.#log.warn('hsm-login-uncoordinated', { target: tokenName });
    if (turn !== 'rejected') {
      const result = await send();
      if (result !== undefined) return result;
      this.#rejected.add(fingerprint);
      await this.#askPeers({ token, rejected: fingerprint });
    }
    throw new Pkcs11Error(
      'wrong-pin',
      `${tokenName} rejected the PIN; to avoid locking the token, no node tries it again. If it is right now, delete ${rejectedPinsFileName} in each node's data directory`,
    );
  }

  async #awaitTurn(token: string, fingerprint: string): Promise<'granted' | 'rejected' | 'timeout'> {
    const deadlineMs = performance.now() + turnWaitMsMax;
    this.#claims.add(token);
    while (!this.#rejected.list().includes(fingerprint)) {
      if (this.#isClosed) throw new Pkcs11Error('unavailable', 'the node is stopping');
      const isEligible = this.#claims.has(token) && !this.#isConnecting();
      const responses = await this.#askPeers({ token });
      if (responses.some(({ response }) => response?.rejected.includes(fingerprint) === true)) break;
      if (isEligible && responses.every(({ response }) => response?.isClaimed === false)) return 'granted';
      if (performance.now() > deadlineMs) return 'timeout';
      if (responses.some(({ hasPriority, response }) => hasPriority && response?.isClaimed === true))
        this.#claims.delete(token);
      else this.#claims.add(token);
      await sleep(turnPollIntervalMs);
    }
    return 'rejected';
  }

  #isConnecting(): boolean {
    if (this.#peers === undefined) return true;
    const { id, members, reports } = this.#peers.status();
    return (
      performance.now() < this.#connectedMs + peerConnectWaitMs &&
      members.some(({ node }) => node !== id && !reports.has(node))
    );
  }

  /** Asks each connected member whose build supports PKCS#11. `response` is undefined if it gives no valid answer. */
  async #askPeers(request: z.infer<typeof requestSchema>) {
    const peers = this.#peers;
    if (peers === undefined || this.#isClosed) return [];
    const { id, members, reports } = peers.status();
    const call = { data: Buffer.from(JSON.stringify(request)), timeoutMs: peerQueryTimeoutMs, isTlsOnly: true };
    const ask = async (to: NodeId) => {
      const outcome = await callReachableMember(peers, { ...call, to });
      return {
        hasPriority: to < id,
        response: outcome.kind === 'host' ? parseMessage(responseSchema, outcome.data) : undefined,
      };
    };
    return await Promise.all(
      members.filter(({ node }) => node !== id && reports.has(node)).map(({ node }) => ask(node)),
    );
  }
}

function parseMessage<T>(schema: z.ZodType<T>, data: Uint8Array): T | undefined {
  if (data.length > messageBytesMax) return undefined;
  return schema.safeParse(tryParseJson(Buffer.from(data).toString())).data;
}
