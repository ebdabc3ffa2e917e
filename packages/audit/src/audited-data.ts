import { LockstepError } from '@lockstep/contract/errors';
import type { Json, JsonObject } from '@lockstep/contract/json';
import type { Fingerprints } from './fingerprint.ts';
import { dataDepthMax, valuesPerLineMax } from './limits.ts';

/**
 * Serializes `data` as JSON, replacing every string and byte array with its fingerprint (HMAC). Keys, numbers and
 * booleans are unchanged. After `valuesPerLineMax` values, each remaining array or object becomes a single fingerprint
 * of its JSON.
 *
 * @throws {LockstepError} `too-large` if the data is circular or nested deeper than `dataDepthMax`.
 */
export function auditedData(fingerprints: Fingerprints, data: Json | undefined): string {
  return new DataWriter(fingerprints).write(data, 0);
}

/**
 * Returns JSON with one fingerprint of the serialized data and its length. Throws `too-large` if the data is circular
 * or too deep.
 */
export function auditedAsOne(fingerprints: Fingerprints, data: JsonObject): string {
  const json = jsonOf(data);
  return JSON.stringify({ fingerprint: fingerprints.ofBytes(Buffer.from(json)), length: json.length });
}

function jsonOf(value: object): string {
  try {
    return JSON.stringify(value);
  } catch (cause) {
    throw new LockstepError('too-large', 'audit: data is circular or nested too deeply', { cause });
  }
}

class DataWriter {
  readonly #fingerprints: Fingerprints;
  #values = 0;

  constructor(fingerprints: Fingerprints) {
    this.#fingerprints = fingerprints;
  }

  /** Serializes one value. Accepts `unknown` so that a value of an unexpected type is never written unhashed. */
  write(value: unknown, depth: number): string {
    if (value === null || value === undefined) return 'null';
    switch (typeof value) {
      case 'string':
        return this.#quoted(this.#fingerprints.ofText(value));
      case 'boolean':
        return value ? 'true' : 'false';
      case 'number':
        return Number.isFinite(value) ? String(value) : 'null';
      case 'object':
        return this.#container(value, depth);
      case 'bigint':
        return this.#quoted(this.#fingerprints.ofText(value.toString()));
      default:
        throw new LockstepError('invalid-input', `audit: data contains a ${typeof value}`);
    }
  }

  #container(value: object, depth: number): string {
    if (depth >= dataDepthMax)
      throw new LockstepError('too-large', `audit: data is nested deeper than ${dataDepthMax} levels`);
    if (value instanceof Uint8Array) return this.#quoted(this.#fingerprints.ofBytes(value));
    if (this.#values >= valuesPerLineMax) return this.#asAWhole(value);
    return Array.isArray(value) ? this.#array(value, depth) : this.#object(value, depth);
  }

  #array(items: readonly unknown[], depth: number): string {
    const parts: string[] = [];
    for (const [at, item] of items.entries()) {
      if (this.#values >= valuesPerLineMax) {
        parts.push(this.#asAWhole(items.slice(at)));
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

  #asAWhole(value: object): string {
    return this.#quoted(this.#fingerprints.ofText(jsonOf(value)));
  }

  /** Quotes a fingerprint, which never needs JSON escaping. */
  #quoted(fingerprint: string): string {
    this.#values++;
    return `"${fingerprint}"`;
  }
}
