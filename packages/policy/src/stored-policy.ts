/** An ACL policy as a client wrote it. */
export interface PolicySource {
  readonly text: string;
  /** The policy's `allow_slashes_in_identity_templates`. */
  readonly allowsSlashes: boolean;
}

/** The first byte of a stored policy that allows slashes. No valid text starts with it. */
const allowsSlashesMarker = 0;

/** Encodes a policy for the state. The option shares the text's key, so that caches and read sets cover both. */
export function encodeStoredPolicy({ text, allowsSlashes }: PolicySource): Uint8Array {
  return Buffer.from(allowsSlashes ? String.fromCodePoint(allowsSlashesMarker) + text : text);
}

export function decodeStoredPolicy(stored: Uint8Array): PolicySource {
  const allowsSlashes = stored[0] === allowsSlashesMarker;
  return { text: Buffer.from(stored).toString('utf8', allowsSlashes ? 1 : 0), allowsSlashes };
}
