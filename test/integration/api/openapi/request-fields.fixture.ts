import { readFileSync } from 'node:fs';
import { isObject } from '@lockstep/contract/fields';

/** Maps an operation, such as `post pki/roles/{name}`, to the names of its body and query fields. */
export type RequestFieldsByOperation = Map<string, readonly string[]>;

export const openBaoFieldsFile: URL = new URL('./testdata/openbao-fields.txt', import.meta.url);

export function readOpenBaoFields(): RequestFieldsByOperation {
  const lines = readFileSync(openBaoFieldsFile, 'utf8').split('\n');
  const rows = lines.filter((line) => /^\w/.test(line)).map((line) => line.split(' '));
  return new Map(rows.map(([method, path, ...fields]) => [`${method} ${path}`, fields]));
}

/** Extracts the field names of every operation from an OpenAPI document. `*` means that it accepts any field. */
export function extractRequestFields(document: unknown): RequestFieldsByOperation {
  return new Map([...extractFieldSchemas(document)].map(([operation, fields]) => [operation, Object.keys(fields)]));
}

type Schema = { readonly [keyword: string]: unknown };

/** Like {@link extractRequestFields}, with the schema of each field. A required body field has `required: true`. */
export function extractFieldSchemas(document: unknown): ReadonlyMap<string, { readonly [name: string]: Schema }> {
  const table = new Map<string, { readonly [name: string]: Schema }>();
  for (const [path, item] of Object.entries(getObject(document, 'paths')))
    for (const method of ['get', 'post', 'patch', 'delete'].filter((name) => name in getObject(item))) {
      const inline = getObject(item, method, 'requestBody', 'content', 'application/json', 'schema');
      const reference = inline['$ref'];
      const schema = typeof reference === 'string' ? getObject(document, ...reference.split('/').slice(1)) : inline;
      const parameters = [getObject(item)['parameters'], getObject(item, method)['parameters']].flat().filter(isObject);
      const fields = [
        ...Object.keys(getObject(schema, 'properties')).map((name) => [
          name,
          { ...getObject(schema, 'properties', name), required: [schema['required']].flat().includes(name) },
        ]),
        ...parameters.filter((one) => one['in'] === 'query').map((one) => [one['name'], getObject(one, 'schema')]),
        ...(schema['additionalProperties'] === true ? [['*', {}]] : []),
      ];
      table.set(`${method} ${path.replaceAll(/^\/|\/$/g, '')}`, Object.fromEntries(fields));
    }
  return table;
}

/** Returns the most specific of `routes` that serves an operation. All have the form `post pki/roles/{name}`. */
export function findRoute(routes: Iterable<string>, operation: string): string | undefined {
  const segments = operation.split('/');
  const matches = (pattern: readonly string[]): boolean =>
    pattern.length === segments.length && pattern.every((part, at) => part.startsWith('{') || part === segments[at]);
  return [...routes]
    .filter((route) => matches(route.split('/')))
    .sort((a, b) => a.split('{').length - b.split('{').length)[0];
}

/** Lists the fields of every request body in an OpenAPI document of Lockstep. `path` has no leading slash. */
export function listBodyFields(document: unknown): readonly BodyField[] {
  return Object.entries(getObject(document, 'paths')).flatMap(([path, item]) =>
    ['post', 'patch'].flatMap((method) => {
      const fields = getObject(item, method, 'requestBody', 'content', 'application/json', 'schema', 'properties');
      return Object.keys(fields).map((name) => ({
        method,
        path: path.slice(1),
        name,
        schema: getObject(fields, name),
      }));
    }),
  );
}

interface BodyField {
  readonly method: string;
  readonly path: string;
  readonly name: string;
  readonly schema: Schema;
}

export function getObject(root: unknown, ...keys: readonly string[]): { readonly [name: string]: unknown } {
  const found = keys.reduce((value, key) => (isObject(value) ? value[key] : undefined), root);
  return isObject(found) ? found : {};
}
