import { variableNamePattern } from '@lockstep/service/delivery/shell-syntax';
import type { Mapping, TemplateFormat } from '@lockstep/service/delivery/file-spec';
import { parseTemplate } from '@lockstep/service/delivery/parse-template';
import { TemplateError } from '@lockstep/service/delivery/template-error';

/** Maximum mappings in a file, which may come from an untrusted repository. Each can cause a request. */
const mappingsPerFileMax = 1_000;

/** A mapping is malformed, or does not fit its secret. The message contains no value. */
export class MappingError extends Error {}

/**
 * Parses the mappings of files and of `--env` options. An option replaces the lines that have the same name or prefix.
 *
 * A file has one mapping per line, and comments that start with `#`. It cannot choose the cluster or consent to a
 * reserved variable, because it may come from an untrusted repository, while the token and the command are the user's.
 *
 * @param options - Each is `PATH`, `PREFIX=PATH`, `NAME=PATH#FIELD` or `NAME=PATH#TEMPLATE`.
 * @param relays - The mappings of `--relay`, which count as options.
 * @throws {MappingError} With the option, or the file and line.
 */
export function parseMappings(
  files: readonly { readonly name: string; readonly text: string }[],
  options: readonly string[],
  relays: readonly Mapping[] = [],
): readonly Mapping[] {
  const fromOptions = [
    ...options.map((text) => parseMapping(text, `--env ${/^\w+(?==)/.exec(text)?.[0] ?? text}`, 'option')),
    ...relays,
  ];
  const fromFiles = files
    .flatMap(({ name, text }) => parseFile(name, text))
    .filter(({ name }) => name === undefined || !fromOptions.some((option) => option.name === name));
  const mappings = [...fromFiles, ...fromOptions];
  const fields = mappings.filter((mapping) => mapping.kind !== 'secret');
  for (const mapping of fields) {
    const first = fields.find(({ name }) => name === mapping.name);
    if (first !== mapping) throw new MappingError(`${mapping.origin}: ${first?.origin} already sets ${mapping.name}`);
  }
  return mappings;
}

function parseFile(file: string, text: string): readonly Mapping[] {
  let count = 0;
  return text.split(/\r\n?|\n/).flatMap((line, index) => {
    const content = line.replace(/(^|\s)#.*/s, '').trim();
    if (content === '') return [];
    if (++count > mappingsPerFileMax)
      throw new MappingError(`${file}: a file can have at most ${mappingsPerFileMax} mappings`);
    return [parseMapping(content, `${file}:${index + 1}`, 'file')];
  });
}

const ownValueAdvice = '; to set a value yourself, write NAME=VALUE before lockstep, and add --preserve-env';

/** The errors do not quote `text`, because a `.env` file with real values is easily passed by mistake. */
function parseMapping(text: string, origin: string, declaredIn: Mapping['declaredIn']): Mapping {
  const [, given, target = '', field] = /^(?:([^=/#]*)=)?([^#]*)(?:#(.*))?$/s.exec(text) ?? [];
  const name = given?.trim();
  const path = target.trim().replace(/^\/|\/$/g, '');
  if (name !== undefined && !variableNamePattern.test(name))
    throw new MappingError(`${origin}: a name has only letters, digits and underscores, and no leading digit`);
  if (!path.includes('/') || path.split('/').some((segment) => /^\.{0,2}$|\p{Cc}/u.test(segment)))
    throw new MappingError(
      `${origin}: expected the path of a secret, as in DB=secret/app/db${declaredIn === 'option' ? ownValueAdvice : ''}`,
    );
  if (field === undefined) return { kind: 'secret', origin, declaredIn, name, path };
  if (name === undefined || field === '')
    throw new MappingError(`${origin}: expected a name and a field, as in PGPASSWORD=secret/app/db#password`);
  if (!isTemplate(field)) return { kind: 'field', origin, declaredIn, name, path, field };
  // A template could put a password in a URL with another host.
  if (declaredIn === 'file') throw new MappingError(`${origin}: a file cannot have a template; use --env or a service`);
  return { kind: 'template', origin, declaredIn, name, paths: [path], format: parseTemplateOption(field, origin) };
}

/** Reports whether the text after `#` is a Liquid template, and not the name of a field. */
export function isTemplate(text: string): boolean {
  return /\{[{%]/.test(text);
}

/** @throws {MappingError} If the template is invalid. */
export function parseTemplateOption(text: string, origin: string): TemplateFormat {
  try {
    parseTemplate(text, undefined);
  } catch (error) {
    throw error instanceof TemplateError ? new MappingError(`${origin} is invalid at ${error.message}`) : error;
  }
  return { kind: 'template', text, sourceNames: undefined };
}
