import { isAbsolute } from 'node:path';
import { z } from 'zod';
import { nonEmptyStringSchema } from '../../config-reader.ts';
import type { EnvironmentVariables } from '../../features/cluster/seals/seal-config.ts';

type StringMap = { readonly [name: string]: string };

export interface Pkcs11Config {
  /** The paths of the libraries that external keys may use, by name. */
  readonly libraries: ReadonlyMap<string, string>;
  /** The whole environment of a process that loads a library. */
  readonly environment: StringMap;
}

/** The node's other variables are withheld, because any of them can hold a PIN or another secret. */
const inheritedVariables: readonly string[] = ['HOME', 'LD_LIBRARY_PATH', 'PATH', 'SOFTHSM2_CONF', 'TMPDIR'];

export const pkcs11Keys: {
  readonly [Key in 'pkcs11_libraries' | 'pkcs11_environment']: z.ZodType<StringMap | undefined>;
} = {
  pkcs11_libraries: z
    .record(z.string(), nonEmptyStringSchema.refine(isAbsolute, 'must be an absolute path'), 'must be an object')
    .optional()
    .describe('Absolute paths of the PKCS#11 libraries that external keys may use, by name.'),
  pkcs11_environment: z
    .record(z.string(), nonEmptyStringSchema, 'must be an object')
    .optional()
    .describe(
      `Environment variables for PKCS#11 libraries, including a seal's. They inherit only ${inheritedVariables.map((name) => `\`${name}\``).join(', ')}.`,
    ),
};

export function toPkcs11Config(
  given: { readonly [Key in keyof typeof pkcs11Keys]?: StringMap | undefined },
  env: EnvironmentVariables,
): Pkcs11Config {
  const inherited = inheritedVariables.flatMap((name) => (env[name] === undefined ? [] : [[name, env[name]]]));
  return {
    libraries: new Map(Object.entries(given.pkcs11_libraries ?? {})),
    environment: { ...Object.fromEntries(inherited), ...given.pkcs11_environment },
  };
}
