import { z } from 'zod';
import { parseConfig } from '../config-reader.ts';
import { createLogger, type RootLogger, toErrorLogFields } from '../telemetry/log.ts';
import { type LogConfig, logLevelSchema } from '../telemetry/log-config.ts';
import type { ConfigSource, StartConfig } from './config/config.ts';
import { readConfigFile } from './config/config-file.ts';

/** Creates the logger of a node process, which writes to standard error. */
export function createNodeLogger(start: StartConfig, overrides: LogConfig, wallMs: () => number): RootLogger {
  return createLogger({
    node: start.kind === 'configured' ? start.config.node.name : start.config.name,
    level: overrides.level ?? start.config.log?.level,
    format: overrides.format ?? start.config.log?.format,
    wallMs,
    write: (line) => process.stderr.write(line),
  });
}

/**
 * Rereads `log_level` from the configuration. As in Vault, a level in the file now takes precedence over flags and
 * environment variables. If the file is invalid, logs an error and keeps the current levels.
 */
export function reloadLogLevel(log: RootLogger, readSource: () => ConfigSource, overrides: LogConfig): void {
  try {
    const source = readSource();
    const { file, content } = typeof source === 'string' ? { file: source, content: readConfigFile(source) } : source;
    const configured = parseConfig(z.object({ log_level: logLevelSchema.nullish() }), content, file).log_level;
    log.levels.reconfigure(configured ?? overrides.level ?? 'info');
    log.info('log-level-reloaded', { to: log.levels.configured });
  } catch (error) {
    log.error('log-level-reload-failed', toErrorLogFields(error));
  }
}
