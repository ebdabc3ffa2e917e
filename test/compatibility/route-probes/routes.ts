import { isObject } from '@lockstep/contract/fields';
import type { Fields } from '../differential/scenario.ts';

/** A path of an OpenAPI document, with all its operations. */
export interface Route {
  /** Path without `/v1/`, such as `pki/roles/{name}`. */
  readonly template: string;
  /** The operations in Vault's HTTP spelling, such as `POST` and `LIST`. */
  readonly methods: readonly string[];
  /** Fields of the request body. */
  readonly fields: readonly Field[];
  readonly isPublic: boolean;
}

export interface Field {
  readonly name: string;
  readonly schema: Fields;
}

/** Lists the routes of an OpenAPI document. */
export function listRoutes(document: unknown): readonly Route[] {
  return Object.entries(getObject(document, 'paths')).map(([path, item]) => {
    const parameters = [getObject(item, 'get')['parameters']].flat().filter(isObject);
    const properties = getObject(item, 'post', 'requestBody', 'content', 'application/json', 'schema', 'properties');
    return {
      template: path.replaceAll(/^\/|\/$/g, ''),
      methods: [
        ...['get', 'post', 'patch', 'delete'].filter((method) => method in getObject(item)),
        ...(parameters.some(({ name }) => name === 'list') ? ['list'] : []),
      ].map((method) => method.toUpperCase()),
      fields: Object.keys(properties).map((name) => ({ name, schema: getObject(properties, name) })),
      isPublic: getObject(item)['x-vault-unauthenticated'] === true,
    };
  });
}

export function listParameters({ template }: Route): readonly string[] {
  return [...template.matchAll(/\{(\w+)\}/g)].map(([, name = '']) => name);
}

/** Returns a pattern that matches the route's paths, with one segment for each parameter. */
export function toPathPattern({ template }: Route): RegExp {
  return new RegExp(`^${template.replaceAll(/\{\w+\}/g, '[^/]+')}$`);
}

function getObject(root: unknown, ...keys: readonly string[]): Fields {
  const found = keys.reduce((value, key) => (isObject(value) ? value[key] : undefined), root);
  return isObject(found) ? found : {};
}
