import { DN, Filter, FilterParser } from 'ldapts';
import { fieldError, LockstepError } from '@lockstep/contract/errors';

/** Maximum total length of the values in a rendered filter. A template can repeat a DN that the server chooses. */
const filterValuesLengthMax = 16_384;

/** Placeholders available in filter templates. */
interface FilterVariables {
  readonly Username: string;
  readonly UserDN: string;
  readonly UserAttr: string;
}

export const defaultUserFilter = '({{.UserAttr}}={{.Username}})';

const placeholder = /\{\{\s*\.(\w+)\s*\}\}/g;

/** Renders a filter template, escaping each value to prevent LDAP injection (RFC 4515 §3). */
export function renderFilter(template: string, variables: Partial<FilterVariables>): string {
  let length = 0;
  return template.replaceAll(placeholder, (_all, name: string) => {
    const value = Object.entries(variables).find(([key]) => key === name)?.[1];
    length += value?.length ?? 0;
    if (length > filterValuesLengthMax)
      throw new LockstepError(
        'failed-precondition',
        `the values of an LDAP filter exceed ${filterValuesLengthMax} characters`,
      );
    return Filter.escape(value ?? '');
  });
}

/** Validates a filter template. Throws a field error for unknown placeholders or invalid filter syntax. */
export function validateFilterTemplate(
  field: string,
  template: string,
  names: readonly (keyof FilterVariables)[],
): string {
  const known = names.map((name) => `{{.${name}}}`).join(', ');
  const unsupported = [...template.matchAll(placeholder)].find(([, name = '']) => !names.some((one) => one === name));
  if (unsupported !== undefined || template.replaceAll(placeholder, '').includes('{{'))
    throw fieldError(field, `may contain only the placeholders ${known}`);
  try {
    FilterParser.parseString(renderFilter(template, { Username: 'a', UserDN: 'cn=a', UserAttr: 'cn' }));
  } catch (cause) {
    throw fieldError(field, 'must be an LDAP filter such as (uid={{.Username}})', { cause });
  }
  return template;
}

/** Builds the DN `attribute=name,base`, escaping the name (RFC 4514 §2.4). */
export function buildDn({ attribute, name, base }: { attribute: string; name: string; base: string }): string {
  return `${new DN().addPairRDN(attribute, name).toString()},${base}`;
}

/** Returns the leading CN of a DN, or the value unchanged if it does not start with one. */
export function extractCommonName(value: string): string {
  const [, name] = /^\s*cn\s*=((?:\\.|[^\\,+])*)/i.exec(value) ?? [];
  if (name === undefined) return value;
  // Decode hex and character escapes in a single pass, so that a decoded backslash cannot start another escape.
  return name
    .trim()
    .replaceAll(
      /(?:\\[0-9a-f]{2})+|\\(.)/gi,
      (hex, character: string | undefined) => character ?? Buffer.from(hex.replaceAll('\\', ''), 'hex').toString(),
    );
}
