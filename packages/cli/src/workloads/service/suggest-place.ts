// Converts the bindings of a login role to a service's place.
import { getObjectField, type Json, type JsonObject } from '@lockstep/contract/json';
import type { ServicePlace } from '@lockstep/reports/service-reports';
import { isEmpty } from '@lockstep/service/derived-object';

/** Removes a binding that has one value and matches `pattern`. Returns the pattern's first group. */
type Take = (name: string, pattern?: RegExp) => string | undefined;

/**
 * Returns the closest place, and a note for each binding that it lacks. What the role does not determine is in angle
 * brackets, which no valid place has.
 *
 * @param mount - The auth method's path, without `auth/`.
 */
export function suggestPlace(
  role: JsonObject,
  mount: string,
): { readonly place: ServicePlace; readonly notes: readonly string[] } {
  const { bound_claims: _claims, bound_claims_type: matching, bound_audiences: _audiences, ...settings } = role;
  const isBinding = /bound_|^(allowed|required)_|^workload_id_patterns$|^token_strictly_bind_ip$/;
  const bindings = new Map<string, Json | undefined>([
    ...Object.entries(settings).filter(([name, value]) => isBinding.test(name) && !isEmpty(value)),
    ...Object.entries(getObjectField(role, 'bound_claims') ?? {}),
  ]);
  const take: Take = (name, pattern = /^([^*]+)$/) => {
    const [value, ...others] = [bindings.get(name)].flat();
    if (typeof value !== 'string' || others.length > 0) return undefined;
    if (value.includes('*') && (matching !== 'glob' || name === 'bound_subject')) return undefined;
    const found = pattern.exec(value)?.[1];
    if (found !== undefined) bindings.delete(name);
    return found;
  };
  const place = 'bound_service_account_names' in role ? takePod(take, mount) : takeJob(take, mount);
  const notes = [...bindings].map(
    ([name, value]) => `The place lacks the role's condition ${name}=${JSON.stringify(value)}.`,
  );
  return { place: place ?? { hosts: '<GROUP>' }, notes };
}

function takePod(take: Take, mount: string): ServicePlace {
  const namespace = take('bound_service_account_namespaces');
  const account = take('bound_service_account_names');
  return {
    kubernetes: `${namespace ?? '<NAMESPACE>'}/${account ?? '<ACCOUNT>'}`,
    ...(mount !== 'kubernetes' && { mount }),
  };
}

function takeJob(take: Take, mount: string): ServicePlace | undefined {
  const subjectPattern = /^repo:([^:*]+:(ref:refs\/(heads|tags)\/[^:*]*\*?|environment:[^:*]+))$/;
  const [named, claim, value] =
    (take('bound_subject', subjectPattern) ?? take('sub', subjectPattern))?.split(':') ?? [];
  const github = named ?? take('repository');
  const repository = github ?? take('project_path');
  if (repository === undefined) return undefined;
  const environment = claim === 'environment' ? value : take('environment');
  const ref = claim === 'ref' ? value : take('ref', github ? /^(refs\/(heads|tags)\/[^*]*\*?)$/ : /^([^*]*\*?)$/);
  const isTag = ref !== undefined && (github ? ref.startsWith('refs/tags/') : take('ref_type') === 'tag');
  const name = ref?.replace(/^refs\/\w+\//, '') ?? (environment === undefined ? '<BRANCH>' : undefined);
  const job = {
    repository,
    ...(name !== undefined && { [isTag ? 'tag' : 'branch']: name }),
    ...(environment !== undefined && { environment }),
  };
  return { ...(github === undefined ? { gitlab: job } : { github: job }), ...(mount !== 'jwt' && { mount }) };
}
