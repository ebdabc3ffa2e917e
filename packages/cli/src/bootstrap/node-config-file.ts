import type { JsonObject } from '@lockstep/client/client';
import { LockstepError } from '@lockstep/contract/errors';
import { readConfigFile } from '@lockstep/server/node/config-file';
import { isObject } from '../api.ts';
import { createLocalError } from '../failure.ts';

/** Reads a node configuration in JSON or YAML, without validating its settings. Throws a local `CliError`. */
export function readNodeConfigFile(file: string): JsonObject {
  try {
    const config = readConfigFile(file);
    if (isObject(config)) return config;
  } catch (error) {
    throw error instanceof LockstepError ? createLocalError(error.message) : error;
  }
  throw createLocalError(`${file} is not a valid configuration: it must be an object`);
}
