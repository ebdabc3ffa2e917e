import type { JsonObject } from '@lockstep/contract/json';

const publicSettings: ReadonlySet<string> = new Set(['password_authentication', 'public_key', 'keyspace']);

/** Reports whether a connection setting is secret. Plugins do not declare this, so it is inferred from the name. */
export function isSecretSetting(name: string): boolean {
  return /password|secret|private|key|token|^pem_|^service_account_json$/i.test(name) && !publicSettings.has(name);
}

/** Returns the values of a connection's secret settings. */
export function listSecretSettings(settings: JsonObject): readonly unknown[] {
  return Object.entries(settings)
    .filter(([name]) => isSecretSetting(name))
    .map(([, value]) => value);
}
