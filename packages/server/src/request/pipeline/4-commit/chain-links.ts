import { isBlocked } from '@lockstep/auth/token/containment/blocks';
import { verifyLinks } from '@lockstep/auth/token/signed-links';
import { issuerLinksMax, prependLinks } from '@lockstep/contract/provenance';
import type { Link } from '@lockstep/contract/provenance.generated';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { clusterMounts } from '@lockstep/storage/mounts';
import { readCertificateOrigin } from '@lockstep/x509/provenance-extension';
import { listCredentialMounts } from '../../resolve-mount.ts';
import type { StateReader } from '../../runtime-interfaces.ts';
import type { Scope } from '../../scope.ts';

/** The series of the CAs' links above a certificate that this cluster issued. A renewal drops the oldest of them. */
const issuerSeries = 'ca';

/** Returns the links of a client certificate's issuers, and then its own. All certificates are in DER. */
export function listChainLinks(
  runtime: StateReader,
  scope: Scope,
  leaf: Uint8Array,
  issuers: readonly Uint8Array[],
): readonly Link[] {
  const tokens = runtime.state(clusterMounts.token);
  const origin = readCertificateOrigin(leaf);
  const carried = verifyLinks(tokens, origin.signed, origin);
  const own = prependLinks(carried, listStoredLinks(runtime, scope, origin));
  const dropped = own
    .filter(({ series }) => series === issuerSeries)
    .slice(issuerLinksMax)
    .filter((link) => !isBlocked(tokens, () => [link]));
  // Only the CAs' links lead to whoever signed a certificate outside the cluster, so those are never dropped.
  const series = carried.length > 0 ? issuerSeries : '';
  return issuers
    .map(readCertificateOrigin)
    .map(({ signed, spki }) => verifyLinks(tokens, signed, { spki }).map((link) => ({ ...link, series })))
    .reduce<readonly Link[]>(
      (links, added) => prependLinks(added, links),
      own.filter((link) => !dropped.includes(link)),
    );
}

/** An imported certificate has its link only in its record. */
function listStoredLinks(
  runtime: StateReader,
  scope: Scope,
  { serial, tbs }: ReturnType<typeof readCertificateOrigin>,
): readonly Link[] {
  const mounts = [...scope.ancestors, scope.id].flatMap((namespace) => listCredentialMounts(runtime, namespace));
  return mounts.flatMap(({ view: mount, store }) => {
    const state = ignoreConflicts(runtime.state(mount.id), "a certificate's links never change");
    const found = store.findCertificate?.({ state, mount }, serial);
    // Compare without the signature, because anyone can turn an ECDSA signature into another valid one.
    return found !== undefined && Buffer.from(found.der).includes(Buffer.from(tbs)) ? found.links : [];
  });
}
