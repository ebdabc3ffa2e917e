import type { Engine } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import * as engines from '../../engines.ts';
import { listSecretNamePatterns } from './field-display.ts';

/**
 * Returns the `x-lockstep-engines` extension of the OpenAPI document, by engine class and type. It describes the build
 * and no mount, so it is also given to a client that has not logged in yet.
 */
export function describeEngineTypes(): JsonObject {
  const describeClass = (engineClass: Engine['class']): JsonObject =>
    Object.fromEntries(
      Object.values(engines)
        .filter((engine) => engine.class === engineClass)
        .map((engine) => [
          engine.kind,
          {
            irreplaceableLists: engine.irreplaceableLists,
            secretConfigurations: listSecretConfigurations(engine),
            policyGrants: listPolicyGrants(engine),
            secretNames: listSecretNamePatterns(engine),
            login: describeLogin(engine),
          },
        ]),
    );
  return { secret: describeClass('secret'), auth: describeClass('auth') };
}

/** Returns the paths of the configurations that have a secret field, such as a bind password. */
function listSecretConfigurations({ routes }: Engine): readonly string[] {
  return routes
    .filter(({ operation, path, isPublic }) => operation === 'write' && !isPublic && !path.includes(':'))
    .filter(({ path }) => routes.some((other) => other.operation === 'read' && other.path === path))
    .filter(({ fields }) => Object.values(fields).some((field) => field.isSecret === true))
    .map(({ path }) => path);
}

/**
 * Describes the resources that have a field with `grantsPolicies`: the paths of collections, such as `role`, and those
 * fields for each path without a parameter, such as `config`.
 */
function listPolicyGrants({ routes }: Engine): JsonObject {
  const collections = new Set<string>();
  const configurations: { [path: string]: readonly string[] } = {};
  for (const { path, fields } of routes) {
    const names = Object.keys(fields).filter((name) => fields[name]?.grantsPolicies !== undefined);
    if (names.length === 0) continue;
    if (path.includes('/:')) collections.add(path.slice(0, path.indexOf('/:')));
    else configurations[path] = names;
  }
  return { collections: [...collections], configurations };
}

/** Describes an auth method's `login` route for `lockstep login`. Returns undefined if it has none. */
function describeLogin({ routes }: Engine): JsonObject | undefined {
  const route = routes.find(
    ({ operation, path, isPublic }) => isPublic && operation === 'write' && /^login(\/|$)/.test(path),
  );
  if (route === undefined) return undefined;
  const fields = Object.entries(route.fields);
  const [prompted, { prompt = prompted } = {}] =
    fields.find(([, field]) => field.prompt !== undefined) ?? fields.findLast(([, field]) => field.isSecret) ?? [];
  return {
    path: route.path.replaceAll(/:(\w+)\*?/g, '{$1}'),
    fields: fields.map(([name]) => name),
    required: fields.filter(([, field]) => field.isRequired || field.isRequiredByHandler).map(([name]) => name),
    prompts: prompted === undefined ? {} : { [prompted]: prompt },
  };
}
