import { z } from 'zod';
import { rejectConfigValue, withConfigErrorsAsZodIssues } from '../../config-reader.ts';

/** OpenSSL's name of each TLS group, by its name in OpenBao, which is that of Go's `tls.CurveID`. */
const groupsByName: ReadonlyMap<string, string> = new Map([
  ['CurveP256', 'P-256'],
  ['CurveP384', 'P-384'],
  ['CurveP521', 'P-521'],
  ['MLKEM1024', 'MLKEM1024'],
  ['SecP256r1MLKEM768', 'SecP256r1MLKEM768'],
  ['SecP384r1MLKEM1024', 'SecP384r1MLKEM1024'],
  ['X25519', 'X25519'],
  ['X25519MLKEM768', 'X25519MLKEM768'],
]);

/**
 * Schema of `tls_key_exchange_preferences`. Its result is an OpenSSL group list (SSL_CTX_set1_groups_list(3)), or
 * undefined for an empty list, which keeps the host's groups.
 */
export const keyExchangePreferencesSchema: z.ZodType<string | undefined> = z
  .array(z.string('must be a string'), 'must be a list')
  .transform(withConfigErrorsAsZodIssues((names) => formatGroupList([...new Set(names)].map(parseGroup))));

function parseGroup(name: string): string {
  const supported = [...groupsByName.keys()].join(' ');
  return (
    groupsByName.get(name) ??
    rejectConfigValue([], `value ${JSON.stringify(name)} not supported, please select from [${supported}]`)
  );
}

/**
 * Puts the post-quantum groups in a tuple before the others, which gives OpenBao's selection. OpenSSL uses the first
 * tuple that the client supports, and within it prefers a group for which the client has sent a key share.
 */
function formatGroupList(groups: readonly string[]): string | undefined {
  const isPostQuantum = (group: string): boolean => group.includes('MLKEM');
  const tuples = [groups.filter(isPostQuantum), groups.filter((group) => !isPostQuantum(group))];
  return groups.length === 0 ? undefined : tuples.flatMap((tuple) => tuple.join(':') || []).join('/');
}
