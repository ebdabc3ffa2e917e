// Issuer, CRL and OCSP URLs embedded in certificates.
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, listField, type FieldValues } from '@lockstep/contract/fields';
import { uriLengthMax } from '../limits.ts';
import type { ClusterAddress, StoredUrls } from '../facts.generated.ts';

/** Maximum URLs of each kind in a certificate. */
export const urlsPerCertificateFieldMax = 8;

export type IssuerUrlParams = FieldValues<typeof urlFields>;
export const urlFields = {
  issuing_certificates: listField({ description: "URLs of the issuer's certificate" }),
  crl_distribution_points: listField({ description: "URLs of the issuer's CRL" }),
  ocsp_servers: listField({ description: "URLs of the issuer's OCSP responders" }),
  delta_crl_distribution_points: listField({ description: "URLs of the issuer's delta CRL" }),
};
export const urlTemplatingField = booleanField({
  description:
    'expand {{issuer_id}}, {{cluster_path}} and {{cluster_aia_path}} (see config/cluster) in URLs, and {{crl_shard}} in CRL URLs',
});

/** Merges the request's URL lists into the existing settings and validates the result. */
export function mergeUrls(before: StoredUrls, values: IssuerUrlParams, isTemplated: boolean | undefined): StoredUrls {
  const after = {
    issuingCertificates: values.issuing_certificates ?? before.issuingCertificates,
    crlDistributionPoints: values.crl_distribution_points ?? before.crlDistributionPoints,
    ocspServers: values.ocsp_servers ?? before.ocspServers,
    deltaCrlDistributionPoints: values.delta_crl_distribution_points ?? before.deltaCrlDistributionPoints,
    isTemplated: isTemplated ?? before.isTemplated,
  };
  // Validate templates by expanding them with placeholder values.
  const whole = expandUrlTemplates(after, {
    issuerId: 'id',
    cluster: { path: 'http://h', aiaPath: 'http://h' },
    shard: 0,
  });
  checkUrls('issuing_certificates', whole.issuingCertificates);
  checkUrls('crl_distribution_points', whole.crlDistributionPoints);
  checkUrls('ocsp_servers', whole.ocspServers);
  checkUrls('delta_crl_distribution_points', whole.deltaCrlDistributionPoints);
  return after;
}

function checkUrls(field: string, urls: readonly string[]): void {
  if (urls.length > urlsPerCertificateFieldMax)
    throw new LockstepError('invalid-input', `${field} must have at most ${urlsPerCertificateFieldMax} elements`);
  for (const url of urls) {
    if (url.length > uriLengthMax || !/^(https?|ldaps?):\/\/[\x21-\x7e]+$/i.test(url) || !URL.canParse(url))
      throw new LockstepError('invalid-input', `${field} must hold http, https or ldap URLs in ASCII`);
  }
}

export interface UrlTemplateParams {
  readonly issuerId: string;
  readonly cluster: ClusterAddress;
  /** CRL shard of the certificate. */
  readonly shard: number;
}

/** Expands URL templates. Throws if a variable is unknown or not configured. */
export function expandUrlTemplates(urls: StoredUrls, { issuerId, cluster, shard }: UrlTemplateParams): StoredUrls {
  if (!urls.isTemplated) return urls;
  const values: { readonly [name: string]: string } = {
    issuer_id: issuerId,
    cluster_path: cluster.path.replace(/(?<!\/)\/+$/, ''),
    cluster_aia_path: cluster.aiaPath.replace(/(?<!\/)\/+$/, ''),
  };
  const fill = (url: string): string => expandTemplate(url, values);
  return {
    ...urls,
    issuingCertificates: urls.issuingCertificates.map(fill),
    crlDistributionPoints: urls.crlDistributionPoints.map((url) =>
      expandTemplate(url, { ...values, crl_shard: String(shard) }),
    ),
    ocspServers: urls.ocspServers.map(fill),
    deltaCrlDistributionPoints: urls.deltaCrlDistributionPoints.map(fill),
  };
}

function expandTemplate(template: string, values: { readonly [name: string]: string }): string {
  return template.replace(/\{\{\s*(\w+)\s*\}\}/g, (whole, name: string) => {
    const value = Object.hasOwn(values, name) ? values[name] : undefined;
    if (value === undefined) throw new LockstepError('invalid-input', `a URL has ${whole}, which is not known`);
    if (value !== '') return value;
    throw new LockstepError(
      'failed-precondition',
      `a URL has ${whole}, and config/cluster has no ${name.replace('cluster_', '')}`,
    );
  });
}
