import { hkdfSync } from 'node:crypto';
import { drawToken } from '@lockstep/auth/token/draw-token';
import type { Secret } from '@lockstep/contract/secret';
import type { Gathering } from './gathering.ts';

/**
 * The root token of a cluster that begins by itself. Derived, not drawn: a founder that is killed before its cluster is what the file says
 * knows the token again, and needs it on no disk. It is revoked when that is done.
 */
export function firstRootToken({ keys }: Gathering, clusterId: string): Secret {
  return drawToken((size) => Buffer.from(hkdfSync('sha256', keys.firstStart, '', `root token ${clusterId}`, size)));
}
