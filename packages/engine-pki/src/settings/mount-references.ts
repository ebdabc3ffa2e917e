import type { MountReference } from '@lockstep/contract/inventory';
import type { ReadableState } from '@lockstep/contract/state';
import { getMountUrls } from '../issuers/load-issuer.ts';
import { hasParentMount, readRotationConfig } from '../rotation/records.ts';
import { getClusterAddress } from './configure.ts';

/** Lists the parent mount, and the URLs that certificates and ACME clients receive. */
export function listMountReferences(state: ReadableState): readonly MountReference[] {
  const rotation = readRotationConfig(state);
  const { path, aiaPath } = getClusterAddress({ state });
  const { issuingCertificates, crlDistributionPoints, deltaCrlDistributionPoints, ocspServers } = getMountUrls(state);
  const urls = [issuingCertificates, crlDistributionPoints, deltaCrlDistributionPoints, ocspServers].flat();
  return [
    { target: hasParentMount(rotation) ? rotation.parent : '' },
    ...[path, aiaPath].map((target) => ({ source: 'config/cluster', target })),
    ...urls.map((target) => ({ source: 'config/urls', target })),
  ];
}
