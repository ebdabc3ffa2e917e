import type { Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { tokenLeasesPrefix } from '@lockstep/engine-system/leases/keys';
import { listLeaseIds, readLease } from '@lockstep/engine-system/leases/read-leases';
import { MountId } from '@lockstep/contract/ids';
import { areRequestedCallsAllowed, createExternalCallsPausedError } from '../../apply/external-calls.ts';
import { leasesPerListOrRevokeBatchMax, requestDeadlineMs } from '../../limits.ts';
import type { EngineRunner, LogWriter, StateReader } from '../../request/host-interfaces.ts';
import { revokeCredential } from './revoke-credential.ts';
import { revokeTokens, revokeTokensByPrefix, findAnyTokenByLeaseId, type LeaseCall } from './token-leases.ts';
import { rootScope, getCallScope } from '../../request/scope.ts';
import { recordInBatches } from '../../request/batches.ts';

/**
 * Ends a lease and tries to revoke its credential immediately. If that fails, the leader retries in the background, and
 * the error is thrown only if `isSync` is set. As in Vault, an unknown lease is not an error.
 */
export async function revokeLease(
  host: EngineRunner,
  options: { readonly call: LeaseCall; readonly id: string; readonly isSync: boolean },
): Promise<Reply> {
  const token = findAnyTokenByLeaseId(host, options.id, options.call);
  if (token !== undefined) {
    await revokeTokens(host, [token.id]);
    return {};
  }
  const mount = getCallScope(options.call).mounts.lease;
  const lease = readLease(host.state(mount), options.id);
  if (lease === undefined) return {};
  await record(host, mount, 'leaseRevocationsStarted', [lease.id]);
  if (!areRequestedCallsAllowed(host)) {
    if (options.isSync) throw createExternalCallsPausedError();
    return { warnings: [createExternalCallsPausedError().message] };
  }
  try {
    const { now, signal } = options.call;
    const { facts, warnings } = await revokeCredential(host, { lease, now, signal });
    await host.recordFacts({ facts, expects: [] }, performance.now() + requestDeadlineMs);
    return warnings.length === 0 ? {} : { warnings };
  } catch (error) {
    if (options.isSync || !(error instanceof LockstepError)) throw error;
    return { warnings: [`revocation failed and will be retried: ${error.message}`] };
  }
}

/**
 * Revokes all leases and tokens under a prefix, in batches. `isForced` deletes the leases without revoking their
 * credentials.
 */
export async function revokeLeasesByPrefix(
  host: EngineRunner,
  options: {
    readonly call: LeaseCall;
    readonly prefix: string;
    readonly isForced: boolean;
    readonly isSync: boolean;
  },
): Promise<Reply> {
  const prefix = options.prefix.endsWith('/') ? options.prefix : `${options.prefix}/`;
  if (prefix === '/') throw new LockstepError('invalid-input', 'prefix must be specified');
  const mount = getCallScope(options.call).mounts.lease;
  // As in Vault, the prefix may also be the complete id of a single lease.
  const warnings: string[] = [];
  const revoke = async (id: string): Promise<void> => {
    warnings.push(...((await revokeLease(host, { ...options, id })).warnings ?? []));
  };
  if (options.isForced && readLease(host.state(mount), options.prefix) !== undefined)
    await record(host, mount, 'leasesDeleted', [options.prefix]);
  else await revoke(options.prefix);
  await revokeTokensByPrefix(host, prefix, options.call);
  // Mark all leases for revocation first, so that one unreachable database does not leave the remaining leases valid.
  for await (const ids of leasePages(host, prefix, options.call))
    await record(host, mount, options.isForced ? 'leasesDeleted' : 'leaseRevocationsStarted', ids);
  if (options.isSync && !options.isForced)
    for await (const ids of leasePages(host, prefix, options.call)) for (const id of ids) await revoke(id);
  return warnings.length === 0 ? {} : { warnings: warnings.slice(0, 1) };
}

/**
 * Marks a token's leases for revocation, which the leader completes in the background. Used for tokens issued by the
 * Vault server being migrated from.
 */
export async function revokeLeasesOfToken(host: LogWriter, tokenId: string): Promise<void> {
  const prefix = tokenLeasesPrefix(tokenId);
  const mount = rootScope.mounts.lease;
  for (let from = prefix; ; ) {
    const keys = await host.state(mount).keys({ prefix, from, limit: leasesPerListOrRevokeBatchMax });
    const last = keys.at(-1);
    if (last === undefined) return;
    await record(
      host,
      mount,
      'leaseRevocationsStarted',
      keys.map((key) => key.slice(prefix.length)),
    );
    from = `${last}\0`;
  }
}

async function* leasePages(host: StateReader, prefix: string, call: LeaseCall): AsyncGenerator<readonly string[]> {
  for (let after = ''; ; ) {
    const ids = await listLeaseIds(host.state(getCallScope(call).mounts.lease), {
      prefix,
      after,
      limit: leasesPerListOrRevokeBatchMax,
    });
    const last = ids.at(-1);
    if (last === undefined) return;
    yield ids;
    call.signal.throwIfAborted();
    after = last;
  }
}

async function record(
  host: LogWriter,
  mount: MountId,
  type: 'leaseRevocationsStarted' | 'leasesDeleted',
  leaseIds: readonly string[],
): Promise<void> {
  await recordInBatches(host, leaseIds, {
    build: (ids) => ({ facts: [{ mount, factVersion: host.factVersion, fact: leaseFacts.encode({ type, ids }) }] }),
  });
}
