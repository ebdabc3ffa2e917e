import type { Call, MountView } from '@lockstep/contract/engine';
import { appendOwnLink, createLink, derivePrincipal } from '@lockstep/contract/provenance';
import type { Link } from '@lockstep/contract/provenance.generated';
import type { Der } from '@lockstep/x509/der';
import type { RawExtension } from '@lockstep/x509/extensions';
import * as oids from '@lockstep/x509/oids';
import { buildProvenanceExtension } from '@lockstep/x509/provenance-extension';

interface LinkedCertificate {
  /** Lower-case hex. */
  readonly serial: string;
  readonly names: readonly string[];
  /** The requester's links, handed over. */
  readonly links: readonly Link[];
}

/**
 * Builds the extension with a certificate's links. A stored certificate needs it too, because a login does not find its
 * record in another namespace, in a deleted mount or after a restore.
 *
 * @param requested - The extensions that the endpoint copies from its input.
 */
export function buildLinkExtensions(
  call: Pick<Call, 'cluster' | 'mount'>,
  certificate: LinkedCertificate,
  spki: Uint8Array,
  requested: readonly RawExtension[] = [],
): readonly Der[] {
  const signed = call.cluster.signProvenance(listCertificateLinks(call.mount, certificate), { spki });
  if (signed !== undefined) return [buildProvenanceExtension(signed, requested)];
  return requested.filter(({ id }) => oids.subjectDirectoryAttributes.equals(id)).map(({ der }) => der);
}

/** Returns the requester's links, and then the certificate's own. */
export function listCertificateLinks(mount: MountView, { serial, names, links }: LinkedCertificate): readonly Link[] {
  const principal = derivePrincipal(mount.namespace, 'certificate', `${mount.id}/${serial}`);
  return appendOwnLink(links, createLink(principal, links.at(-1)?.timeMs ?? 0, [names[0] ?? '']));
}
