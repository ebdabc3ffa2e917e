// Parses a variable that holds the address of a database relay.
import type { Mapping, TemplateFormat } from './file-spec.ts';
import { parseTemplateSetting } from './parse-template-setting.ts';
import type { Setting } from './setting.ts';
import { listTemplateFields } from './template-fields.ts';

/** The file in a service's directory that lists its relays, if it has any. */
export const relaysFileName = 'relays';

/** Matches the path of a dynamic or static database role's credentials. */
export const rolePathPattern: RegExp = /^([\w@+-][\w.@+-]*\/)+(static-)?creds\/\w[\w.@+-]*$/;
export const rolePathRule = 'the credentials of a database role, such as database/creds/shop';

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

/** Returns a field that a valid template needs, and that a relay does not have. */
export function findUnknownRelayField(format: TemplateFormat): string | undefined {
  const [fields = []] = listTemplateFields(format);
  return fields.find((field) => !relayFieldNames.some((known) => known === field));
}
