import { isBlocked } from '@lockstep/auth/token/containment/blocks';
import { verifyLinks } from '@lockstep/auth/token/signed-links';
import { isAccessGrantLink } from '@lockstep/contract/access-grant-links';
import { issuerLinksMax, issuerSeries, linksWithIssuersMax, prependLinks } from '@lockstep/contract/provenance';
import type { Link } from '@lockstep/contract/provenance.generated';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { clusterMounts } from '@lockstep/storage/mounts';
import { readCertificateOrigin } from '@lockstep/x509/provenance-extension';
import { listCredentialMounts } from '../routing/resolve-mount.ts';
import type { StateReader } from '../runtime-interfaces.ts';
import type { Scope } from '../scope.ts';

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
  const above = issuers.map(readCertificateOrigin).flatMap(({ signed, spki }) => verifyLinks(tokens, signed, { spki }));
  const isEarlier = (link: Link): boolean => link.series === issuerSeries;
  // Only the CAs' links lead to whoever signed a certificate outside the cluster, so those are never dropped.
  const series = carried.length > 0 ? issuerSeries : '';
  const required = merge(
    above.filter((link) => !isEarlier(link)).map((link) => ({ ...link, series })),
    own.filter((link) => !isEarlier(link)),
  );
  const earlier = merge([...own, ...above].filter(isEarlier), required).filter((link) => !required.includes(link));
  const room = Math.min(issuerLinksMax, linksWithIssuersMax - issuerLinksMax - required.length);
  const kept = earlier.filter((link, at) => at < room || isAccessGrantLink(link) || isBlocked(tokens, () => [link]));
  return [...required.filter(isEarlier), ...kept, ...required.filter((link) => !isEarlier(link))];
}

/** Like `prependLinks`, but also omits the repetitions within `added`. */
function merge(added: readonly Link[], links: readonly Link[]): readonly Link[] {
  return added.reduceRight((all, link) => prependLinks([link], all), links);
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
