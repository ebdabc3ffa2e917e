import type { Json, JsonObject } from '@lockstep/client/client';
import { normalizeDnsName } from '@lockstep/contract/dns-name';

/** The fields with DNS names, by a field that only that kind of a public CA's objects has. */
const dnsFields: { readonly [marker: string]: readonly string[] } = {
  tsig_secret_set: ['tsig_name', 'tsig_algorithm'],
  allowed_cname_domains: ['allowed_domains', 'allowed_cname_domains'],
  pending_revocations: ['names'],
};

/** Returns the declared DNS names of a public CA's zone, role or certificate as the server stores them. */
export function normalizeDnsFields(declared: JsonObject, current: { readonly [field: string]: unknown }): JsonObject {
  const fields = Object.entries(dnsFields).flatMap(([marker, names]) => (marker in current ? names : []));
  return Object.fromEntries(
    fields.flatMap((field) => {
      const value = declared[field];
      return value === undefined ? [] : [[field, normalizeNames(value)]];
    }),
  );
}

function normalizeNames(value: Json): Json {
  if (Array.isArray(value)) return value.map(normalizeNames);
  if (typeof value !== 'string') return value;
  return value
    .split(',')
    .map((name) => normalizeDnsName(name.trim()))
    .join(',');
}
