import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { withFieldNameInErrors, LockstepError } from '@lockstep/contract/errors';
import { rsaBitsMin } from '@lockstep/x509/limits';
import type { KeyType, PublicKey } from '@lockstep/x509/public-key';
import { type VerifiedCsr, verifyCsr } from '@lockstep/x509/verify-csr';
import { decideLeafIssuance } from './issue-certificate.ts';
import { issuerPathFields, parseRequestedNames, signFields, type SignParams } from './issue-fields.ts';
import type { RequestedNames } from '../roles/name-rules.ts';
import type { PkiFact, Role } from '../facts.generated.ts';
import { issuesWithRole } from '../inventory.ts';
import { expectedIssuerRefFields, withIssuerRefMismatchCheck } from '../issuers/expected-issuer.ts';
import { requireRole } from '../roles/role-profile.ts';
import { findOtherNamesMissingFromCsr, getWarningsForIgnoredNames } from './csr-contents.ts';

const route = createRouteFactory<PkiFact>();

export const signRoutes: readonly Route<PkiFact>[] = [
  route({
    operation: 'write',
    path: 'sign/:role',
    ...issuesWithRole,
    summary: 'Sign a CSR',
    fields: { ...signFields, ...expectedIssuerRefFields },
    handle: withIssuerRefMismatchCheck(signCsr),
  }),
  route({
    operation: 'write',
    path: 'issuer/:issuer_ref/sign/:role',
    ...issuesWithRole,
    restrictedBy: ['sign/:role'],
    summary: 'Sign a CSR with a specific issuer',
    fields: { ...signFields, ...issuerPathFields },
    handle: signCsr,
  }),
];

/** Signs a CSR. The role determines whether names come from the CSR or from the request fields. */
export async function signCsr(call: Call, values: SignParams): Promise<Decision<PkiFact>> {
  const found = requireRole(call.state, values.role);
  const { role } = found.profile;
  const csr = withFieldNameInErrors('csr', () => verifyCsr(values.csr));
  withFieldNameInErrors('csr', () => checkKeyAgainstRole(csr.publicKey, role));
  const requested = parseRequestedNames(values);
  const names = selectNames(csr, role, requested);
  return await decideLeafIssuance(call, found, values, {
    names,
    serialNumber: values.serial_number || (role.serial_number_source === 'json' ? undefined : csr.serialNumber),
    userIds: values.user_ids.length === 0 ? csr.userIds : values.user_ids,
    csr,
    publicKey: csr.publicKey,
    key: undefined,
    warnings: getWarningsForIgnoredNames(requested, names),
  });
}

/** Throws `invalid-input` if the key is not of the role's type or is too small. */
export function checkKeyAgainstRole(key: PublicKey, role: Role): void {
  if (role.key_type !== 'any' && role.key_type !== key.type)
    throw new LockstepError('invalid-input', `role requires keys of type ${role.key_type}`, {
      subcode: 'key-not-allowed',
    });
  const minimumBits = getMinimumKeyBits(role, key.type);
  if (key.bits < minimumBits)
    throw new LockstepError(
      'invalid-input',
      `role requires a minimum of a ${minimumBits}-bit key, but CSR's key is ${key.bits} bits`,
      { subcode: 'key-not-allowed' },
    );
}

/** Returns the minimum size, in bits, of a key of this type that the role will sign. */
export function getMinimumKeyBits(role: Role, type: KeyType): number {
  if (type === 'rsa') return Math.max(role.key_bits, rsaBitsMin);
  return type !== 'ed25519' && role.key_type === type ? role.key_bits : 0;
}

function selectNames(csr: VerifiedCsr, role: Role, requested: RequestedNames): RequestedNames {
  const alternatives = role.use_csr_sans ? csr : requested;
  const usesCsrCommonName = role.use_csr_common_name && (csr.commonName ?? '') !== '';
  return {
    fromCsr: { commonName: usesCsrCommonName, alternatives: role.use_csr_sans },
    commonName: usesCsrCommonName ? csr.commonName : requested.commonName,
    names: alternatives.names,
    ips: alternatives.ips,
    uris: alternatives.uris,
    others: role.use_csr_sans ? [...csr.others, ...findOtherNamesMissingFromCsr(requested, csr)] : requested.others,
    excludesCommonName: requested.excludesCommonName,
  };
}
