import { randomBytes } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { isMissingFileError, LockstepError } from '@lockstep/contract/errors';
import type { DynamicMembershipConfig } from '../config/config.ts';
import { setAsideFolderName } from '../../disk/set-aside.ts';
import type { Logger } from '../../telemetry/log.ts';
import { createBootstrapIdentity, generateClusterId } from './bootstrap-cluster.ts';
import { loadOrCreatePendingIdentity, joinCluster } from './join-cluster.ts';
import type { JoinToken } from '../../features/cluster/members/join-token.ts';
import { NodeIdentityStore, type NodeIdentity } from './node-identity.ts';
import { pause } from '../../features/cluster/members/pause.ts';
import { postWithPinnedCa } from '../../features/cluster/members/pinned-request.ts';
import {
  type AutoJoinResponse,
  type AutoJoinConfig,
  deriveAutoJoinInvitation,
  openAutoJoinResponse,
  sealAutoJoinRequest,
} from '../../features/cluster/members/auto-join/protocol.ts';

/** Interval at which an auto-joining node polls the other configured nodes. */
const autoJoinPollIntervalMs = 500;

interface AutoJoinOptions {
  readonly config: DynamicMembershipConfig;
  readonly autoJoin: AutoJoinConfig;
  readonly log: Logger;
  readonly wallMs: () => number;
  readonly signal: AbortSignal;
}

interface ProbeResult {
  readonly address: string;
  readonly answer: AutoJoinResponse | 'unreachable';
  /** Explanation for an unusable response, if the node responded at all. */
  readonly reason?: string;
}

/**
 * Polls the configured nodes until this node can join or bootstrap a cluster, and returns its identity.
 *
 * If any node is a member, this node joins its cluster. The first node in the list bootstraps only after all others
 * report that they have no cluster, so a node that lost its disk does not create a second one.
 */
export async function runAutoJoin(options: AutoJoinOptions): Promise<NodeIdentity> {
  const { config, autoJoin, log, signal } = options;
  const folder = new NodeIdentityStore(config.dataDirectory);
  requireUnusedDirectory(config.dataDirectory);
  const { claim } = await loadOrCreatePendingIdentity(folder, config.name);
  const nonce = randomBytes(16).toString('hex');
  const others = autoJoin.nodes.filter((address) => address !== config.advertised.api);
  const isFirst = autoJoin.nodes[0] === config.advertised.api;
  const request = { nonce, node: claim.node, address: config.advertised.api };
  for (let lastLogged = ''; ; await pause(autoJoinPollIntervalMs)) {
    signal.throwIfAborted();
    const results = await Promise.all(others.map((address) => probeNode(address, autoJoin, request)));
    const member = results.find(({ answer: response }) => response !== 'unreachable' && response.is === 'member');
    if (member !== undefined) return await joinCluster(buildJoinToken(autoJoin, nonce, results), options);
    const unreachable = results.filter(({ answer: response }) => response === 'unreachable');
    if (isFirst && unreachable.length === 0) {
      log.info('bootstrapping', { nodes: autoJoin.nodes.length });
      return await createBootstrapIdentity(config, { clusterId: generateClusterId(), nowMs: options.wallMs() });
    }
    const summary = describeUnreachable(unreachable);
    if (summary !== lastLogged)
      log.info('auto-join-waiting', { bootstrap_node: autoJoin.nodes[0] ?? '', unreachable: summary });
    lastLogged = summary;
  }
}

/**
 * Asks the nodes once for an invitation, on behalf of a node that a promotion has excluded.
 *
 * @returns The join token, or a description of why no node gave one.
 */
export async function requestRejoinToken(
  rejoin: AutoJoinConfig,
  self: { readonly node: number; readonly address: string },
  post: typeof postWithPinnedCa,
): Promise<JoinToken | string> {
  const request = { ...self, nonce: randomBytes(16).toString('hex') };
  const probes = rejoin.nodes.map((address) => probeNode(address, rejoin, request, { fields: { rejoin: true }, post }));
  try {
    // Take the first invitation, so that a machine that is down causes no delay.
    return await Promise.any(probes.map(async (probe) => buildJoinToken(rejoin, request.nonce, [await probe])));
  } catch {
    return describeUnreachable(await Promise.all(probes));
  }
}

function describeUnreachable(results: readonly ProbeResult[]): string {
  return results.map(({ address, reason = '' }) => `${address}${reason}`).join(', ');
}

/** Throws if the directory holds data of an earlier node, which must not bootstrap or join under a new identity. */
function requireUnusedDirectory(dataDirectory: string): void {
  let names: readonly string[] = [];
  try {
    names = readdirSync(dataDirectory);
  } catch (error) {
    if (!isMissingFileError(error)) throw error;
  }
  // A directory whose data was set aside keeps the files that belong to no node id.
  if (names.includes(setAsideFolderName) && !names.includes('log')) return;
  const others = names.filter((name) => name !== 'identity' && name !== 'lost+found');
  if (others.length > 0)
    throw new LockstepError(
      'failed-precondition',
      `data directory ${dataDirectory} has ${others.slice(0, 3).join(', ')}, but no node identity: put back its identity folder, or empty it`,
    );
}

/** Sends an auto-join request to one node. A missing or undecryptable response counts as `unreachable`. */
async function probeNode(
  address: string,
  { keys }: AutoJoinConfig,
  request: { readonly nonce: string; readonly node: number; readonly address: string },
  { fields = {}, post = postWithPinnedCa } = {},
): Promise<ProbeResult> {
  try {
    const ciphertext = sealAutoJoinRequest(keys, request, randomBytes);
    const { status, body } = await post(
      { address, pin: undefined, path: 'sys/cluster/gather' },
      { ...fields, question: ciphertext },
    );
    const data = body['data'];
    const sealed = typeof data === 'object' && data !== null && 'answer' in data ? data.answer : undefined;
    const response =
      status === 200 && typeof sealed === 'string' ? openAutoJoinResponse(keys, request.nonce, sealed) : undefined;
    if (response?.is === 'waiting' && response.address !== address)
      return { address, answer: 'unreachable', reason: ` (answers as ${response.address})` };
    if (response !== undefined) return { address, answer: response };
    return { address, answer: 'unreachable', reason: ` (${describeFailure(status, body)})` };
  } catch (error) {
    if (error instanceof LockstepError) return { address, answer: 'unreachable' };
    throw error;
  }
}

/** Formats an error response for the log. The text is unauthenticated, so it is truncated and used only for display. */
function describeFailure(status: number, { errors }: { readonly [name: string]: unknown }): string {
  const message = Array.isArray(errors) ? errors.map(String).join('; ') : '';
  return message === '' ? `status ${status}` : message.slice(0, 600);
}

/**
 * Builds a join token for the members that responded. The token's secret is derived from the auto-join keys and the
 * nonce.
 */
function buildJoinToken(autoJoin: AutoJoinConfig, nonce: string, results: readonly ProbeResult[]): JoinToken {
  const members = results.flatMap(({ address, answer: response }) =>
    response !== 'unreachable' && response.is === 'member' ? [{ address, ...response }] : [],
  );
  const [first] = members;
  if (first === undefined) throw new LockstepError('unavailable', 'no member answered');
  const { clusterId, pin, expiresMs } = first;
  const { id: inviteId, secret } = deriveAutoJoinInvitation(autoJoin.keys, nonce);
  const addresses = members.filter((member) => member.clusterId === clusterId).map(({ address }) => address);
  return { clusterId, pin, inviteId, secret, addresses, expiresMs };
}
