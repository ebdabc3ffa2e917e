import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { parseConfig } from '../../config-reader.ts';
import { readConfigFile } from './config-file.ts';
import {
  createDevModeAndDataDirSchema,
  createDynamicMembershipSchema,
  createStaticMembershipSchema,
} from './config-schema.ts';
import { type LogConfig, type LogFlags, readLogOverrides } from '../../telemetry/log-config.ts';
import type { NodeConfig, ConfigSource, StartConfig } from './config.ts';

/** Reads the configuration of a node with a static member list. */
export function readConfig(file: string): NodeConfig {
  const start = readStartConfig(file);
  if (start.kind === 'configured') return start.config;
  throw new LockstepError('invalid-input', `${file}: members must be a list`);
}

/**
 * Reads a node's configuration. Relative paths are resolved against the file, and `overrides` take precedence.
 *
 * @throws {LockstepError} `invalid-input` naming the unknown key or invalid value.
 */
export function readStartConfig(
  source: ConfigSource,
  overrides: { readonly joinTokenFile?: string | undefined } = {},
): StartConfig {
  const { file, content } = typeof source === 'string' ? { file: source, content: readConfigFile(source) } : source;
  const context = parseConfig(createDevModeAndDataDirSchema(file, process.env), content, file);
  if (!isObject(content) || content['members'] === undefined) {
    const config = parseConfig(createDynamicMembershipSchema(context), content, file);
    return { kind: 'dynamic', config: { ...config, joinTokenFile: overrides.joinTokenFile ?? config.joinTokenFile } };
  }
  if (overrides.joinTokenFile !== undefined)
    throw new LockstepError('invalid-input', `${file}: members must not be given where the node is to join by a token`);
  return { kind: 'configured', config: parseConfig(createStaticMembershipSchema(context), content, file) };
}

/** Reads the log settings that take precedence over the configuration file. */
export function readLogFlagsAndEnvironment(flags: LogFlags): LogConfig {
  return readLogOverrides(flags, process.env);
}
