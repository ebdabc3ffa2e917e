// Renders the API reference from a node's OpenAPI document.
import { isObject } from '@lockstep/contract/fields';

type Schema = { readonly [key: string]: unknown };

export interface ApiOperation {
  /** The path template, without a leading slash. */
  readonly path: string;
  /** An HTTP method, `LIST` or `SCAN`. */
  readonly method: string;
  readonly summary: string;
  readonly needsSudo: boolean;
  /** The rows of the table of fields. */
  readonly rows: readonly string[];
}

const asObject = (value: unknown): Schema => (isObject(value) ? value : {});
const asObjects = (value: unknown): readonly Schema[] => (Array.isArray(value) ? value.filter(isObject) : []);

/** Lists the operations of an OpenAPI path item, in which one GET stands for read, list and scan. */
export function listOperations(path: string, item: unknown): readonly ApiOperation[] {
  return Object.entries(asObject(item)).flatMap(([method, operation]) => {
    if (!isObject(operation)) return [];
    const parameters = [...asObjects(asObject(item)['parameters']), ...asObjects(operation['parameters'])];
    const listings = parameters.filter(
      ({ name, schema }) => /^(list|scan)$/.test(String(name)) && 'enum' in asObject(schema),
    );
    const body = asObject(
      asObject(asObject(asObject(operation['requestBody'])['content'])['application/json'])['schema'],
    );
    const required = Array.isArray(body['required']) ? body['required'] : [];
    const fields = [
      ...parameters
        .filter((field) => !listings.includes(field))
        .map((field) => ({ ...asObject(field['schema']), ...field })),
      ...Object.entries(asObject(body['properties']))
        .map(([name, field]) => ({ ...asObject(field), name, required: required.includes(name) }))
        .toSorted((one, other) => (one.name < other.name ? -1 : 1)),
    ];
    const describe = (verb: unknown, summary: unknown, source: Schema): ApiOperation => ({
      path,
      method: String(verb).toUpperCase(),
      summary: escapeText(summary),
      needsSudo: source['x-lockstep-sudo'] === true,
      rows: fields.map(renderField),
    });
    return [
      ...(operation['x-vault-list'] === true ? [] : [describe(method, operation['summary'], operation)]),
      ...listings.map((listing) => describe(listing['name'], listing['description'], listing)),
    ];
  });
}

function renderField(field: Schema): string {
  const notes = [
    escapeText(field['description'])
      .replace(/\.$/, '')
      .replace(/^[a-z](?=[a-z-]*(?:[ ,;]|$))/, (letter) => letter.toUpperCase()),
    Array.isArray(field['enum']) ? `One of ${field['enum'].map(renderValue).join(', ')}` : '',
    typeof field['x-alias-of'] === 'string' ? `Alias of \`${field['x-alias-of']}\`` : '',
    field['x-lockstep-immutable'] === 'always' ? 'Cannot be changed' : '',
    field['x-lockstep-immutable'] === 'once-true' ? 'Cannot be turned off' : '',
  ];
  const type = field['format'] === 'byte' ? 'base64' : String(field['format'] ?? field['type']);
  const description = notes.flatMap((note) => (note === '' ? [] : [`${note}.`])).join(' ');
  return `| \`${String(field['name'])}\` | ${type} | ${renderDefault(field)} | ${description} |`;
}

function renderDefault(field: Schema): string {
  if (field['in'] === 'path') return 'in the path';
  if (field['required'] === true) return 'required';
  const { value = field['default'], sameAs, selectedBy, isGenerated } = asObject(field['x-lockstep-default']);
  if (typeof sameAs === 'string') return `same as \`${sameAs}\``;
  if (typeof selectedBy === 'string') return `depends on \`${selectedBy}\``;
  if (isGenerated === true) return 'generated';
  return value === undefined || value === '' || JSON.stringify(value) === '[]' ? '' : renderValue(value);
}

const renderValue = (value: unknown): string => `\`${JSON.stringify(value).replaceAll('|', '\\|')}\``;

/** Escapes Markdown's special characters outside code spans, and `|` everywhere. */
const escapeText = (text: unknown): string =>
  String(text)
    .replaceAll(/`[^`]*`|[*<\\]/g, (match) => (match.length === 1 ? `\\${match}` : match))
    .replaceAll('|', '\\|');

/** Returns the index and one page for each mount, by file name relative to docs/reference. */
export function renderApiPages(operations: readonly ApiOperation[]): ReadonlyMap<string, string> {
  const mounts = [...Map.groupBy(operations, ({ path }) => /^(auth\/[^/]+|[^/]+)/.exec(path)?.[0] ?? '')];
  const getFile = (mount: string): string => `api/${mount.replace('/', '-')}.md`;
  const sections = mounts.map(([mount, group]) => {
    const rows = group.map((operation) => {
      const anchor = `${operation.method}-${operation.path}`.toLowerCase().replaceAll(/[^\w-]/g, '');
      return `| \`${operation.path}\` | [${operation.method}](${getFile(mount)}#${anchor}) | ${operation.summary} |`;
    });
    return [`## ${mount}/`, '', '| Path | Method | Summary |', '| --- | --- | --- |', ...rows].join('\n');
  });
  const index = `# API reference

${notice}

All paths under \`/v1/\`, with each engine and login method mounted under the name of its kind. Each method links to its request fields.
\`lockstep path-help PATH\` shows the same for a running cluster, and \`sys/internal/specs/openapi\` is an OpenAPI document.

A duration is a number of seconds, or text such as \`90m\` or \`30d\`. \`LIST\` is also \`GET\` with \`?list=true\`, and \`PUT\` is the same as \`POST\`.
A write can [name the state that its author saw](conditional-writes.md), or only create.

${mounts.map(([mount]) => `[${mount}/](${getFile(mount)})`).join(' · ')}

${sections.join('\n\n')}
`;
  return new Map([
    ['api.md', index],
    ...mounts.map(([mount, group]) => [getFile(mount), renderMount(mount, group)] as const),
  ]);
}

const notice = '<!-- Generated by `npm run generate -- api-docs`. Do not edit. -->';

function renderMount(mount: string, operations: readonly ApiOperation[]): string {
  const sections = operations.map(({ path, method, summary, needsSudo, rows }) => {
    const table = ['', '| Field | Type | Default | Description |', '| --- | --- | --- | --- |', ...rows];
    const text = `${summary.replace(/\.$/, '')}.${needsSudo ? ' Needs the `sudo` capability.' : ''}`;
    return [`## ${method} \`${path}\``, '', text, ...(rows.length === 0 ? [] : table)].join('\n');
  });
  return `# API: ${mount}/\n\n${notice}\n\nThe [API reference](../api.md) lists all paths.\n\n${sections.join('\n\n')}\n`;
}

/** Renders the module from which `--output-policy` learns the operations that need `sudo`. */
export function renderSudoPaths(operations: readonly ApiOperation[]): string {
  const names: { readonly [method: string]: string } = { GET: 'read', POST: 'write' };
  const rows = operations
    .filter(({ needsSudo }) => needsSudo)
    .map(({ method, path }) => `  ['${names[method] ?? method.toLowerCase()}', '${path}'],\n`);
  return `// Generated by \`npm run generate -- api-docs\`. Do not edit.

/** The operations that need \`sudo\`, with their path templates. Each engine is mounted under the name of its kind. */
export const sudoPaths: readonly (readonly [string, string])[] = [
${rows.join('')}];
`;
}
