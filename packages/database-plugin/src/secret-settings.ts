import type { JsonObject } from '@lockstep/contract/json';

/** Returns the values of a connection's secret settings. Plugins do not declare them, so they are recognized by name. */
export function listSecretSettings(settings: JsonObject): readonly unknown[] {
  return Object.entries(settings)
    .filter(([name]) => /password|secret|private|key|token|^pem_|^service_account_json$/i.test(name))
    .filter(([name]) => name !== 'password_authentication')
    .map(([, value]) => value);
}
