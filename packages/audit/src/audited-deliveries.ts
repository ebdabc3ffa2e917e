import type { AuditedDelivery, AuditedRead } from '@lockstep/contract/implied-login';
import type { JsonObject } from '@lockstep/contract/json';
import type { AuditHasher } from './audit-hasher.ts';
import { serializeWithHashedValues } from './audited-data.ts';
import { replaceTokensWithHmacs } from './fingerprint-tokens.ts';
import { deliveredFieldCharsMax } from './limits.ts';

/** Serializes the `deliveries` of a response line. After `deliveredFieldCharsMax`, each secret has one HMAC of its JSON. */
export function serializeDeliveries(hasher: AuditHasher, deliveries: readonly AuditedDelivery[]): string {
  let leftChars = deliveredFieldCharsMax;
  const hashFields = (data: JsonObject): string => {
    const json = leftChars < 0 ? '' : serializeWithHashedValues(hasher, data, undefined, 'hashed');
    leftChars -= json.length;
    return leftChars < 0 ? `"${hasher.hashTextUncached(JSON.stringify(data))}"` : json;
  };
  const sanitize = (_: string, value: unknown): unknown =>
    typeof value === 'string' ? replaceTokensWithHmacs(hasher, value) : value;
  const toMembers = (plain: JsonObject): string => JSON.stringify(plain, sanitize).slice(1, -1);
  const serializeRead = ({ data, ...plain }: AuditedRead): string =>
    `{${toMembers(plain)}${data === undefined ? '' : `,"data":${hashFields(data)}`}}`;
  const serialize = ({ reads, ...plain }: AuditedDelivery): string =>
    `{${toMembers(plain)},"reads":[${reads.map(serializeRead).join()}]}`;
  return `[${deliveries.map(serialize).join()}]`;
}
