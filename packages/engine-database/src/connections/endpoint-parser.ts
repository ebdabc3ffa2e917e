import type { JsonObject } from '@lockstep/contract/json';
import type { Endpoint } from '@lockstep/database-connection/endpoint';

/**
 * Parses a `connection_url` or a `client_url`. An endpoint omits the URL's session settings, such as `search_path`,
 * because they are meant for the administrator.
 *
 * @param settings - The connection's other settings, such as `tls_ca`.
 * @throws {LockstepError} `invalid-input` if the URL is invalid.
 */
export type EndpointParser = (
  url: string,
  settings: JsonObject,
) => { readonly endpoint: Endpoint; readonly hasSessionSettings: boolean };
