import type { IncomingMessage } from 'node:http';
import type { UnaryResponse } from '../../request/api-request.ts';

/**
 * The values from which the `X-Vault-Index` header is built. Vault clients send this header back to read their own
 * writes on any node.
 */
export interface VaultIndexHeaderInputs {
  readonly clusterId: string;
  /** Returns the last log index applied to this node's state. */
  readonly applied: () => number;
  /** Returns the number of forced recoveries, each of which uses log indexes again. */
  readonly epoch: () => number;
}

const header = 'x-vault-index';
const valuesMax = 8;

/**
 * Returns `v1:CLUSTER:INDEX:EPOCH:` in base64. Vault's trailing MAC is omitted, because a forged index affects only its
 * sender.
 */
export function formatVaultIndexHeader({ clusterId, applied, epoch }: VaultIndexHeaderInputs): string {
  return Buffer.from(`v1:${clusterId}:${applied()}:${epoch()}:`).toString('base64');
}

/**
 * Returns a `state-behind` error (HTTP 412) if the client's `X-Vault-Index` exceeds this node's applied index.
 * Otherwise returns the response unchanged. Node status responses and responses with a new lease or token are exempt.
 */
export function enforceVaultIndexHeader(
  response: UnaryResponse,
  state: VaultIndexHeaderInputs,
  request: IncomingMessage,
): UnaryResponse {
  if (response.kind !== 'reply' || response.reply.lease !== undefined || response.reply.auth !== undefined)
    return response;
  if (request.headers[header] === undefined) return response;
  const sent = (request.headersDistinct[header] ?? []).flatMap((value) => value.split(',')).slice(0, valuesMax);
  if (sent.every((value) => hasReached(state, value))) return response;
  return { kind: 'error', code: 'state-behind', messages: ['required index state not present'] };
}

/** An index of an earlier epoch counts as reached: its write is either applied or lost. */
function hasReached({ clusterId, applied, epoch }: VaultIndexHeaderInputs, value: string): boolean {
  const [version, cluster, index = '', sentEpoch = ''] = Buffer.from(value.trim(), 'base64')
    .toString('latin1')
    .split(':');
  if (version !== 'v1' || cluster !== clusterId || ![index, sentEpoch].every((text) => /^\d{1,15}$/.test(text)))
    return true;
  return Number(sentEpoch) === epoch() ? Number(index) <= applied() : Number(sentEpoch) < epoch();
}
