import type { JsonObject } from '@lockstep/client/client';
import { getServicePath } from '@lockstep/service/names';
import type { ApiClient } from '../../../connection/api.ts';
import { mapServices } from '../../../workloads/service/requests.ts';
import { serviceHandler } from '../kinds/services.ts';
import { listResourceNames } from '../list-resources.ts';
import type { DerivationFinder } from '../../../workloads/service/derivation.ts';

/** Returns the definitions of a namespace's services, by name. */
export async function exportServices(api: ApiClient): Promise<JsonObject> {
  const entries = await mapServices(await listResourceNames(api, 'sys/services'), async (name) => {
    const path = getServicePath(name);
    return [name, await serviceHandler.read(api, { kind: 'service', path, data: {}, hidden: new Set(), place: path })];
  });
  return Object.fromEntries(entries);
}

/**
 * Lists the names in a folder, without derived objects. Throws if the token cannot tell, because a file that declares a
 * derived object cannot be applied.
 */
export async function listUnderivedNames(
  api: ApiClient,
  folder: string,
  findDerivation: DerivationFinder,
): Promise<readonly string[]> {
  const names = await mapServices(await listResourceNames(api, folder), async (name) => {
    const derivation = await findDerivation(`${folder}/${name}`);
    if (derivation.kind === 'unknown') throw derivation.denial;
    return derivation.kind === 'none' ? [name] : [];
  });
  return names.flat();
}
