import type { JsonObject } from '@lockstep/client/client';
import { getObjectField, isJsonObject, type Json } from '@lockstep/contract/json';

/**
 * Matches the names of settings that are safe to include in a support bundle. All other text values are redacted, so
 * new settings are hidden by default.
 */
const publicSetting =
  /^(?:name|type|data_dir|advertise|(?:peer_|grpc_|api_)?address|nodes|path|\w+_file|log_level|log_format|cluster_id|region|tls_min_version)$/;
/** Matches a plain name, path or address. It does not match inline PEM, or a URL with credentials or a query. */
const plainText = /^[\w./:[\]-]*$/;
/** Matches the configuration sections whose keys are chosen by the operator, such as HTTP headers. */
const freeFormSetting = /^(?:headers|options)$/;

/** Returns a node configuration with all values redacted, except booleans, sizes and settings known to be public. */
export function sanitizeNodeConfig(config: JsonObject): JsonObject {
  return Object.fromEntries(Object.entries(config).map(([name, value = null]) => [name, sanitizeSetting(name, value)]));
}

function sanitizeSetting(name: string, value: Json): Json {
  if (freeFormSetting.test(name)) return '[redacted]';
  if (Array.isArray(value)) return value.map((item) => sanitizeSetting(name, item));
  if (isJsonObject(value)) return sanitizeNodeConfig(value);
  const isPublic =
    typeof value === 'string'
      ? publicSetting.test(name) && plainText.test(value)
      : typeof value === 'boolean' || /^id$|_bytes$/.test(name);
  return isPublic ? value : '[redacted]';
}

/** Returns the API addresses of the nodes that a node configuration lists. */
export function listConfiguredAddresses(config: JsonObject): readonly string[] {
  const members = [config['members']].flat().filter(isJsonObject);
  const autoJoin = getObjectField(config, 'auto_join');
  return [...members.map((member) => member['api_address']), autoJoin?.['nodes']]
    .flat()
    .filter((address) => typeof address === 'string');
}

/** Matches the start of a line of a node's log, in the JSON or the standard format. */
const logLine = /^(?:\{"level":"[a-z]+","time":"[^"]+","node":"|\d{4}-\S+Z \[[A-Z]+\] +[a-z]+: [a-z-]+: node=)/;
/** Maximum log lines in a support bundle, enough for weeks of routine events. */
const logLinesMax = 50_000;

/** Returns the latest lines that a node's logger wrote. Other output, such as audit lines, is omitted. */
export function extractRecentServerLogLines(text: string): string {
  const lines = text.split('\n').filter((line) => logLine.test(line));
  const note = lines.length > logLinesMax ? [`${lines.length - logLinesMax} earlier lines are omitted`] : [];
  return [...note, ...lines.slice(-logLinesMax)].map((line) => `${line}\n`).join('');
}
