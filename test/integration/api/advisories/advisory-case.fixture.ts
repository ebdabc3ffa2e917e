import { randomBytes } from 'node:crypto';
import type { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestClient } from '../../../support/test-client.ts';

/** A regression test for a security advisory. `run` must return `expected`. */
export interface AdvisoryTestCase {
  readonly name: string;
  /** Whether no other case may run meanwhile, because this one measures time, counts all tokens or kills a node. */
  readonly isExclusive?: boolean;
  /** `target` calls the node under test with the root token. */
  readonly run: (target: TestClient, cluster: TestCluster) => Promise<readonly unknown[]>;
  readonly expected: readonly unknown[];
}

/** Appends a random suffix so that names do not collide between tests. */
export function generateUniqueName(name: string): string {
  return `${name}-${randomBytes(4).toString('hex')}`;
}
