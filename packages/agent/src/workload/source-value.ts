import type { JsonObject } from '@lockstep/client/client';
import type { FileSource } from '@lockstep/service/delivery/file-spec';

/** The current content of a source. */
export interface SourceValue {
  readonly fields: JsonObject;
  /** In milliseconds since the Unix epoch. */
  readonly expiresMs: number | undefined;
  /** Identifies the value without revealing it: a KV version, a lease's ID, a serial number or a token's digest. */
  readonly version?: string | undefined;
  /** The write time of a KV version. */
  readonly writtenMs?: number | undefined;
}

export type ValueSource = FileSource | { readonly kind: 'token' };

/** Returns a text that is equal for equal sources. */
export const getSourceKey = (source: ValueSource): string =>
  source.kind === 'svid' || source.kind === 'token' ? source.kind : JSON.stringify(source);
