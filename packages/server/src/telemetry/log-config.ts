import { LockstepError } from '@lockstep/contract/errors';
import type { z } from 'zod';
import { nonEmptyStringSchema, rejectConfigValue, withConfigErrorsAsZodIssues } from '../config-reader.ts';
import { type LogFormat, logFormats, parseLogFormat } from './log-format.ts';
import { type LogLevel, logLevels, parseLogLevel } from './log-levels.ts';

/** Log settings from one source. An undefined setting falls back to the next source. */
export interface LogConfig {
  readonly level?: LogLevel | undefined;
  readonly format?: LogFormat | undefined;
}

/** Unparsed values of `--log-level` and `--log-format`. */
export interface LogFlags {
  readonly logLevel?: string | undefined;
  readonly logFormat?: string | undefined;
}

const levelRule = `must be one of ${logLevels.join(', ')}`;
const formatRule = `must be one of ${logFormats.join(', ')}`;

export const logLevelSchema: z.ZodType<LogLevel, string> = nonEmptyStringSchema.transform(
  withConfigErrorsAsZodIssues((text) => parseLogLevel(text) ?? rejectConfigValue([], levelRule)),
);

export const logFormatSchema: z.ZodType<LogFormat, string> = nonEmptyStringSchema.transform(
  withConfigErrorsAsZodIssues((text) => parseLogFormat(text) ?? rejectConfigValue([], formatRule)),
);

/**
 * Reads the log settings from flags, then `LOCKSTEP_LOG_*`, then `VAULT_LOG_*`. As in Vault, they take precedence over
 * the configuration file.
 *
 * @throws {LockstepError} `invalid-input`, naming the flag or variable.
 */
export function readLogOverrides(flags: LogFlags, env: { readonly [name: string]: string | undefined }): LogConfig {
  const read = <T>(
    setting: string,
    flag: string | undefined,
    parse: (text: string) => T | undefined,
    rule: string,
  ): T | undefined => {
    const variable = [`LOCKSTEP_LOG_${setting}`, `VAULT_LOG_${setting}`].find((name) => env[name]);
    const text = flag ?? (variable === undefined ? undefined : env[variable]);
    if (text === undefined) return undefined;
    const value = parse(text);
    if (value !== undefined) return value;
    const source = flag === undefined ? variable : `--log-${setting.toLowerCase()}`;
    throw new LockstepError('invalid-input', `${source} ${rule}`);
  };
  return {
    level: read('LEVEL', flags.logLevel, parseLogLevel, levelRule),
    format: read('FORMAT', flags.logFormat, parseLogFormat, formatRule),
  };
}
