import { DN, Filter, FilterParser } from 'ldapts';
import { fieldError } from '@lockstep/contract/errors';

/** What stands for itself in the filters that operators write. */
interface Named {
  readonly Username: string;
  readonly UserDN: string;
  readonly UserAttr: string;
}

export const defaultUserFilter = '({{.UserAttr}}={{.Username}})';

const placeholder = /\{\{\s*\.(\w+)\s*\}\}/g;

/** The filter with what it names put in, each escaped (RFC 4515 §3), so that no name says more than itself. */
export function renderFilter(template: string, named: Partial<Named>): string {
  return template.replaceAll(placeholder, (_all, name: string) => {
    const value = Object.entries(named).find(([key]) => key === name)?.[1];
    return Filter.escape(value ?? '');
  });
}

/** Refuses a filter that names what there is not, or that no directory would understand. */
export function requireFilter(field: string, template: string, names: readonly (keyof Named)[]): string {
  const known = names.map((name) => `{{.${name}}}`).join(', ');
  const strange = [...template.matchAll(placeholder)].find(([, name = '']) => !names.some((one) => one === name));
  if (strange !== undefined || template.replaceAll(placeholder, '').includes('{{'))
    throw fieldError(field, `may name ${known} and nothing else in braces`);
  try {
    FilterParser.parseString(renderFilter(template, { Username: 'a', UserDN: 'cn=a', UserAttr: 'cn' }));
  } catch (cause) {
    throw fieldError(field, 'is no filter such as (uid={{.Username}})', { cause });
  }
  return template;
}

/** `attribute=name` in front of `base` (RFC 4514 §2.4). */
export function dnOf({ attribute, name, base }: { attribute: string; name: string; base: string }): string {
  return `${new DN().addPairRDN(attribute, name).toString()},${base}`;
}

/** The name in front of a group's address, or the value itself where it is none. */
export function commonName(value: string): string {
  const [, name] = /^\s*cn\s*=((?:\\.|[^\\,+])*)/i.exec(value) ?? [];
  if (name === undefined) return value;
  // One pass: an escaped backslash must not start another escape.
  return name
    .trim()
    .replaceAll(
      /(?:\\[0-9a-f]{2})+|\\(.)/gi,
      (hex, character: string | undefined) => character ?? Buffer.from(hex.replaceAll('\\', ''), 'hex').toString(),
    );
}
