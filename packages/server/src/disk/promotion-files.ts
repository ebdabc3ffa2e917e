import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeId } from '@lockstep/contract/ids';
import { removeFileDurablySync, replaceFileDurablySync } from '@lockstep/platform/replace-file';

/** The contents of the files in the data directory that carry a promotion across restarts, by file name. */
interface PromotionFileContents {
  /** This node has voted for `candidate`, and accepts no entries from a leader. */
  readonly 'promotion-vote': { readonly candidate: NodeId };
  /** A majority has voted for this node. Its next start makes it the only member. */
  readonly promotion: { readonly region: string; readonly by: string };
  /** The next start sets aside the data of `node`, and joins the cluster as a new member. */
  readonly rejoin: { readonly node: NodeId; readonly joinToken: string };
}

export interface PromotionFiles {
  readonly read: <Name extends keyof PromotionFileContents>(name: Name) => PromotionFileContents[Name] | undefined;
  /** Writes a file durably, or deletes it if `content` is undefined. */
  readonly write: <Name extends keyof PromotionFileContents>(
    name: Name,
    content: PromotionFileContents[Name] | undefined,
  ) => void;
}

export function openPromotionFiles(dataDirectory: string): PromotionFiles {
  return {
    read: (name) => {
      const path = join(dataDirectory, name);
      return existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : undefined;
    },
    write: (name, content) => {
      const path = join(dataDirectory, name);
      if (content === undefined) removeFileDurablySync(path);
      else replaceFileDurablySync(path, JSON.stringify(content));
    },
  };
}
