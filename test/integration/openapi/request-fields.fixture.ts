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

/** Extracts the fields of every operation from an OpenAPI document. */
export function extractRequestFields(document: unknown): RequestFieldsByOperation {
  const table: RequestFieldsByOperation = new Map();
  for (const [path, item] of Object.entries(getObject(document, 'paths')))
    for (const method of ['get', 'post', 'patch', 'delete'].filter((name) => name in getObject(item))) {
      const inline = getObject(item, method, 'requestBody', 'content', 'application/json', 'schema');
      const reference = inline['$ref'];
      const schema = typeof reference === 'string' ? getObject(document, ...reference.split('/').slice(1)) : inline;
      const parameters = [getObject(item)['parameters'], getObject(item, method)['parameters']].flat().filter(isObject);
      table.set(`${method} ${path.replaceAll(/^\/|\/$/g, '')}`, [
        ...Object.keys(getObject(schema, 'properties')),
        ...parameters.filter((parameter) => parameter['in'] === 'query').map(({ name }) => String(name)),
        // The operation accepts any field.
        ...(schema['additionalProperties'] === true ? ['*'] : []),
      ]);
    }
  return table;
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
  readonly schema: { readonly [keyword: string]: unknown };
}

function getObject(root: unknown, ...keys: readonly string[]): { readonly [name: string]: unknown } {
  const found = keys.reduce((value, key) => (isObject(value) ? value[key] : undefined), root);
  return isObject(found) ? found : {};
}
