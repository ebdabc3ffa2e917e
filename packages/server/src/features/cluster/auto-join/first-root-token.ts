import { hkdfSync } from 'node:crypto';
import { drawToken } from '@lockstep/auth/token/draw-token';
import type { Secret } from '@lockstep/contract/secret';
import type { Gathering } from './gathering.ts';

/**
 * Derives the root token of a self-initializing cluster from the auto-join secret. If the first node is killed while
 * applying the cluster file, it can derive the token again without storing it. The token is revoked once the file is
 * applied.
 */
export function firstRootToken({ keys }: Gathering, clusterId: string): Secret {
  return drawToken((size) => Buffer.from(hkdfSync('sha256', keys.firstStart, '', `root token ${clusterId}`, size)));
}
