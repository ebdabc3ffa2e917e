import { isObject } from '@lockstep/contract/fields';
import { sealsMax } from '@lockstep/seal/limits';
import { sealNameShape } from '@lockstep/seal/seal-configuration';
import type { ConfiguredSeal, SealEntry, SealKind } from '@lockstep/seal/seal-kind';
import * as kinds from '@lockstep/seal/seals';
import type { ConfigReader } from '../../node/config-reader.ts';

export type Environment = SealEntry['env'];

interface SealReader {
  readonly read: ConfigReader;
  readonly env: Environment;
  readonly isDev: boolean;
  readonly dataDirectory: string;
}

/**
 * Reads `seal`: one, or a list of them. What a seal's entry leaves out is taken from the environment, by the names that Vault's users
 * have set. Where there is no `seal` at all, `VAULT_SEAL_TYPE` says which; otherwise operators unseal by shares, which needs no entry.
 */
export function readSeals(from: SealReader, raw: unknown): readonly ConfiguredSeal[] {
  const { read, env } = from;
  const type = env['LOCKSTEP_SEAL_TYPE'] ?? env['VAULT_SEAL_TYPE'] ?? 'shamir';
  const entries: readonly unknown[] = raw === undefined ? [{ type }] : Array.isArray(raw) ? raw : [raw];
  if (entries.length === 0 || entries.length > sealsMax)
    read.refuse('seal', `must be one, or a list of 1 to ${sealsMax}`);
  const seals = entries.flatMap((entry, at) => readSeal(from, entry, Array.isArray(raw) ? `seal[${at}]` : 'seal'));
  if (new Set(seals.map(({ name }) => name)).size !== seals.length)
    read.refuse('seal', 'must have a different name in each entry');
  return seals;
}

function readSeal(from: SealReader, raw: unknown, at: string): readonly ConfiguredSeal[] {
  const { read } = from;
  const type = isObject(raw) ? raw['type'] : undefined;
  if (type === 'shamir') {
    read.object(raw, at, ['type']);
    return [];
  }
  const all: readonly SealKind[] = Object.values(kinds);
  const kind = all.find((one) => one.type === type);
  if (kind === undefined)
    return read.refuse(`${at}.type`, `must be ${['shamir', ...all.map((one) => one.type)].join(', ')}`);
  return [kind.configure(entryOf(from, { raw, at, kind }))];
}

function entryOf(
  { read, env, isDev, dataDirectory }: SealReader,
  { raw, at, kind }: { readonly raw: unknown; readonly at: string; readonly kind: SealKind },
): SealEntry {
  const given = read.object(raw, at, ['type', 'name', ...kind.keys]);
  const nameRule = 'at most 32 small letters, digits and dashes';
  const refuse = (key: string, rule: string): never => read.refuse(`${at}.${key}`, rule);
  const setting: SealEntry['setting'] = (key, ...variables) => {
    if (given[key] !== undefined) return read.text(given[key], `${at}.${key}`);
    const variable = variables.find((name) => (env[name] ?? '') !== '');
    return variable === undefined ? undefined : env[variable];
  };
  return {
    name: read.match(given['name'] ?? kind.type, `${at}.name`, sealNameShape, nameRule),
    isDev,
    dataDirectory,
    env,
    setting,
    required: (key, variable) =>
      setting(key, variable) ?? refuse(key, `must be given, here or by the environment's ${variable}`),
    file: (key, variable) => {
      const path = setting(key, ...(variable === undefined ? [] : [variable]));
      return path === undefined ? undefined : read.file(path, `${at}.${key}`);
    },
    path: (key) => read.path(given[key], `${at}.${key}`),
    refuse,
  };
}
