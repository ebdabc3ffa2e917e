import type { JsonObject } from '@lockstep/client/client';
import { FormatError, toVariables, toVariableValue, type Variable } from '../format/variables.ts';
import { variableBytesMax } from './limits.ts';
import { connectionVariablePattern, type Mapping, MappingError } from './mappings.ts';

/**
 * Well-known variables that make a program load other code or trust another server. Without this list, everyone who can
 * add a field to a secret could run code wherever the secret is used. No such list is complete, but a prefix is.
 */
const reservedVariablePattern = new RegExp(
  `^(${[
    'PATH|HOME|SHELL|ENV|IFS|CDPATH|PS4|PROMPT_COMMAND|SHELLOPTS|BASHOPTS|BASH_\\w+|ZDOTDIR|XDG_CONFIG_HOME',
    'LD_(PRELOAD|AUDIT|LIBRARY_PATH|DEBUG_OUTPUT|PROFILE)|DYLD_\\w+|GCONV_PATH|GLIBC_TUNABLES|OPENSSL_(CONF|ENGINES|MODULES)',
    'NODE_(OPTIONS|PATH|EXTRA_CA_CERTS|TLS_REJECT_UNAUTHORIZED)|(npm_config|NPM_CONFIG)_(node_options|NODE_OPTIONS|script_shell|SCRIPT_SHELL)',
    'PYTHON(PATH|HOME|STARTUP|WARNINGS|USERBASE)|PERL5?(LIB|OPT|DB)|RUBY(LIB|OPT)|PHPRC|PHP_INI_SCAN_DIR',
    'CLASSPATH|(_JAVA|JAVA_TOOL|JDK_JAVA)_OPTIONS|DOTNET_STARTUP_HOOKS|CORECLR_PROFILER\\w*',
    'GIT_(SSH|SSH_COMMAND|EXEC_PATH|ASKPASS|CONFIG\\w*)|SSL_CERT_(FILE|DIR)',
  ].join('|')})$`,
);

/**
 * Computes the variables of all mappings. The mapping of one field takes precedence over those of whole secrets.
 *
 * @throws {MappingError} If a field is missing or cannot be a variable, or if a whole secret would set a reserved
 * variable or one that another secret sets.
 */
export function buildVariables(
  mappings: readonly Mapping[],
  getFields: (path: string) => JsonObject,
): ReadonlyMap<string, string> {
  const explicitNames = new Set(mappings.filter(({ kind }) => kind === 'field').map(({ name }) => name));
  const variables = new Map<string, Variable & Pick<Mapping, 'path'>>();
  for (const mapping of mappings) {
    const { origin, path, kind } = mapping;
    for (const variable of listVariables(mapping, getFields(path))) {
      const { name, field, value } = variable;
      if (kind === 'secret' && explicitNames.has(name)) continue;
      const subject = `${origin}: the field ${JSON.stringify(field)} of ${path}`;
      const choice = `${name}=${path}#${field}`;
      const other = variables.get(name)?.path ?? path;
      if (kind === 'secret' && (reservedVariablePattern.test(name) || connectionVariablePattern.test(name)))
        throw new MappingError(`${subject} would set ${name}, which is reserved; if you intend that, add ${choice}`);
      if (other !== path || (variables.get(name)?.field ?? field) !== field)
        throw new MappingError(
          `${subject} would set ${name}, as ${other} does; choose one, for example with ${choice}`,
        );
      if (Buffer.byteLength(`${name}=${value}`) > variableBytesMax)
        throw new MappingError(`${subject} exceeds the 128 KiB that a variable can hold; deliver it as a file`);
      variables.set(name, { ...variable, path });
    }
  }
  return new Map([...variables].map(([name, { value }]) => [name, value]));
}

function listVariables(mapping: Mapping, fields: JsonObject): readonly Variable[] {
  const { origin, path } = mapping;
  try {
    if (mapping.kind === 'secret') return toVariables(fields, mapping.name);
    const { name, field } = mapping;
    const json = Object.hasOwn(fields, field) ? (fields[field] ?? null) : null;
    if (json !== null) return [{ name, field, value: toVariableValue(field, json) }];
    const present = Object.keys(fields).filter((key) => fields[key] !== null);
    throw new FormatError(
      `the field ${JSON.stringify(field)} is missing or null; the secret has ${JSON.stringify(present)}`,
    );
  } catch (error) {
    throw error instanceof FormatError ? new MappingError(`${origin}: ${path}: ${error.message}`) : error;
  }
}
