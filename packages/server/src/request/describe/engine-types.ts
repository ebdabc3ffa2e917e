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
            secretNames: listSecretNamePatterns(engine),
            login: describeLogin(engine),
          },
        ]),
    );
  return { secret: describeClass('secret'), auth: describeClass('auth') };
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
