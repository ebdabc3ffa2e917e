// A containment does not list the reads of a service within an owner record, so its scan is repeated when that approval ends.
import { hasBlocksKey, isBlocked, listRefusingBlocks } from '@lockstep/auth/token/containment/blocks';
import { readContainment, readScan } from '@lockstep/auth/token/containment/records';
import { type TokenFact, tokenFacts } from '@lockstep/auth/token/facts.generated';
import type { ParentFact } from '@lockstep/contract/delegation';
import type { Call } from '@lockstep/contract/engine';
import type { Link } from '@lockstep/contract/provenance.generated';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { clusterMounts } from '@lockstep/storage/mounts';
import { type OwnerRecord, ownerRecordCodec, type ServiceRecord } from '../../apply/services/facts.generated.ts';
import { ownerByGroupPrefix, ownerPrefix, readServiceRecord, servicePrefix } from '../../apply/services/records.ts';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import { isWithinOwnerRecord } from '../../request/owner-records.ts';
import { getCallScope } from '../../request/scope.ts';
import { isSuspended } from '../../request/service-links.ts';
import { getScanState } from '../inventory/credentials.ts';
import { StateOverlay } from '@lockstep/contract/state-overlay';
import type { MountId } from '@lockstep/contract/ids';

type Reader = Pick<StateReader, 'state'>;

const releasedProblem =
  'A service that the principal placed was moved, deleted or suspended after the release, and its reads may not be listed. Find them in the audit log.';

/** Repeats the scans of the containments whose principal chose a place that the service now leaves. */
export async function buildRescans(
  runtime: Reader,
  call: Call,
  service: ServiceRecord,
): Promise<readonly ParentFact[]> {
  // A record may have covered the place during the last scan, before a change of a mount or group.
  const isListed =
    isSuspended(runtime, call.namespace.id, service) &&
    (await getScanState(runtime, call.mount.id).keys({ prefix: ownerPrefix, limit: 1 })).length === 0;
  return buildFacts(runtime, call, service.placeLinks, { isListed });
}

/** Repeats the scans if a write suspends a service, because no record of its new owner covers the place. */
export function buildSuspensionRescans(
  runtime: Reader,
  call: Call,
  before: ServiceRecord | undefined,
  after: ServiceRecord,
): readonly ParentFact[] {
  const { id } = call.namespace;
  if (before === undefined || !isSuspended(runtime, id, after) || isSuspended(runtime, id, before)) return [];
  return buildFacts(runtime, call, after.placeLinks, { isListed: false });
}

/**
 * Repeats the scans of the containments whose services are suspended by a change of an owner record.
 *
 * @param record - The new record, or undefined for a deletion.
 */
export async function buildOwnerRescans(
  runtime: Reader,
  call: Call,
  name: string,
  record: OwnerRecord | undefined,
): Promise<readonly ParentFact[]> {
  const [tokens, state] = [getScanState(runtime, clusterMounts.token), getScanState(runtime, call.mount.id)];
  if (tokens.get(hasBlocksKey) === undefined) return [];
  const overlay = new StateOverlay({ state: (mount: MountId) => getScanState(runtime, mount) });
  const [before, after] = [0, 1];
  const changed = overlay.write(call.mount.id, after);
  if (record === undefined) changed.delete(ownerPrefix + name);
  else {
    changed.put(ownerPrefix + name, ownerRecordCodec.encode(record));
    changed.put(ownerByGroupPrefix + record.groupId, Buffer.from(name));
  }
  const isCovered = (step: number, { definitionJson, loginMount }: ServiceRecord): boolean => {
    const place = { definition: JSON.parse(definitionJson), loginMount };
    return isWithinOwnerRecord({ state: (mount) => overlay.read(mount, step) }, getCallScope(call), place);
  };
  const links: Link[] = [];
  for await (const key of scanKeys(state, servicePrefix)) {
    const service = readServiceRecord(state, key.slice(servicePrefix.length));
    if (service === undefined || !isBlocked(tokens, () => service.placeLinks) || isCovered(after, service)) continue;
    // After a deletion, `buildRescans` may find no record, although this one covered the place during the last scan.
    if (record === undefined || isCovered(before, service)) links.push(...service.placeLinks);
  }
  return buildFacts(runtime, call, links, { isListed: false });
}

/** A released containment has no more scans. Unless it has listed the reads, its evidence becomes incomplete. */
function buildFacts(
  runtime: Reader,
  { factVersion }: Call,
  links: readonly Link[],
  { isListed }: { readonly isListed: boolean },
): readonly ParentFact[] {
  const tokens = runtime.state(clusterMounts.token);
  const keys = new Set(listRefusingBlocks(tokens, links).map(({ key }) => key));
  const facts = [...keys].flatMap((key): readonly TokenFact[] => {
    const containment = readContainment(tokens, key);
    if (containment === undefined) return [];
    if (containment.release === undefined) return [{ ...containment, type: 'containmentStarted' }];
    if (isListed) return [];
    const scan = readScan(tokens, key);
    return [{ ...scan, type: 'containmentScanned', problems: [...new Set([...scan.problems, releasedProblem])] }];
  });
  return facts.map((fact) => ({ mount: clusterMounts.token, factVersion, fact: tokenFacts.encode(fact) }));
}
