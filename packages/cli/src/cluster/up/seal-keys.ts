// A new cluster has one static seal, named `static`, whose key is in `seal.key`. After a replacement of the key, the
// name and the file differ, so only the node's configuration says which files are seal keys.
import type { DynamicMembershipConfig } from '@lockstep/server/node/config/config';

/** A static seal in a node's configuration. The cluster may not use it yet, or not any more. */
export interface SealKeyFile {
  readonly sealName: string;
  /** An absolute path. */
  readonly file: string;
}

/** The key of a static seal, with the name under which the cluster knows that seal. */
export interface SealKey {
  readonly sealName: string;
  readonly key: Buffer;
}

/** The name of a static seal whose configuration gives none. */
export const defaultSealName = 'static';

/** Lists a node's static seals, in the order of its configuration. */
export function listSealKeyFiles({ seals }: DynamicMembershipConfig): readonly SealKeyFile[] {
  return seals.flatMap(({ type, name, settings }) =>
    type === 'static' && 'keyFile' in settings && typeof settings.keyFile === 'string'
      ? [{ sealName: name, file: settings.keyFile }]
      : [],
  );
}
