import { getTokenLinks } from '@lockstep/auth/token/links';
import { readTokenRecordByValue } from '@lockstep/auth/token/lookup';
import { assert } from '@lockstep/contract/errors';
import { MountId } from '@lockstep/contract/ids';
import { Secret } from '@lockstep/contract/secret';
import { transactionBytesMax } from '@lockstep/core/limits';
import { acmeAccountCodec, pkiFacts } from '@lockstep/engine-pki/facts.generated';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { encodeTransaction, type FactRecord } from '@lockstep/server/apply/transaction';
import type { Runtime } from '@lockstep/server/request/runtime/runtime';
import { clusterMounts } from '@lockstep/storage/mounts';
import { waitTimeoutMs } from '../../../support/wait.ts';

/**
 * Gives `token` an ACME account that cannot be revoked, in the PKI mount at `path`. Returns a function that repairs it.
 */
export async function createStuckAccount(
  runtime: Runtime,
  path: string,
  token: string,
): Promise<() => Promise<unknown>> {
  const { factVersion, restoredIndex } = runtime;
  const mount = MountId(readMountTable(runtime.state(clusterMounts.system)).byPath.get(path)?.id ?? '');
  const stored = readTokenRecordByValue(runtime.state(clusterMounts.token), Secret.fromText(token));
  assert(stored !== undefined, 'the token exists');
  const links = getTokenLinks(stored);
  const build = (length: number): readonly FactRecord[] => {
    const account = { ...acmeAccountCodec.initial, status: 'valid', binding: 'key', links, jwk: 'a'.repeat(length) };
    return [{ mount, factVersion, fact: pkiFacts.encode({ type: 'acmeAccountChanged', id: 'large', account }) }];
  };
  const record = (length: number) =>
    runtime.recordFacts({ facts: build(length), expects: [] }, performance.now() + waitTimeoutMs);
  // The account fills a transaction, and its revocation is a few bytes larger.
  const sample = encodeTransaction({ facts: build(1e6), expects: [], idempotency: undefined, restoredIndex });
  await record(1e6 + transactionBytesMax - sample.length);
  return () => record(1);
}
