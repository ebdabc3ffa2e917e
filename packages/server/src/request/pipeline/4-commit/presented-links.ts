import { verifyLinks } from '@lockstep/auth/token/signed-links';
import type { LoginGrant } from '@lockstep/contract/engine';
import { isObject } from '@lockstep/contract/fields';
import { provenanceClaim } from '@lockstep/contract/provenance';
import type { Link } from '@lockstep/contract/provenance.generated';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { clusterMounts } from '@lockstep/storage/mounts';
import { readCertificateOrigin } from '@lockstep/x509/provenance-extension';
import type { AdmittedRequest } from '../../admitted-request.ts';
import type { StateReader } from '../../host-interfaces.ts';
import { NetworkOrigin } from '../3-admit/request-caller.ts';
import { listCredentialMounts } from '../../resolve-mount.ts';
import type { Scope } from '../../scope.ts';

/**
 * Returns the links of everything that a login presented: those of its grant, of each JWT among its fields, and of
 * the bearer token and client certificate if the handler read them. An auth method therefore cannot omit them.
 */
export function listPresentedLinks(
  host: StateReader,
  { call: { from }, fields, scope }: AdmittedRequest,
  grant: LoginGrant,
): readonly Link[] {
  const certificate = from instanceof NetworkOrigin && from.wasCertificateRead ? from.certificate : undefined;
  const bearerToken = from instanceof NetworkOrigin && from.wasBearerTokenRead ? from.bearerToken : undefined;
  const values = new Set<unknown>([...Object.values(fields), bearerToken?.revealText()]);
  return [
    ...(grant.provenance ?? []),
    ...[...values].flatMap((value) => (typeof value === 'string' ? readJwtLinks(host, value) : [])),
    ...(certificate === undefined ? [] : readCertificateLinks(host, scope, certificate)),
  ];
}

function readJwtLinks(host: StateReader, text: string): readonly Link[] {
  const claims = parseClaims(text);
  if (!isObject(claims)) return [];
  const { sub, exp, [provenanceClaim]: signed } = claims;
  if (typeof sub !== 'string' || typeof exp !== 'number' || typeof signed !== 'string') return [];
  return verifyLinks(host.state(clusterMounts.token), signed, { sub, exp });
}

function parseClaims(text: string): unknown {
  const payload = Buffer.from(text.split('.', 2)[1] ?? '', 'base64url');
  try {
    return payload.includes(provenanceClaim) ? JSON.parse(payload.toString()) : undefined;
  } catch {
    return undefined;
  }
}

function readCertificateLinks(host: StateReader, scope: Scope, der: Uint8Array): readonly Link[] {
  const { serial, tbs, spki, signed } = readCertificateOrigin(der);
  const mounts = [...scope.ancestors, scope.id].flatMap((namespace) => listCredentialMounts(host, namespace));
  const stored = mounts.flatMap(({ view: mount, store }) => {
    const state = ignoreConflicts(host.state(mount.id), "a certificate's links never change");
    const found = store.findCertificate?.({ state, mount }, serial);
    // Compare without the signature, because anyone can turn an ECDSA signature into another valid one.
    return found !== undefined && Buffer.from(found.der).includes(Buffer.from(tbs)) ? found.links : [];
  });
  return [...verifyLinks(host.state(clusterMounts.token), signed, { spki }), ...stored];
}
