import { rc1FactVersion } from '@lockstep/contract/fact-version';
import { MountId } from '@lockstep/contract/ids';
import { scanKeys } from '@lockstep/contract/scan-keys';
import * as wire from '@lockstep/contract/wire';
import { encodeFactVersionUpgrade } from '@lockstep/engine-system/fact-version';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { clusterMounts } from '@lockstep/storage/mounts';
import { recordInBatches } from '../../../../request/batches.ts';
import type { LogWriter } from '../../../../request/runtime-interfaces.ts';
import { rootScope } from '../../../../request/scope.ts';
import { toHostFactRecord } from '../../../api/cleanup/sweep-mounts.ts';
import { scanScopes } from '../../../../background/credential-scans.ts';
import { obsoleteKeysPerBatchMax } from './limits.ts';

/** The key prefixes that only 0.1.0-rc.1 reads, by the kind of mount. They include hashes of former passwords and of secrets. */
const obsoletePrefixes: ReadonlyMap<string, readonly string[]> = new Map([
  ['token', ['containment-item/', 'containment-count/items/']],
  ['userpass', ['password-history/']],
  ['identity', ['oidc-id-token-expiry/']],
  ['lease', ['abandoned']],
  ['kv', ['copies/', 'former-sources/']],
  ['pki', ['last-import']],
]);

/** A user as 0.1.0-rc.1 stored it, and the fact that stores a user. */
const userCodec = wire.message({ importedHashDigest: wire.text(6) });
const userStoredCodec = wire.message({ user: wire.bytes(1) });

/**
 * Deletes the obsolete records of a restored snapshot of 0.1.0-rc.1, and then raises the fact version. That needs no operator,
 * because no member can still run 0.1.0-rc.1.
 */
export async function finishMoveFromRc1(runtime: LogWriter): Promise<void> {
  if (runtime.factVersion !== rc1FactVersion) return;
  await deleteObsoleteKeys(runtime, clusterMounts.token, 'token');
  for await (const scope of scanScopes(runtime, rootScope)) {
    for (const kind of ['identity', 'lease'] as const) await deleteObsoleteKeys(runtime, scope.mounts[kind], kind);
    for (const { id, kind } of readMountTable(runtime.state(scope.mounts.system)).mounts) {
      await deleteObsoleteKeys(runtime, MountId(id), kind);
      if (kind === 'userpass') await dropImportedDigests(runtime, MountId(id));
    }
  }
  const fact = encodeFactVersionUpgrade(rc1FactVersion + 1);
  await runtime.recordFacts({
    facts: [{ mount: clusterMounts.system, factVersion: rc1FactVersion, fact }],
    expects: [],
  });
}

async function deleteObsoleteKeys(runtime: LogWriter, mount: MountId, kind: string): Promise<void> {
  for (const prefix of obsoletePrefixes.get(kind) ?? [])
    for (let from = prefix; ; ) {
      const page = await runtime.state(mount).keys({ prefix, from, limit: obsoleteKeysPerBatchMax });
      if (page.length === 0) break;
      await recordInBatches(runtime, page, {
        build: (keys) => ({ facts: [toHostFactRecord(runtime, { type: 'obsoleteKeysDeleted', mount, keys })] }),
      });
      from = `${page.at(-1)}\0`;
    }
}

/** Stores each imported user again. Apply drops the digest of the imported hash, because that field is now unknown. */
async function dropImportedDigests(runtime: LogWriter, mount: MountId): Promise<void> {
  const state = runtime.state(mount);
  for await (const key of scanKeys(state, 'role/')) {
    const user = state.get(key);
    if (user === undefined || userCodec.decode(user).importedHashDigest === '') continue;
    await runtime.recordFacts({
      facts: [{ mount, factVersion: runtime.factVersion, fact: userStoredCodec.encode({ user }) }],
      expects: [{ kind: 'unchanged', mount, key, version: state.version(key) }],
    });
  }
}
