import { hkdfSync } from 'node:crypto';
import { generateToken } from '@lockstep/auth/token/generate-token';
import type { Secret } from '@lockstep/contract/secret';
import type { AutoJoinConfig } from './protocol.ts';

/**
 * Derives the initial root token from the auto-join secret. The first node uses this token to apply the cluster's
 * initial configuration, and then revokes it. Deriving the token lets the node resume after a crash without storing it.
 */
export function deriveInitialRootToken({ keys }: AutoJoinConfig, clusterId: string): Secret {
  return generateToken((size) => Buffer.from(hkdfSync('sha256', keys.rootToken, '', `root token ${clusterId}`, size)));
}
