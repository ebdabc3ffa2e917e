import { hkdfSync } from 'node:crypto';
import { generateToken } from '@lockstep/auth/token/generate-token';
import type { Secret } from '@lockstep/contract/secret';
import type { AutoJoinConfig } from './protocol.ts';

/**
 * Derives the root token of a self-initializing cluster from the auto-join secret. If the first node is killed while
 * applying the cluster file, it can derive the token again without storing it. The token is revoked once the file is
 * applied.
 */
export function deriveInitialRootToken({ keys }: AutoJoinConfig, clusterId: string): Secret {
  return generateToken((size) => Buffer.from(hkdfSync('sha256', keys.rootToken, '', `root token ${clusterId}`, size)));
}
