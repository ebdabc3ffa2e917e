// Describes what a lower `max_versions` destroys. The save itself destroys nothing: each secret's next write does.
import { retainedVersionsDefault } from '@lockstep/contract/kv-limits';
import { asNumber, asObject, type JsonObject } from '../api/fields.ts';
import { encodePath, hasStatus } from '../api/request.ts';
import type { Session } from '../api/session.ts';
import { formatCount } from '../components/count.ts';

/**
 * Returns undefined if the secret's next write destroys no more than it would have.
 *
 * @param path - The secret's path below `metadata/`, with the mount.
 */
export async function describeLowerSecretLimit(
  session: Session,
  path: string,
  stored: JsonObject,
  changes: JsonObject,
): Promise<string | undefined> {
  if (!('max_versions' in changes)) return undefined;
  const mountLimit = await readMountLimit(session, path);
  // As in Vault, the larger limit applies.
  const resolveLimit = (own: JsonObject): number =>
    Math.max(asNumber(own['max_versions']), mountLimit ?? 0) || retainedVersionsDefault;
  // Without the secret's own limit, the mount's applies. An unknown one may be as low as 1.
  const isUnknown =
    mountLimit === undefined && asNumber(changes['max_versions']) === 0 && asNumber(stored['max_versions']) > 0;
  const limit = isUnknown ? 1 : resolveLimit(changes);
  if (limit >= resolveLimit(stored)) return undefined;
  // Version numbers sort in ascending order, and the next write adds one version.
  const versions = Object.entries(asObject(stored['versions']));
  const lost = versions
    .slice(0, Math.max(0, versions.length + 1 - limit))
    .filter(([, version]) => asObject(version)['destroyed'] !== true)
    .map(([number]) => number);
  if (lost.length === 0) return undefined;
  const named = lost.length === 1 ? `version ${lost[0]}` : `versions ${lost[0]} to ${lost.at(-1)}`;
  if (isUnknown)
    return `The mount's limit then applies. You may not read it, and it may be lower. The secret's next write or rollback may permanently destroy ${named}.`;
  const condition = mountLimit === undefined ? ', unless its mount has a higher limit' : '';
  return `The secret then keeps only ${formatCount(limit, 'version')}${condition}. Its next write or rollback permanently destroys ${named}.`;
}

/** Returns undefined if the token may not read the mount's configuration. */
async function readMountLimit({ request, mounts, permissions }: Session, path: string): Promise<number | undefined> {
  const mount = mounts.find((one) => path.startsWith(`${one.path}/`));
  if (mount === undefined || !permissions.can(`${mount.path}/config`, 'read')) return undefined;
  try {
    return asNumber((await request(encodePath(`${mount.path}/config`))).data['max_versions']);
  } catch (error) {
    if (hasStatus(error, 403)) return undefined;
    throw error;
  }
}

/** Returns undefined if the change to a mount's configuration lowers the limit of no secret. */
export function describeLowerMountLimit(stored: JsonObject, changes: JsonObject): string | undefined {
  if (!('max_versions' in changes)) return undefined;
  const limit = asNumber(changes['max_versions']);
  const storedLimit = asNumber(stored['max_versions']);
  // Without a mount's limit, a secret's own one applies, which may be as low as 1.
  const isLower = limit === 0 ? storedLimit > 1 : limit < (storedLimit || retainedVersionsDefault);
  if (!isLower) return undefined;
  const kept =
    limit === 0
      ? `the versions that its own limit allows, or ${retainedVersionsDefault} if it has none`
      : `${formatCount(limit, 'version')}, unless its own limit is higher`;
  return `Each secret of the mount then keeps only ${kept}. Its next write or rollback permanently destroys the older ones.`;
}
