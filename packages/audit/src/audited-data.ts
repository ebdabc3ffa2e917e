import { LockstepError } from '@lockstep/contract/errors';
import type { Fields } from '@lockstep/contract/fields';
import { type Json, type JsonObject, isRawNumber } from '@lockstep/contract/json';
import { isSecretField, type SecretDeclarations, type UserDataLocation } from '@lockstep/contract/secret-fields';
import { replaceTokensWithHmacs } from './fingerprint-tokens.ts';
import type { AuditHasher } from './audit-hasher.ts';
import { auditedDataCharsMax, hashedValuesPerLineMax, unauthenticatedAuditFieldLengthMax } from './limits.ts';

/** Maximum nesting depth of audited data: the listeners' JSON limit (64) plus a few levels added by engines. */
export const auditDataDepthMax = 72;
/** Maximum hashed fields in an unauthenticated request's data. Every login has fewer. */
export const unauthenticatedAuditFieldsMax = 8;
/** Maximum values per request or response that enter the HMAC cache, so that a long list does not evict all entries. */
export const cachedHmacsPerAuditLineMax = 64;

/** The fields that a mount excludes from hashing, in its requests or in its responses. */
export interface UnhashedAuditFields {
  /** The mount's engine. Its secret fields are hashed even if `keys` lists them. */
  readonly engine: SecretDeclarations;
  readonly keys: readonly string[];
}

/** How a field's strings are logged. All values nested in a `secret` field are secret too. */
type Exposure = 'hashed' | 'plain' | 'secret';

/**
 * Matches private keys, such as in a PEM bundle or a base64 PKCS #12 file, and the password in a URL or connection
 * string.
 */
const secretText = /PRIVATE KEY|^MI(?:.{4}IBAz|.{6}AQMw)|:[^\s:@/]+@|password=/i;

/**
 * Serializes `data` as JSON, replacing every string and byte array with its fingerprint (HMAC). Property names and
 * booleans are unchanged. After `hashedValuesPerLineMax` values, each remaining array or object becomes a single
 * fingerprint of its JSON. After `auditedDataCharsMax` characters, an object's remaining fields become one field,
 * `fingerprint`.
 *
 * @param nonHmac - Fields whose values are not hashed. As in Vault, a name matches at any depth.
 * @param userData - The part whose numbers are hashed too. Elsewhere, only the value of a secret field is.
 * @throws {LockstepError} `too-large` if the data is circular or nested deeper than `auditDataDepthMax`.
 */
export function serializeWithHashedValues(
  fingerprints: AuditHasher,
  data: Json | undefined,
  nonHmac?: UnhashedAuditFields,
  userData?: UserDataLocation,
): string {
  return new DataWriter(fingerprints, nonHmac, userData).write(data, 0, 'hashed');
}

/**
 * Like {@link serializeWithHashedValues}, for an authenticated request. The fields that its route declares are always
 * logged, so that a client cannot displace them with others.
 */
export function serializeRequestData(
  fingerprints: AuditHasher,
  data: JsonObject,
  nonHmac: UnhashedAuditFields | undefined,
  declaredFields: Fields | undefined,
): string {
  return new DataWriter(fingerprints, nonHmac, 'all', declaredFields).write(data, 0, 'hashed');
}

/**
 * Like {@link serializeWithHashedValues}, with a bounded size. Each array or object becomes a single fingerprint. If a
 * field is left out, `fingerprint` has the HMAC of all the data.
 *
 * @param nonHmac - Fields that are not hashed if they are short strings.
 * @param userData - If set, numbers are hashed.
 * @param requestFields - For a request, the fields that its route declares. Any other name could be a mistyped secret.
 */
export function serializeTopLevelFields(
  fingerprints: AuditHasher,
  data: JsonObject,
  nonHmac: UnhashedAuditFields | undefined,
  { userData, requestFields }: { readonly userData?: UserDataLocation | undefined; readonly requestFields?: Fields },
): string {
  const logged = new Map<string, Json>();
  for (const name of nonHmac?.keys ?? []) {
    const value = data[name];
    const isShort = typeof value === 'string' && value.length <= unauthenticatedAuditFieldLengthMax;
    if (isShort && getExposure(nonHmac, name) === 'plain') logged.set(name, redactText(fingerprints, value));
  }
  const others = Object.keys(data).filter((name) => data[name] !== undefined && !logged.has(name));
  const named = others
    .filter((name) => requestFields === undefined || Object.hasOwn(requestFields, name))
    .slice(0, unauthenticatedAuditFieldsMax);
  for (const name of named) {
    const value = data[name] ?? null;
    const isPlainNumber =
      typeof value === 'number' && userData === undefined && !isSecretField(nonHmac?.engine ?? {}, name);
    if (value === null || typeof value === 'boolean' || isPlainNumber) logged.set(name, value);
    else logged.set(name, fingerprints.hashTextUncached(typeof value === 'string' ? value : stringify(value)));
  }
  if (named.length < others.length) logged.set('fingerprint', fingerprints.hashTextUncached(stringify(data)));
  return JSON.stringify(Object.fromEntries(logged));
}

function getExposure(nonHmac: UnhashedAuditFields | undefined, name: string): Exposure {
  if (nonHmac === undefined || nonHmac.keys.length === 0) return 'hashed';
  if (isSecretField(nonHmac.engine, name)) return 'secret';
  return nonHmac.keys.includes(name) ? 'plain' : 'hashed';
}

/** Returns the text to log for a field that is excluded from hashing. Recognizable secrets are still hashed. */
function redactText(fingerprints: AuditHasher, text: string): string {
  return secretText.test(text) ? fingerprints.hashText(text) : replaceTokensWithHmacs(fingerprints, text);
}

function stringify(value: unknown): string {
  try {
    return JSON.stringify(value);
  } catch (cause) {
    throw new LockstepError('too-large', 'audit: data is circular or nested too deeply', { cause });
  }
}

class DataWriter {
  readonly #fingerprints: AuditHasher;
  readonly #nonHmac: UnhashedAuditFields | undefined;
  readonly #userData: UserDataLocation | undefined;
  readonly #declaredFields: Fields | undefined;
  /** Whether the current value is part of `#userData`. */
  #hashesNumbers: boolean;
  #values = 0;
  #chars = 0;

  constructor(
    fingerprints: AuditHasher,
    nonHmac: UnhashedAuditFields | undefined,
    userData: UserDataLocation | undefined,
    declaredFields?: Fields,
  ) {
    this.#declaredFields = declaredFields;
    this.#userData = userData;
    this.#hashesNumbers = userData === 'all';
    this.#nonHmac = nonHmac;
    this.#fingerprints = fingerprints;
  }

  get #isFull(): boolean {
    return this.#values >= hashedValuesPerLineMax || this.#chars >= auditedDataCharsMax;
  }

  /** Serializes one value. Values of unexpected types are never written in plain text. */
  write(value: unknown, depth: number, exposure: Exposure): string {
    if (value === null || value === undefined) return this.#literal('null');
    if (isRawNumber(value)) return this.#number(value.rawJSON, exposure);
    switch (typeof value) {
      case 'string':
        if (exposure !== 'plain') return this.#quote(this.#hashText(value));
        return this.#plainText(value, depth);
      case 'boolean':
        return this.#literal(value ? 'true' : 'false');
      case 'number':
        return Number.isFinite(value) ? this.#number(String(value), exposure) : this.#literal('null');
      case 'object':
        return this.#container(value, depth, exposure);
      case 'bigint':
        return this.#quote(this.#fingerprints.hashText(value.toString()));
      default:
        throw new LockstepError('invalid-input', `audit: data contains a ${typeof value}`);
    }
  }

  /** Hashes a text that does not fit. Other fields cannot use up the space of a top-level one. */
  #plainText(text: string, depth: number): string {
    const usedChars = depth === 1 ? 0 : this.#chars;
    if (usedChars + text.length > auditedDataCharsMax) return this.#quote(this.#hashText(text));
    this.#values++;
    this.#chars += text.length;
    return JSON.stringify(redactText(this.#fingerprints, text));
  }

  #number(text: string, exposure: Exposure): string {
    return this.#hashesNumbers && exposure !== 'plain' ? this.#quote(this.#hashText(text)) : this.#literal(text);
  }

  /** Counts a value that is logged as it is, with its comma. */
  #literal(json: string): string {
    this.#chars += json.length + 1;
    return json;
  }

  #container(value: object, depth: number, exposure: Exposure): string {
    if (depth >= auditDataDepthMax)
      throw new LockstepError('too-large', `audit: data is nested deeper than ${auditDataDepthMax} levels`);
    if (value instanceof Uint8Array) return this.#quote(this.#fingerprints.hashBytes(value));
    if (this.#isFull) return this.#fingerprintWhole(value);
    // An empty array or object also takes space.
    this.#chars += '[],'.length;
    return Array.isArray(value) ? this.#array(value, depth, exposure) : this.#object(value, depth, exposure);
  }

  #array(items: readonly unknown[], depth: number, exposure: Exposure): string {
    if (exposure !== 'plain' && this.#isLongTextList(items)) {
      this.#values += items.length;
      return this.#fingerprints.hashList(items);
    }
    const parts: string[] = [];
    for (const [index, item] of items.entries()) {
      if (this.#isFull) {
        parts.push(this.#fingerprintWhole(items.slice(index)));
        break;
      }
      parts.push(this.write(item, depth + 1, exposure));
    }
    return `[${parts.join(',')}]`;
  }

  /** Reports whether an array holds only strings, too many for the cache of single values, and all fit in the line. */
  #isLongTextList(items: readonly unknown[]): items is readonly string[] {
    return (
      items.length > cachedHmacsPerAuditLineMax &&
      this.#values + items.length <= hashedValuesPerLineMax &&
      items.findIndex((item) => typeof item !== 'string') === -1
    );
  }

  #object(value: object, depth: number, outer: Exposure): string {
    let json = '';
    let omitted: unknown[] | undefined;
    for (const [name, member] of Object.entries(value)) {
      if (member === undefined) continue;
      const exposure = outer === 'secret' ? outer : getExposure(this.#nonHmac, name);
      const quotedName = JSON.stringify(name);
      if (this.#chars + quotedName.length > auditedDataCharsMax && !(depth === 0 && this.#isExpected(name, exposure))) {
        omitted ??= [];
        omitted.push(name, member);
        continue;
      }
      this.#chars += quotedName.length;
      if (depth === 0 && typeof this.#userData === 'object') this.#hashesNumbers = name === this.#userData.field;
      const logged = this.#convertSecretToText(name, member);
      json += `${json === '' ? '{' : ','}${quotedName}:${this.write(logged, depth + 1, exposure)}`;
    }
    if (omitted !== undefined) json += `${json === '' ? '{' : ','}"fingerprint":${this.#fingerprintWhole(omitted)}`;
    return json === '' ? '{}' : `${json}}`;
  }

  /** Reports whether the route or the mount names a top-level field. */
  #isExpected(name: string, exposure: Exposure): boolean {
    return exposure === 'plain' || Object.hasOwn(this.#declaredFields ?? {}, name);
  }

  /** Returns a secret that is not a string as text, so that it is hashed. Returns other values unchanged. */
  #convertSecretToText(name: string, value: unknown): unknown {
    // Hash MFA passcodes as a whole, because a client may send one as a number or as a property name.
    if (name === 'mfa_payload') return stringify([value]);
    // A text field accepts a number, such as a password of digits.
    if (typeof value !== 'number' && !isRawNumber(value)) return value;
    return isSecretField(this.#nonHmac?.engine ?? {}, name) ? JSON.stringify(value) : value;
  }

  #hashText(value: string): string {
    return this.#values < cachedHmacsPerAuditLineMax
      ? this.#fingerprints.hashText(value)
      : this.#fingerprints.hashTextReadOnly(value);
  }

  #fingerprintWhole(value: object): string {
    return this.#quote(this.#fingerprints.hashText(stringify(value)));
  }

  /** Puts an HMAC string in quotes. It never needs JSON escaping. */
  #quote(fingerprint: string): string {
    this.#values++;
    this.#chars += fingerprint.length;
    return `"${fingerprint}"`;
  }
}
