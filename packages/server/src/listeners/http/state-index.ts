import type { IncomingMessage } from 'node:http';
import type { WholeReply } from '../../request/door.ts';

/**
 * How far a node's state is. Vault's clients keep it from an answer and send it with the next request, to read their own writes on any
 * node. Here every read does that by itself; who asks with an index that this cluster never had is told so with 412, which they know.
 */
export interface StateIndex {
  readonly clusterId: string;
  /** The place in the log that this node's state holds. */
  readonly applied: () => number;
}

const header = 'x-vault-index';
const valuesMax = 8;

/** `v1:CLUSTER:INDEX:0:`, where Vault has a MAC at the end: a wrong index harms only who sends it. */
export function spelledIndex({ clusterId, applied }: StateIndex): string {
  return Buffer.from(`v1:${clusterId}:${applied()}:0:`).toString('base64');
}

/**
 * What the caller gets. A read was answered from a state that holds all that was acknowledged before, so an index that is still to come
 * is of no state that there was. What a node tells of itself needs none, and what was given out is told in any case.
 */
export function heldToIndex(answer: WholeReply, state: StateIndex, request: IncomingMessage): WholeReply {
  if (answer.kind !== 'reply' || answer.reply.lease !== undefined || answer.reply.auth !== undefined) return answer;
  const sent = (request.headersDistinct[header] ?? []).flatMap((value) => value.split(',')).slice(0, valuesMax);
  if (sent.every((value) => indexIn(value, state.clusterId) <= state.applied())) return answer;
  return { kind: 'error', code: 'state-behind', messages: ['required index state not present'] };
}

function indexIn(value: string, clusterId: string): number {
  const [version, cluster, index = ''] = Buffer.from(value.trim(), 'base64').toString('latin1').split(':');
  return version === 'v1' && cluster === clusterId && /^\d{1,15}$/.test(index) ? Number(index) : 0;
}
