// Parses a variable or a file's source that holds the address of a database relay.
import type { FileSpec, Mapping, RelaySource, TemplateFormat } from './file-spec.ts';
import { parseTemplateSetting } from './parse-template-setting.ts';
import type { Setting } from './setting.ts';
import { listTemplateFields } from './template-fields.ts';

/** The file in a service's directory that lists its relays, if it has any. */
export const relaysFileName = 'relays';

/** Matches the path of a dynamic or static database role's credentials. */
export const rolePathPattern: RegExp = /^([\w@+-][\w.@+-]*\/)+(static-)?creds\/\w[\w.@+-]*$/;
export const rolePathRule = 'the credentials of a database role, such as database/creds/shop';

/** A service's user cannot listen on a lower port. */
const relayPortMin = 1_024;

/** The variables of a relay's template. */
export const relayFieldNames = ['host', 'port', 'database', 'username', 'password'] as const;

/**
 * Parses `{ relay: PATH }`, which may also have a `template`.
 *
 * @throws {ConfigError}
 */
export function parseRelayVariable(name: string, setting: Setting): Mapping {
  const rolePath = setting.allowKeys(['relay', 'template']).get('relay').asText(rolePathPattern, rolePathRule);
  const format = parseTemplateSetting(setting, undefined, undefined);
  if (format !== undefined && findUnknownRelayField(format) !== undefined)
    setting.get('template').fail(`can use only ${relayFieldNames.join(', ')}`);
  return { kind: 'relay', origin: `env.${name}`, declaredIn: 'service', name, rolePath, format };
}

/**
 * Parses `{ relay: PATH, port: PORT }`.
 *
 * @throws {ConfigError}
 */
export function parseRelaySource(source: Setting): RelaySource {
  const rolePath = source.get('relay').asText(rolePathPattern, rolePathRule);
  const setting = source.get('port');
  if (setting.optional === undefined) setting.fail('is required, because the file is written before the relay starts');
  const rule = `from ${relayPortMin} to 65535`;
  const port = Number(setting.asText(/^[1-9]\d{0,4}$/, rule));
  if (port < relayPortMin || port > 65_535) setting.fail(`must be ${rule}`);
  return { kind: 'relay', rolePath, port };
}

/**
 * Checks that a file needs no other fields of its relays than those that are known without a database account.
 *
 * @throws {ConfigError}
 */
export function requireRelayFields({ sources, format }: FileSpec, file: Setting): void {
  if (!sources.some(({ kind }) => kind === 'relay')) return;
  const known: readonly string[] = relayFieldNames.filter((name) => name !== 'database');
  if (format.kind !== 'template' && format.kind !== 'field')
    file.fail('needs template or field, because it has a relay');
  const fields = format.kind === 'template' ? listTemplateFields(format) : [[format.field]];
  const used = sources.flatMap(({ kind }, index) => (kind === 'relay' ? (fields[index] ?? []) : []));
  if (used.includes('database'))
    file.fail(
      "cannot use a relay's database, because the file is written before the relay connects; " +
        "write the name, or take it from a field of the environment's secret",
    );
  if (used.some((field) => !known.includes(field))) file.fail(`can use only ${known.join(', ')} of a relay`);
}

/** Returns a field that a valid template needs, and that a relay does not have. */
export function findUnknownRelayField(format: TemplateFormat): string | undefined {
  const [fields = []] = listTemplateFields(format);
  return fields.find((field) => !relayFieldNames.some((known) => known === field));
}
