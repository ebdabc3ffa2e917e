import type { Engine } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import * as engines from '../../../../engines.ts';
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
 * Returns the paths of the collections, such as `role`, and of the configurations that have a field with
 * `grantsPolicies`. An auth method's connection to its identity provider counts too, because it decides who may use
 * every role.
 */
function listPolicyGrants(engine: Engine): JsonObject {
  const collections = new Set<string>();
  const configurations = new Set(engine.class === 'auth' ? listSecretConfigurations(engine) : []);
  for (const { path, fields } of engine.routes) {
    if (Object.values(fields).every((field) => field.grantsPolicies === undefined)) continue;
    if (path.includes('/:')) collections.add(path.slice(0, path.indexOf('/:')));
    else configurations.add(path);
  }
  return { collections: [...collections], configurations: [...configurations] };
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
