import type { AuditedDelivery, AuditedRead } from '@lockstep/contract/implied-login';
import type { JsonObject } from '@lockstep/contract/json';
import type { AuditHasher } from './audit-hasher.ts';
import { serializeWithHashedValues } from './audited-data.ts';
import { replaceTokensWithHmacs } from './fingerprint-tokens.ts';

/**
 * Maximum characters for the HMACs of single fields in the line of a delivery, so that the line usually fits a
 * datagram.
 */
const deliveredFieldCharsMax = 16 * 1024;
/** The HMACs of more fields than this exceed that limit. */
const deliveredFieldsMax = 256;

/**
 * Serializes the `deliveries` of a response line. After `deliveredFieldCharsMax`, each secret has one HMAC of its JSON.
 */
export function serializeDeliveries(hasher: AuditHasher, deliveries: readonly AuditedDelivery[]): string {
  let leftChars = deliveredFieldCharsMax;
  const hashFields = ({ fields, json }: NonNullable<AuditedRead['data']>): string => {
    // Commas separate the values, so a secret with many cannot fit. Hashing each of its values would block the thread.
    const mayFit = leftChars > 0 && json.split(',', deliveredFieldsMax + 1).length <= deliveredFieldsMax;
    const hashed = mayFit ? serializeWithHashedValues(hasher, fields, undefined, 'all') : '';
    leftChars -= hashed.length;
    return mayFit && leftChars >= 0 ? hashed : `"${hasher.hashTextUncached(json)}"`;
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
