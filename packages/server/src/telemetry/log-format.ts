export const logFormats = ['json', 'standard'] as const;
export type LogFormat = (typeof logFormats)[number];

/** Parses the name of a log format, ignoring case. Returns undefined for an unknown format. */
export function parseLogFormat(text: string): LogFormat | undefined {
  return logFormats.find((format) => format === text.trim().toLowerCase());
}

/**
 * Converts a JSON log line to `format`. The standard format is Vault's: `time [LEVEL] logger: event: name=value`.
 * Values are quoted as needed, so a field cannot start a new line or send escape sequences to a terminal.
 */
export function formatLogLine(jsonLine: string, format: LogFormat): string {
  if (format === 'json') return jsonLine;
  const { time, level, logger, event, ...fields } = JSON.parse(jsonLine);
  const pairs = Object.entries(fields).map(([name, value]) => `${name}=${formatValue(value)}`);
  return `${time} ${`[${level.toUpperCase()}]`.padEnd(7)} ${logger}: ${event}: ${pairs.join(' ')}\n`;
}

function formatValue(value: unknown): string {
  if (typeof value === 'string' && /^[\w./:@,+-]+$/.test(value)) return value;
  // Also escape C1 control characters, line separators and bidirectional overrides, which `JSON.stringify` leaves as
  // they are.
  return JSON.stringify(value).replaceAll(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, (text) => encodeURIComponent(text));
}
