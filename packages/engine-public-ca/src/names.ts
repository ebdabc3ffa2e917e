// The fields and the list handler for the names of a mount's objects.
import { withCanonicalForm } from '@lockstep/contract/canonical';
import type { Call, Decision } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type FieldSpec, textField } from '@lockstep/contract/fields';
import { listPage, type PageRequest } from '@lockstep/contract/list-page';
import { parseHostOrEmail } from '@lockstep/x509/hostnames';
import { normalizeDnsName } from '@lockstep/contract/dns-name';
import { parseDnsServer } from './dns/names.ts';
import { nameLengthMax } from './limits.ts';

/** Maximum names in a list response without a limit. */
const listedMax = 10_000;

const segment = `[a-z0-9][a-z0-9._-]{0,${nameLengthMax - 1}}`;
const segmentRule = `at most ${nameLengthMax} lower-case letters, digits, ".", "_" and "-"`;

/** Declares a required text field whose value must pass `isValid`. `rule` completes "must …". */
export function createCheckedField(
  description: string,
  isValid: (text: string) => boolean,
  rule: string,
): FieldSpec<string> {
  const spec = textField({ description, required: true });
  const parse = (field: string, raw: unknown): string => {
    const text = spec.parse(field, raw);
    if (!isValid(text)) throw fieldError(field, `must ${rule}`);
    return text;
  };
  return { ...spec, parse };
}

export function createNameField(noun: string): FieldSpec<string> {
  const pattern = new RegExp(`^${segment}$`);
  return createCheckedField(`Name of the ${noun}`, (text) => pattern.test(text), `have ${segmentRule}`);
}

const certificateNamePattern = new RegExp(`^${segment}/${segment}$`);

export const certificateNameField: FieldSpec<string> = createCheckedField(
  'The role and the name of the certificate, as ROLE/NAME',
  (text) => certificateNamePattern.test(text),
  `be ROLE/NAME, each with ${segmentRule}`,
);

/**
 * Makes a list field accept only host names, and return each once, normalized. An internationalized name must be in
 * Punycode, so that a policy's constraint sees the same spelling as the CA.
 */
export function withHostNames(
  spec: FieldSpec<readonly string[] | undefined>,
  { allowsWildcards }: { readonly allowsWildcards: boolean },
): FieldSpec<readonly string[] | undefined> {
  const parse = (field: string, raw: unknown): readonly string[] => {
    const names = spec.parse(field, raw)?.map(normalizeDnsName) ?? [];
    for (const name of names) {
      const parsed = parseHostOrEmail(name);
      const isAllowedKind = parsed?.kind === 'host' || (allowsWildcards && parsed?.kind === 'wildcard');
      if (parsed?.name === name && isAllowedKind) continue;
      const example = allowsWildcards ? 'shop.example.com or *.example.com' : 'example.com, without a wildcard';
      throw fieldError(field, `must have only ASCII host names such as ${example}, but has ${JSON.stringify(name)}`);
    }
    return [...new Set(names)];
  };
  return withCanonicalForm({ ...spec, parse }, normalizeDnsName);
}

/** Throws `invalid-input` for `field` unless each of `servers` is a host with an optional port. */
export function checkDnsServers(field: string, servers: readonly string[]): void {
  if (servers.some((server) => parseDnsServer(server) === undefined))
    throw fieldError(field, 'must name a DNS server as HOST or HOST:PORT, such as ns1.example.com');
}

/** Reports whether two lists without duplicates have the same names. */
export function hasSameNames(one: readonly string[], other: readonly string[]): boolean {
  return one.length === other.length && one.every((name) => other.includes(name));
}

/** Returns the handler that lists the names under `prefix`. It throws `not-found` if there are none, as Vault does. */
export function listNames(prefix: string): (call: Call, page: PageRequest) => Promise<Decision<never>> {
  return async (call, page) => {
    const keys = await listPage(call.state, prefix, page, listedMax);
    if (keys.length === 0) throw new LockstepError('not-found', '');
    return { reply: { data: { keys } } };
  };
}
