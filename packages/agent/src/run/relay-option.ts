import type { Mapping } from '@lockstep/service/delivery/file-spec';
import {
  findUnknownRelayField,
  relayFieldNames,
  rolePathPattern,
  rolePathRule,
} from '@lockstep/service/delivery/parse-relay';
import { variableNamePattern } from '@lockstep/service/delivery/shell-syntax';
import { isTemplate, MappingError, parseTemplateOption } from './mappings.ts';

/**
 * Parses `NAME=PATH`, which sets a variable to a relay's URL, `NAME=PATH#FIELD` or `NAME=PATH#TEMPLATE`.
 *
 * @throws {MappingError}
 */
export function parseRelayOption(text: string): Mapping {
  const [, name = '', rolePath = '', suffix] = /^([^=]*)=([^#]*)(?:#(.*))?$/s.exec(text) ?? [];
  if (!variableNamePattern.test(name))
    throw new MappingError('--relay needs a variable and a path, as in DATABASE_URL=database/creds/shop');
  const origin = `--relay ${name}`;
  if (!rolePathPattern.test(rolePath)) throw new MappingError(`${origin}: the path must be ${rolePathRule}`);
  const mapping = { kind: 'relay', origin, declaredIn: 'option', name, rolePath } as const;
  if (suffix === undefined) return { ...mapping, format: undefined };
  const format = parseTemplateOption(isTemplate(suffix) ? suffix : `{{ ${suffix} }}`, origin);
  if (findUnknownRelayField(format) !== undefined)
    throw new MappingError(`${origin}: a relay has only the fields ${relayFieldNames.join(', ')}`);
  return { ...mapping, format };
}
