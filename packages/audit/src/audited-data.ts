import { LockstepError } from '@lockstep/contract/errors';
import { type Json, type JsonObject, isRawNumber } from '@lockstep/contract/json';
import type { AuditHasher } from './fingerprint.ts';
import { auditDataDepthMax, hashedValuesPerLineMax } from './limits.ts';

/**
 * Serializes `data` as JSON, replacing every string and byte array with its fingerprint (HMAC). Property names, numbers
 * and booleans are unchanged. After `hashedValuesPerLineMax` values, each remaining array or object becomes a single
 * fingerprint of its JSON.
 *
 * @throws {LockstepError} `too-large` if the data is circular or nested deeper than `auditDataDepthMax`.
 */
export function fingerprintValues(fingerprints: AuditHasher, data: Json | undefined): string {
  return new DataWriter(fingerprints).write(data, 0);
}

/**
 * Returns a JSON object with the fingerprint (HMAC) and the length of the serialized data. Throws `too-large` if the
 * data is circular or nested too deeply.
 */
export function fingerprintWholeObject(fingerprints: AuditHasher, data: JsonObject): string {
  const json = stringify(data);
  return JSON.stringify({ fingerprint: fingerprints.hashBytes(Buffer.from(json)), length: json.length });
}

function stringify(value: object): string {
  try {
    return JSON.stringify(value);
  } catch (cause) {
    throw new LockstepError('too-large', 'audit: data is circular or nested too deeply', { cause });
  }
}

class DataWriter {
  readonly #fingerprints: AuditHasher;
  #values = 0;

  constructor(fingerprints: AuditHasher) {
    this.#fingerprints = fingerprints;
  }

  /** Serializes one value. Values of unexpected types are never written in plain text. */
  write(value: unknown, depth: number): string {
    if (value === null || value === undefined) return 'null';
    if (isRawNumber(value)) return value.rawJSON;
    switch (typeof value) {
      case 'string':
        return this.#quote(this.#fingerprints.hashText(value));
      case 'boolean':
        return value ? 'true' : 'false';
      case 'number':
        return Number.isFinite(value) ? String(value) : 'null';
      case 'object':
        return this.#container(value, depth);
      case 'bigint':
        return this.#quote(this.#fingerprints.hashText(value.toString()));
      default:
        throw new LockstepError('invalid-input', `audit: data contains a ${typeof value}`);
    }
  }

  #container(value: object, depth: number): string {
    if (depth >= auditDataDepthMax)
      throw new LockstepError('too-large', `audit: data is nested deeper than ${auditDataDepthMax} levels`);
    if (value instanceof Uint8Array) return this.#quote(this.#fingerprints.hashBytes(value));
    if (this.#values >= hashedValuesPerLineMax) return this.#fingerprintWhole(value);
    return Array.isArray(value) ? this.#array(value, depth) : this.#object(value, depth);
  }

  #array(items: readonly unknown[], depth: number): string {
    const parts: string[] = [];
    for (const [index, item] of items.entries()) {
      if (this.#values >= hashedValuesPerLineMax) {
        parts.push(this.#fingerprintWhole(items.slice(index)));
        break;
      }
      parts.push(this.write(item, depth + 1));
    }
    return `[${parts.join(',')}]`;
  }

  #object(value: object, depth: number): string {
    let json = '';
    for (const [name, member] of Object.entries(value)) {
      if (member === undefined) continue;
      json += `${json === '' ? '{' : ','}${JSON.stringify(name)}:${this.write(member, depth + 1)}`;
    }
    return json === '' ? '{}' : `${json}}`;
  }

  #fingerprintWhole(value: object): string {
    return this.#quote(this.#fingerprints.hashText(stringify(value)));
  }

  /** Puts an HMAC string in quotes. It never needs JSON escaping. */
  #quote(fingerprint: string): string {
    this.#values++;
    return `"${fingerprint}"`;
  }
}
