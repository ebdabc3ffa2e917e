// Parses the parameters of a source that is written to, such as an AWS session or an SSH certificate.
import type { SourceParameters } from './file-spec.ts';
import type { Setting } from './setting.ts';

/**
 * The writes that a source may send. `credentials` allows the keys of AWS and SSH roles, and `any` also allows
 * `parameters`. A service has `none`, because its owner's access is checked, and its policy derived, only for reads and
 * certificates.
 */
export type AllowedWrites = 'none' | 'credentials' | 'any';

const awsKeys = ['role_arn', 'role_session_name'];
const sshKeys = ['public_key', 'cert_type', 'valid_principals', 'key_id'];
export const parameterKeys: readonly string[] = [...awsKeys, ...sshKeys, 'parameters'];

/**
 * Returns the body of a source's write, or undefined if the source is read or is a PKI certificate.
 *
 * @param certificateKeys - The keys of a PKI role, of which some also apply to other roles.
 * @throws {ConfigError}
 */
export function parseParameters(
  source: Setting,
  certificateKeys: readonly string[],
  allowed: AllowedWrites,
): SourceParameters | undefined {
  const path = source.get('from').asText();
  const isSession = /\/(creds|sts)\/[^/]+$/.test(path);
  const first = [...parameterKeys, ...(isSession ? ['ttl'] : [])].map((key) => source.get(key).optional).find(Boolean);
  if (first === undefined) return undefined;
  if (allowed === 'none')
    first.fail('is not available to a service, which can only read this source; set it in the role');
  const others = source.get('parameters').optional;
  if (allowed !== 'any') others?.fail("is available only in an agent's configuration");
  if (path === 'svid' || /\?|\/$/.test(path)) first.fail('cannot be combined with svid, a folder or a query in from');
  const isSigned = /\/(issue|sign)\/[^/]+$/.test(path);
  const known = [...(isSession ? [...awsKeys, 'ttl'] : []), ...(isSigned ? [...sshKeys, 'ttl', 'key_type'] : [])];
  const given = source.asEntries().filter(([key]) => [...awsKeys, ...sshKeys, ...certificateKeys].includes(key));
  for (const [key, setting] of given) {
    if (!known.includes(key)) setting.fail('does not apply to this source; remove it, or move it to parameters');
    others?.get(key).optional?.fail('is set twice');
    if (key === 'ttl') setting.asSeconds(1);
  }
  const joined = given.map(
    ([key, value]) =>
      [
        key,
        value
          .asList()
          .map((item) => item.asText())
          .join(),
      ] as const,
  );
  return sortKeys([...joined, ...Object.entries(others === undefined ? {} : parseMapping(others))]);
}

function parseMapping(mapping: Setting): SourceParameters {
  const parseValue = (value: Setting): SourceParameters[string] => {
    if (value.isMapping) return parseMapping(value);
    return value.isText ? value.asText(/^/) : value.asOptionalList().map((item) => item.asText());
  };
  return sortKeys(mapping.asEntries().map(([key, value]) => [key, parseValue(value)]));
}

/** Sources share a value if their JSON is equal. */
function sortKeys(entries: readonly (readonly [string, SourceParameters[string]])[]): SourceParameters {
  return Object.fromEntries(entries.toSorted(([a], [b]) => (a < b ? -1 : 1)));
}
