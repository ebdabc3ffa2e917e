import type { X509Certificate } from 'node:crypto';
import type { JsonObject } from '@lockstep/client/client';
import { LockstepError } from '@lockstep/contract/errors';
import { formatIpAddress } from '@lockstep/x509/general-names';
import { forms, type GeneralName } from '@lockstep/x509/path/name-constraints';
import { parseCertificateForPathValidation } from '@lockstep/x509/path/path-certificate';

const fieldSuffixes: ReadonlyMap<number, string> = new Map([
  [forms.dns, 'dns_domains'],
  [forms.email, 'email_addresses'],
  [forms.ip, 'ip_ranges'],
  [forms.uri, 'uri_domains'],
]);

/**
 * Returns the fields of a cluster file that give a new CA the constraints of this one.
 * Returns undefined if the certificate has a constraint that no field can express.
 */
export function describeCaConstraints(certificate: X509Certificate): JsonObject | undefined {
  const parsed = tryParse(certificate);
  if (parsed === undefined) return undefined;
  const lists: { [field: string]: string[] } = {};
  for (const kind of ['permitted', 'excluded'] as const)
    for (const name of parsed.nameConstraints?.[kind] ?? []) {
      const suffix = fieldSuffixes.get(name.form);
      if (suffix === undefined) return undefined;
      (lists[`${kind}_${suffix}`] ??= []).push(formatSubtree(name));
    }
  return {
    ...(parsed.pathLength === undefined ? {} : { max_path_length: parsed.pathLength }),
    ...lists,
    ...(parsed.purposes === undefined ? {} : { ext_key_usage_oids: certificate.keyUsage }),
  };
}

function tryParse({ raw }: X509Certificate): ReturnType<typeof parseCertificateForPathValidation> | undefined {
  try {
    return parseCertificateForPathValidation(raw, 'certificate');
  } catch (error) {
    if (error instanceof LockstepError) return undefined;
    throw error;
  }
}

/** An IP range is an address that is followed by its mask. */
function formatSubtree({ form, value }: GeneralName): string {
  if (form !== forms.ip) return value;
  const bytes = Buffer.from(value, 'latin1');
  const mask = [...bytes.subarray(bytes.length / 2)].map((byte) => byte.toString(2).padStart(8, '0')).join('');
  return `${formatIpAddress(bytes.subarray(0, bytes.length / 2))}/${mask.lastIndexOf('1') + 1}`;
}
