import { randomBytes } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { LockstepError } from '@lockstep/contract/errors';
import type { KeptNodeConfig } from '../config.ts';
import type { Log } from '../../telemetry/log.ts';
import { foundOnDisk, newClusterId } from './found-cluster.ts';
import { claimOn, joinCluster } from './join-cluster.ts';
import type { JoinToken } from '../../features/cluster/join-token.ts';
import { gatherAgainMs } from '../../features/cluster/limits.ts';
import { IdentityFolder, type NodeIdentity } from './node-identity.ts';
import { pause } from '../../features/cluster/pause.ts';
import { sealedPost } from '../../features/cluster/pinned-request.ts';
import {
  type Answer,
  type Gathering,
  invitationOf,
  openAnswer,
  sealQuestion,
} from '../../features/cluster/auto-join/gathering.ts';

interface Gatherer {
  readonly config: KeptNodeConfig;
  readonly gathering: Gathering;
  readonly log: Log;
  readonly wallMs: () => number;
  readonly signal: AbortSignal;
}

interface Heard {
  readonly address: string;
  readonly answer: Answer | 'silent';
  /** Explanation for an unusable response, if the node responded at all. */
  readonly why?: string;
}

/**
 * Polls the configured nodes until this node can join or bootstrap a cluster, and returns its identity.
 *
 * If any node is a member, this node joins its cluster. The first node in the list bootstraps only after all others
 * report that they have no cluster, so a node that lost its disk does not create a second one.
 */
export async function gather(of: Gatherer): Promise<NodeIdentity> {
  const { config, gathering, log, signal } = of;
  const folder = new IdentityFolder(config.dataDirectory);
  requireFresh(config.dataDirectory);
  const { claim } = await claimOn(folder, config.name);
  const nonce = randomBytes(16).toString('hex');
  const others = gathering.nodes.filter((address) => address !== config.advertised.api);
  const isFirst = gathering.nodes[0] === config.advertised.api;
  const question = { nonce, node: claim.node, address: config.advertised.api };
  for (let told = ''; ; await pause(gatherAgainMs)) {
    signal.throwIfAborted();
    const heard = await Promise.all(others.map((address) => ask(address, gathering, question)));
    const member = heard.find(({ answer }) => answer !== 'silent' && answer.is === 'member');
    if (member !== undefined) return await joinCluster(tokenFrom(gathering, nonce, heard), of);
    const silent = heard.filter(({ answer }) => answer === 'silent');
    if (isFirst && silent.length === 0) {
      log.info('founding', { nodes: gathering.nodes.length });
      return await foundOnDisk(config, { clusterId: newClusterId(), nowMs: of.wallMs() });
    }
    const now = silent.map(({ address, why = '' }) => `${address}${why}`).join(', ');
    if (now !== told) log.info('gathering', { founder: gathering.nodes[0] ?? '', silent: now });
    told = now;
  }
}

/** Throws if the directory holds data of an earlier node, which must not bootstrap or join under a new identity. */
function requireFresh(dataDirectory: string): void {
  let names: readonly string[] = [];
  try {
    names = readdirSync(dataDirectory);
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'ENOENT')) throw error;
  }
  const others = names.filter((name) => name !== 'identity' && name !== 'lost+found');
  if (others.length > 0)
    throw new LockstepError(
      'failed-precondition',
      `data directory ${dataDirectory} has ${others.slice(0, 3).join(', ')}, but no node identity: put back its identity folder, or empty it`,
    );
}

/** Sends an auto-join request to one node. A missing or undecryptable response counts as `silent`. */
async function ask(
  address: string,
  { keys }: Gathering,
  question: { readonly nonce: string; readonly node: number; readonly address: string },
): Promise<Heard> {
  try {
    const letter = sealQuestion(keys, question, randomBytes);
    const { status, body } = await sealedPost({ address, path: 'sys/cluster/gather' }, { question: letter });
    const data = body['data'];
    const sealed = typeof data === 'object' && data !== null && 'answer' in data ? data.answer : undefined;
    const answer = status === 200 && typeof sealed === 'string' ? openAnswer(keys, question.nonce, sealed) : undefined;
    if (answer?.is === 'waiting' && answer.address !== address)
      return { address, answer: 'silent', why: ` (answers as ${answer.address})` };
    if (answer !== undefined) return { address, answer };
    return { address, answer: 'silent', why: ` (${whyOf(status, body)})` };
  } catch (error) {
    if (error instanceof LockstepError) return { address, answer: 'silent' };
    throw error;
  }
}

/** Formats an error response for the log. The text is unauthenticated, so it is truncated and used only for display. */
function whyOf(status: number, { errors }: { readonly [name: string]: unknown }): string {
  const said = Array.isArray(errors) ? errors.map(String).join('; ') : '';
  return said === '' ? `status ${status}` : said.slice(0, 300);
}

/** Builds a join token from the derived invitation and the addresses of the members that responded. */
function tokenFrom(gathering: Gathering, nonce: string, heard: readonly Heard[]): JoinToken {
  const members = heard.flatMap(({ address, answer }) =>
    answer !== 'silent' && answer.is === 'member' ? [{ address, ...answer }] : [],
  );
  const [first] = members;
  if (first === undefined) throw new LockstepError('unavailable', 'no member answered');
  const { clusterId, pin, expiresMs } = first;
  const { id: inviteId, secret } = invitationOf(gathering.keys, nonce);
  const addresses = members.filter((one) => one.clusterId === clusterId).map(({ address }) => address);
  return { clusterId, pin, inviteId, secret, addresses, expiresMs };
}
