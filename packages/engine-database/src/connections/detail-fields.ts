import { parseDuration, tryParseDuration } from '@lockstep/contract/duration';
import { fieldError } from '@lockstep/contract/errors';
import { parseBoolean } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import type { ConnectionPoolLimits } from './connection-pool.ts';

/** Default for `max_open_connections`, per node and database, as in Vault. */
const openConnectionsDefault = 4;
/** Upper bound of `max_open_connections`. */
const openConnectionsMax = 1_000;

/** Returns a connection setting as a string, empty if unset. Accepts numbers too, because Vault clients send both. */
export function readStringSetting(fields: JsonObject, name: string): string {
  const value = fields[name];
  if (value === undefined || value === null) return '';
  if (typeof value !== 'string' && typeof value !== 'number') throw fieldError(name, 'must be a string');
  return String(value);
}

export function readIntegerSetting(fields: JsonObject, name: string, defaultValue: number): number {
  const text = readStringSetting(fields, name);
  if (text === '') return defaultValue;
  if (!/^-?\d{1,15}$/.test(text)) throw fieldError(name, 'must be a whole number');
  return Number(text);
}

export function readBooleanSetting(fields: JsonObject, name: string): boolean {
  const value = fields[name];
  return value === undefined || value === null || value === '' ? false : parseBoolean(name, value);
}

/** Returns a duration in seconds. As in Vault, a negative duration is the same as none, which is 0. */
function readDurationSetting(fields: JsonObject, name: string): number {
  const value = fields[name] ?? 0;
  return (tryParseDuration(value) ?? 0) < 0 ? 0 : parseDuration(name, value);
}

/**
 * Parses the pool limits. As in Vault, a `max_idle_connections` of 0 means `max_open_connections`, and a negative value
 * means none. A negative `max_open_connections`, which is unlimited in Vault, selects `openConnectionsMax`.
 */
export function parsePoolLimits(fields: JsonObject): ConnectionPoolLimits {
  const requested =
    readIntegerSetting(fields, 'max_open_connections', openConnectionsDefault) || openConnectionsDefault;
  const openMax = requested < 0 ? openConnectionsMax : Math.min(requested, openConnectionsMax);
  const idleMax = readIntegerSetting(fields, 'max_idle_connections', 0) || openMax;
  return {
    openMax,
    idleMax: Math.max(0, Math.min(idleMax, openMax)),
    lifetimeSeconds: readDurationSetting(fields, 'max_connection_lifetime'),
  };
}
