import type { JsonObject } from '@lockstep/client/client';

/** A successful API response. */
export interface NodeResponse {
  readonly status: number;
  /** The complete body, if it is JSON. */
  readonly body: JsonObject | undefined;
  /** The body's `data` field, or the body itself if it has no Vault envelope. */
  readonly data: JsonObject | undefined;
  readonly auth: JsonObject | undefined;
  /** The wrapping token and its metadata, if the response is wrapped. */
  readonly wrapInfo: JsonObject | undefined;
  readonly warnings: readonly string[];
  readonly raw: string | undefined;
}
