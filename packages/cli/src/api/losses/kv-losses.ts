// The KV writes that destroy values only in some states. If the token may not read the state, they assume the worst.
import { getObjectField, isJsonObject, type Json, type JsonObject } from '@lockstep/contract/json';
import { retainedVersionsDefault } from '@lockstep/contract/kv-limits';
import { formatCount } from '../../access/reports/report-text.ts';
import { formatValue } from '../../program/output.ts';
import { inspectPath, type LossTarget } from './loss-target.ts';

/** A version 1 mount has no earlier version that could return the fields which a write omits. */
export async function describeDroppedFields(target: LossTarget): Promise<string | undefined> {
  const { mount, name, fields } = target;
  const before = await inspectPath(target, name);
  if (before === 'absent') return undefined;
  if (before === 'denied') return `permanently delete any other fields of ${mount}${name}`;
  const dropped = Object.keys(before).filter((field) => !Object.hasOwn(fields, field));
  if (dropped.length === 0) return undefined;
  const noun = dropped.length === 1 ? 'field' : 'fields';
  return `permanently delete the ${noun} ${dropped.toSorted().join(', ')} of ${mount}${name}`;
}

export async function describeLowerMountLimit(target: LossTarget): Promise<string | undefined> {
  const requested = parseLimit(target.fields['max_versions']);
  if (requested === undefined) return undefined;
  const limit = requested || retainedVersionsDefault;
  const before = await inspectPath(target, 'config');
  if (typeof before === 'object' && limit >= (readLimit(before) || retainedVersionsDefault)) return undefined;
  if ((await inspectPath(target, 'metadata', 'list')) === 'absent') return undefined;
  return `keep only ${formatCount(limit, 'version')} of each secret in ${target.mount}, so that its next write destroys the others`;
}

export async function describeLowerSecretLimit(target: LossTarget): Promise<string | undefined> {
  const requested = parseLimit(target.fields['max_versions']);
  if (requested === undefined) return undefined;
  const before = await inspectPath(target, `metadata/${target.name}`);
  if (before === 'absent') return undefined;
  const config = await inspectPath(target, 'config');
  const mountLimit = typeof config === 'object' ? readLimit(config) : 0;
  const resolveLimit = (own: number): number => Math.max(own, mountLimit) || retainedVersionsDefault;
  // Without the secret's own limit, the mount's applies. An unknown one may be as low as 1.
  const isUnknown = config === 'denied' && requested === 0 && (before === 'denied' || readLimit(before) > 0);
  const limit = isUnknown ? 1 : resolveLimit(requested);
  const secret = target.mount + target.name;
  const action = isUnknown
    ? `apply the mount's limit on versions, which you may not read and which may be lower, to ${secret}, so that its next write may destroy`
    : `keep only ${formatCount(limit, 'version')} of ${secret}, so that its next write destroys`;
  if (before === 'denied') return `${action} ${isUnknown ? 'versions' : 'any others'}`;
  if (limit >= resolveLimit(readLimit(before))) return undefined;
  // Version numbers sort in ascending order, and the next write adds one version.
  const versions = Object.values(getObjectField(before, 'versions') ?? {});
  const pruned = versions.slice(0, Math.max(0, versions.length + 1 - limit));
  const lostCount = pruned.filter((version) => isJsonObject(version) && version['destroyed'] !== true).length;
  return lostCount === 0 ? undefined : `${action} ${formatCount(lostCount, 'version')}`;
}

function readLimit(settings: JsonObject): number {
  return parseLimit(settings['max_versions']) ?? 0;
}

/** Returns undefined if the value is absent, or the server would refuse it. */
function parseLimit(value: Json | undefined): number | undefined {
  if (value === undefined) return undefined;
  const limit = value === null ? 0 : Number(formatValue(value));
  return Number.isInteger(limit) && limit >= 0 ? limit : undefined;
}
