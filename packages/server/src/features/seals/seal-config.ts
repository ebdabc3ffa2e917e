import { dirname, resolve } from 'node:path';
import { sealsMax } from '@lockstep/seal/limits';
import { sealNamePattern } from '@lockstep/seal/seal-configuration';
import type { ConfiguredSeal, SealConfigEntry, SealKind } from '@lockstep/seal/seal-kind';
import * as kinds from '@lockstep/seal/seals';
import { z } from 'zod';
import {
  areUnique,
  checked,
  list,
  matching,
  nonEmptyString,
  readReferencedFile,
  reject,
  section,
} from '../../config-reader.ts';

export type Environment = SealConfigEntry['env'];

/** Context needed to parse the configuration, such as its file path and the environment variables. */
export interface ConfigContext {
  /** Path of the configuration file. Relative paths are resolved against its directory. */
  readonly file: string;
  readonly env: Environment;
  readonly isDev: boolean;
  readonly dataDirectory: string;
}

/**
 * Schema of `seal`: one entry or a list. Missing settings fall back to Vault's environment variables. A Shamir seal needs no
 * configuration, so it is left out of the result.
 */
export function sealsSchema(context: ConfigContext): z.ZodType<readonly ConfiguredSeal[]> {
  const all: readonly SealKind[] = Object.values(kinds);
  const entry = z.discriminatedUnion(
    'type',
    [
      section({ type: z.literal('shamir').describe('Type of the seal.') }).transform(() => undefined),
      ...all.map((kind) =>
        section({
          type: z.literal(kind.type).describe('Type of the seal.'),
          name: matching(sealNamePattern, 'at most 32 lowercase letters, digits and dashes')
            .nullish()
            .describe('Unique name of the seal. Default: its type.'),
          ...Object.fromEntries(
            Object.entries(kind.keys).map(([key, description]) => [
              key,
              nonEmptyString.optional().describe(description),
            ]),
          ),
        }).transform(
          checked(({ name, ...input }) => kind.configure(buildSealEntry(context, name ?? kind.type, input))),
        ),
      ),
    ],
    `must be ${['shamir', ...all.map(({ type }) => type)].join(', ')}`,
  );
  const countRule = `must be one seal, or a list of 1 to ${sealsMax}`;
  return z
    .union([entry, list(entry).min(1, countRule).max(sealsMax, countRule)], 'must be an object or a list')
    .prefault({ type: context.env['LOCKSTEP_SEAL_TYPE'] ?? context.env['VAULT_SEAL_TYPE'] ?? 'shamir' })
    .transform(
      checked((input) => {
        const seals = [input].flat().filter((seal) => seal !== undefined);
        return areUnique(seals.map(({ name }) => name))
          ? seals
          : reject([], 'must have a different name in each entry');
      }),
    );
}

function buildSealEntry(
  { file, env, isDev, dataDirectory }: ConfigContext,
  name: string,
  input: { readonly [key: string]: string | undefined },
): SealConfigEntry {
  const refuse = (key: string, rule: string): never => reject([key], rule);
  const setting: SealConfigEntry['setting'] = (key, ...variables) =>
    input[key] ?? variables.map((variable) => env[variable]).find(Boolean);
  return {
    name,
    isDev,
    dataDirectory,
    env,
    setting,
    required: (key, variable) =>
      setting(key, variable) ?? refuse(key, `must be set here or in the environment variable ${variable}`),
    file: (key, variable) => {
      const path = setting(key, ...(variable === undefined ? [] : [variable]));
      return path === undefined ? undefined : readReferencedFile(file, path, [key]);
    },
    path: (key) => resolve(dirname(file), input[key] ?? refuse(key, 'must be a non-empty string')),
    refuse,
  };
}
