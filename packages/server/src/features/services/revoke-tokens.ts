import { tokenFacts } from '@lockstep/auth/token/facts.generated';
import { tokensByAuthMountPrefix } from '@lockstep/auth/token/keys';
import { readTokenRecord } from '@lockstep/auth/token/lookup';
import type { Call, Decision } from '@lockstep/contract/engine';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { filterYielding } from '@lockstep/contract/work-budget';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { ServiceFact } from '../../apply/services/facts.generated.ts';
import { readRevokedMs, readTokenScan, revocationPrefix, scanPrefix } from '../../apply/services/records.ts';
import { keysPerExpirySweepMax } from '../../limits.ts';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import { isRevokedWithService } from '../../request/service-tokens.ts';

/** Runs a timer of the service mount. The tokens of a deleted or moved service are invalid already; deleting them ends their leases. */
export async function runRevocationTimer(
  runtime: StateReader,
  call: Call,
  key: string,
): Promise<Decision<ServiceFact>> {
  if (key.startsWith(scanPrefix)) return await scanTokens(runtime, call, key.slice(scanPrefix.length));
  const name = key.slice(revocationPrefix.length);
  return {
    facts: readRevokedMs(call.state, name) === undefined ? [] : [{ type: 'revocationExpired', name }],
    reply: {},
  };
}

/** Examines the next page of an auth mount's tokens. One pass serves all services. */
async function scanTokens(runtime: StateReader, call: Call, loginMount: string): Promise<Decision<ServiceFact>> {
  const reason = 'a revoked token stays revoked, and a later revocation causes another pass';
  const untracked: Pick<StateReader, 'state'> = { state: (mount) => ignoreConflicts(runtime.state(mount), reason) };
  const scan = readTokenScan(untracked.state(call.mount.id), loginMount);
  if (scan === undefined) return { reply: {} };
  const [tokens, prefix] = [untracked.state(clusterMounts.token), tokensByAuthMountPrefix(loginMount)];
  const keys = await tokens.keys({ prefix, from: `${prefix}${scan.after}\0`, limit: keysPerExpirySweepMax });
  const ids = keys.map((key) => key.slice(prefix.length));
  const revoked = await filterYielding(ids, (id) => {
    const token = readTokenRecord(tokens, id);
    return token !== undefined && isRevokedWithService(untracked, token);
  });
  const after = ids.length < keysPerExpirySweepMax ? '' : (ids.at(-1) ?? '');
  const parentFacts = revoked.map((id) => ({
    mount: clusterMounts.token,
    factVersion: call.factVersion,
    fact: tokenFacts.encode({ type: 'tokenRevoked', id, orphansChildren: false }),
  }));
  return { facts: [{ type: 'tokenScanAdvanced', loginMount, after }], parentFacts, reply: {} };
}
