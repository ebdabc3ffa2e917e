import { parseDuration } from '@lockstep/contract/duration';
import { fieldError } from '@lockstep/contract/errors';
import { parseBoolean } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { openConnectionsDefault, openConnectionsMax } from '../limits.ts';
import type { ConnectionPoolLimits } from './connection-pool.ts';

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
  if (!/^-?\d{1,9}$/.test(text)) throw fieldError(name, 'must be a whole number');
  return Number(text);
}

export function readBooleanSetting(fields: JsonObject, name: string): boolean {
  const value = fields[name];
  return value === undefined || value === null || value === '' ? false : parseBoolean(name, value);
}

export function readDurationSetting(fields: JsonObject, name: string): number {
  const value = fields[name];
  return value === undefined || value === null ? 0 : parseDuration(name, value);
}

/**
 * Parses the pool limits. As in Vault, a `max_idle_connections` of 0 means `max_open_connections`, and a negative value
 * means none.
 */
export function parsePoolLimits(fields: JsonObject): ConnectionPoolLimits {
  const openMax = readIntegerSetting(fields, 'max_open_connections', openConnectionsDefault) || openConnectionsDefault;
  if (openMax < 1 || openMax > openConnectionsMax)
    throw fieldError('max_open_connections', `must be from 1 to ${openConnectionsMax}`);
  const idleMax = readIntegerSetting(fields, 'max_idle_connections', 0) || openMax;
  return {
    openMax,
    idleMax: Math.max(0, Math.min(idleMax, openMax)),
    lifetimeSeconds: readDurationSetting(fields, 'max_connection_lifetime'),
  };
}
