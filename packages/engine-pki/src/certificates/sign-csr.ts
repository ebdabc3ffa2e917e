import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { formatIpAddress } from '@lockstep/x509/general-names';
import { rsaBitsMin } from '@lockstep/x509/limits';
import type { PublicKey } from '@lockstep/x509/public-key';
import { type VerifiedCsr, verifyCsr } from '@lockstep/x509/verify-csr';
import { decideLeafIssuance } from './issue-certificate.ts';
import { parseRequestedNames, type SignValues } from './issue-fields.ts';
import type { RequestedNames } from '../roles/name-rules.ts';
import type { PkiFact, Role } from '../facts.generated.ts';
import { requireRole } from '../roles/role-profile.ts';

/** Signs a CSR. The role determines whether names come from the CSR or from the request fields. */
export function signCsr(call: Call, values: SignValues): Decision<PkiFact> {
  const found = requireRole(call.state, values.role);
  const { role } = found.profile;
  const csr = verifyCsr(values.csr);
  checkKeyAgainstRole(csr.publicKey, role);
  const names = selectNames(csr, role, parseRequestedNames(values));
  return decideLeafIssuance(call, found, values, {
    names,
    serialNumber: values.serial_number,
    userIds: values.user_ids,
    publicKey: csr.publicKey,
    key: undefined,
    warnings: getIgnoredNameWarnings(role, parseRequestedNames(values), names),
  });
}

/** Throws `invalid-input` if the key is not of the role's type or is too small. */
export function checkKeyAgainstRole(key: PublicKey, role: Role): void {
  if (role.key_type !== 'any' && role.key_type !== key.type)
    throw new LockstepError('invalid-input', `role requires keys of type ${role.key_type}`);
  const minimumBits =
    key.type === 'rsa'
      ? Math.max(role.key_bits, rsaBitsMin)
      : key.type === 'ec' && role.key_type === 'ec'
        ? role.key_bits
        : 0;
  if (key.bits < minimumBits)
    throw new LockstepError(
      'invalid-input',
      `role requires a minimum of a ${minimumBits}-bit key, but CSR's key is ${key.bits} bits`,
    );
}

function selectNames(csr: VerifiedCsr, role: Role, requested: RequestedNames): RequestedNames {
  const alternatives = role.use_csr_sans ? csr : requested;
  return {
    commonName: role.use_csr_common_name ? csr.commonName : requested.commonName,
    names: alternatives.names,
    ips: alternatives.ips,
    uris: alternatives.uris,
    others: alternatives.others,
    excludesCommonName: requested.excludesCommonName,
  };
}

/** Returns warnings for requested names that were ignored because the role takes names from the CSR. */
function getIgnoredNameWarnings(role: Role, requested: RequestedNames, selected: RequestedNames): readonly string[] {
  const warnings: string[] = [];
  if (
    role.use_csr_common_name &&
    requested.commonName !== undefined &&
    requested.commonName !== '' &&
    requested.commonName !== selected.commonName
  )
    warnings.push(
      'the common_name provided in the request was ignored: the role takes it from the CSR (use_csr_common_name)',
    );
  const listed = new Set(selected.names.map((name) => name.toLowerCase()));
  const listedIps = new Set(selected.ips.map(formatIpAddress));
  const listedUris = new Set(selected.uris);
  const isMissing =
    requested.names.some((name) => !listed.has(name.toLowerCase())) ||
    requested.ips.some((ip) => !listedIps.has(formatIpAddress(ip))) ||
    requested.uris.some((uri) => !listedUris.has(uri)) ||
    (role.use_csr_sans && requested.others.length > selected.others.length);
  if (isMissing)
    warnings.push(
      'alternative names provided in the request were ignored: the role takes them from the CSR (use_csr_sans)',
    );
  return warnings;
}
