// Delegations, with which a parent allows another mount to obtain intermediate CA certificates.
import { formatGoDuration } from '@lockstep/contract/duration';
import type { Call, Decision } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { durationField, type FieldSpecs, parseFields, refuseNulls, textField } from '@lockstep/contract/fields';
import { buildDeletion, ignoreConflicts } from '@lockstep/contract/read-set';
import type { ReadableState } from '@lockstep/contract/state';
import { mapYielding } from '@lockstep/contract/work-budget';
import { buildListReply, type PaginationParams, readStorageKeyPage } from '../certificates/list-page.ts';
import { type Delegation, delegationCodec, type PkiFact } from '../facts.generated.ts';
import { buildCaExtensions, buildCaSubjectAndSans } from '../issuers/ca-certificate.ts';
import { caCertificateFields as ca, getUriConstraintWarnings } from '../issuers/ca-fields.ts';
import { signIntermediateFields, type SignIntermediateParams } from '../issuers/sign-intermediate.ts';
import { delegationPrefix } from '../keys.ts';
import { delegationsPerMountMax, resourceNameLengthMax, rotationTtlSecondsMin } from '../limits.ts';
import { checkResourceName } from '../roles/resource-name.ts';
import { requireCoveredMaxTtl } from './rules.ts';

interface DelegationName {
  readonly name: string;
}
export const delegationNameFields: FieldSpecs<DelegationName> = {
  name: textField({ required: true, max: resourceNameLengthMax, description: "the delegation's name" }),
};

type DelegationParams = DelegationName &
  Omit<Delegation, 'accessor' | 'max_path_length'> & { readonly max_path_length: number };
export const delegationFields: FieldSpecs<DelegationParams> = refuseNulls({
  ...delegationNameFields,
  mount: textField({ required: true, description: 'path of the child mount, in this namespace' }),
  max_ttl: durationField({ required: true, description: "maximum lifetime of the child's CA certificates" }),
  common_name: textField({ required: true, description: "common name of the child's CA certificates" }),
  ou: ca.ou,
  organization: ca.organization,
  country: ca.country,
  locality: ca.locality,
  province: ca.province,
  max_path_length: { ...ca.max_path_length, initial: 0 },
  permitted_dns_domains: ca.permitted_dns_domains,
  excluded_dns_domains: ca.excluded_dns_domains,
  permitted_ip_ranges: ca.permitted_ip_ranges,
  excluded_ip_ranges: ca.excluded_ip_ranges,
  permitted_email_addresses: ca.permitted_email_addresses,
  excluded_email_addresses: ca.excluded_email_addresses,
  permitted_uri_domains: ca.permitted_uri_domains,
  excluded_uri_domains: ca.excluded_uri_domains,
  key_usage: ca.key_usage,
  ext_key_usage: ca.ext_key_usage,
  ext_key_usage_oids: ca.ext_key_usage_oids,
});

/** Creates or replaces a delegation. It binds the mount's accessor, so a later mount at the same path gains nothing. */
export async function writeDelegation(call: Call, { name, ...values }: DelegationParams): Promise<Decision<PkiFact>> {
  checkResourceName('name', name);
  if (values.common_name === '') throw fieldError('common_name', 'must not be empty');
  const accessor = call.delegation.findAccessor(values.mount);
  if (accessor === undefined || accessor === call.mount.accessor)
    throw fieldError('mount', 'must be the path of another mount in this namespace');
  const { maxLeaseTtlSeconds } = call.mount;
  if (values.max_ttl < rotationTtlSecondsMin || values.max_ttl > maxLeaseTtlSeconds)
    throw fieldError(
      'max_ttl',
      `must be between ${rotationTtlSecondsMin}s and the mount's max_lease_ttl, ${formatGoDuration(maxLeaseTtlSeconds)}`,
    );
  requireCoveredMaxTtl(call.state, values.max_ttl);
  const delegation = {
    ...values,
    accessor,
    max_path_length: values.max_path_length < 0 ? undefined : values.max_path_length,
  };
  const params = toSigningParams(delegation);
  // Building the extensions validates the constraints.
  buildCaExtensions(params, new Uint8Array(20), buildCaSubjectAndSans(params));
  const others = (await loadDelegations(call.state)).filter((other) => other.name !== name);
  if (others.length >= delegationsPerMountMax)
    throw new LockstepError('invalid-input', `a mount has at most ${delegationsPerMountMax} delegations`);
  const duplicate = others.find((other) => other.delegation.accessor === accessor);
  if (duplicate !== undefined)
    throw fieldError('mount', `already has the delegation "${duplicate.name}"; change that one`);
  const warnings = getUriConstraintWarnings(params);
  return { facts: [{ type: 'delegationWritten', name, delegation }], reply: warnings.length === 0 ? {} : { warnings } };
}

export function readDelegation(call: Call, { name }: DelegationName): Decision<PkiFact> {
  const stored = call.state.get(delegationPrefix + name);
  if (stored === undefined) throw new LockstepError('not-found', '');
  const delegation = delegationCodec.decode(stored);
  return { reply: { data: { ...delegation, max_path_length: delegation.max_path_length ?? -1 } } };
}

/** Deletes a delegation. The child's certificates stay valid. */
export function deleteDelegation(call: Call, { name }: DelegationName): Decision<PkiFact> {
  return buildDeletion(
    call.state.get(delegationPrefix + name) === undefined ? [] : [{ type: 'delegationDeleted', name }],
  );
}

export async function listDelegations(call: Call, page: PaginationParams): Promise<Decision<PkiFact>> {
  return buildListReply(await readStorageKeyPage(call.state, delegationPrefix, page), (rest) => rest);
}

export interface NamedDelegation {
  readonly name: string;
  readonly delegation: Delegation;
}

/** Returns the delegation for the mount with this accessor. The decision depends on it. */
export async function findDelegation(state: ReadableState, accessor: string): Promise<NamedDelegation | undefined> {
  const name = (await loadDelegations(state)).find(({ delegation }) => delegation.accessor === accessor)?.name;
  const stored = name === undefined ? undefined : state.get(delegationPrefix + name);
  const delegation = stored === undefined ? undefined : delegationCodec.decode(stored);
  return name !== undefined && delegation?.accessor === accessor ? { name, delegation } : undefined;
}

export async function loadDelegations(state: ReadableState): Promise<readonly NamedDelegation[]> {
  const scanned = ignoreConflicts(state, 'a delegation is read again before it is used');
  const keys = await scanned.keys({ prefix: delegationPrefix, limit: delegationsPerMountMax });
  const found = await mapYielding(keys, (key) => {
    const stored = scanned.get(key);
    return stored === undefined
      ? []
      : [{ name: key.slice(delegationPrefix.length), delegation: delegationCodec.decode(stored) }];
  });
  return found.flat();
}

/** Returns the `root/sign-intermediate` request that a delegation stands for, without its CSR and TTL. */
export function toSigningParams(delegation: Delegation): SignIntermediateParams {
  const { values: defaults } = parseFields(signIntermediateFields, {});
  return { ...defaults, ...delegation, max_path_length: delegation.max_path_length ?? -1, exclude_cn_from_sans: true };
}
