import type { JsonObject } from '@lockstep/contract/json';
import type { ServicePlace } from '@lockstep/reports/service-reports';
import type { DerivedObject } from './derived-object.ts';
import { findMountType, type ServiceEnvironment } from './environment.ts';
import { tokenMaxTtlSeconds, tokenTtlSeconds } from './limits.ts';
import { getServiceIdPath, getServicePolicyName, getServiceRoleName, loginAudience } from './names.ts';
import type { ParsedService } from './parse-definition.ts';
import { getLoginMount } from './places.ts';
import { ServiceError } from './service-error.ts';

/**
 * Returns the role with which a service logs in.
 *
 * @throws {ServiceError} If the auth method is not enabled.
 */
export function deriveLoginRole({ name, definition }: ParsedService, environment: ServiceEnvironment): DerivedObject {
  const mount = getLoginMount(definition.runs_on);
  const { kind, types, binding } = bindPlace(name, definition.runs_on);
  if (!types.includes(findMountType(environment, mount) ?? ''))
    throw new ServiceError(
      name,
      ['runs_on'],
      `needs an auth method of type ${types[0]} at ${mount}`,
      'failed-precondition',
    );
  const token = {
    token_policies: [getServicePolicyName(name)],
    token_ttl: tokenTtlSeconds,
    token_max_ttl: tokenMaxTtlSeconds,
    token_type: 'service',
  };
  return {
    kind,
    path: `${mount}role/${getServiceRoleName(name)}`,
    data: { ...binding, ...token },
    keyPath: ['runs_on'],
  };
}

function bindPlace(
  name: string,
  place: ServicePlace,
): { readonly kind: DerivedObject['kind']; readonly types: readonly string[]; readonly binding: JsonObject } {
  if ('hosts' in place) {
    const binding = { workload_id_patterns: [getServiceIdPath(name).slice(1)] };
    return { kind: 'spiffe-login-role', types: ['spiffe'], binding };
  }
  if ('kubernetes' in place) {
    const [namespace = '', account = ''] = place.kubernetes.split('/');
    const names = { bound_service_account_namespaces: [namespace], bound_service_account_names: [account] };
    return { kind: 'kubernetes-role', types: ['kubernetes'], binding: { ...names, audience: loginAudience } };
  }
  const { repository, branch, tag, environment } = 'github' in place ? place.github : place.gitlab;
  const [ref, type, folder] = tag === undefined ? [branch, 'branch', 'heads'] : [tag, 'tag', 'tags'];
  // Neither the ref of a pull request nor a tag with a branch's name matches that branch.
  const claims =
    'github' in place
      ? { repository, ...(ref !== undefined && { ref: `refs/${folder}/${ref}` }) }
      : { project_path: repository, ...(ref !== undefined && { ref, ref_type: type }) };
  const binding = {
    role_type: 'jwt',
    user_claim: 'sub',
    bound_audiences: [loginAudience],
    bound_claims: { ...claims, ...(environment !== undefined && { environment }) },
    ...(ref?.endsWith('*') === true && { bound_claims_type: 'glob' }),
  };
  return { kind: 'jwt-role', types: ['jwt', 'oidc'], binding };
}
