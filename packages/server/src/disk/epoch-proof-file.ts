import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeOptions } from '@lockstep/core/node-options';
import { replaceFileDurablySync } from '@lockstep/platform/replace-file';

/**
 * Opens the file from which a sealed node presents its epoch proof.
 * A missing or unreadable file is not an error, because an unsealed node issues the proof again.
 */
export function openEpochProofFile(
  { dataDirectory, clusterId }: { readonly dataDirectory: string; readonly clusterId: string },
  onWriteError: (error: unknown) => void,
): Pick<NodeOptions, 'epochProof' | 'onEpochProof'> {
  const path = join(dataDirectory, 'epoch-proof');
  return {
    epochProof: readEpochProof(path, clusterId),
    onEpochProof: (proof) => {
      try {
        replaceFileDurablySync(path, JSON.stringify({ cluster: clusterId, ...proof }));
      } catch (error) {
        onWriteError(error);
      }
    },
  };
}

function readEpochProof(path: string, clusterId: string): NodeOptions['epochProof'] {
  try {
    const { cluster, epoch, mac } = JSON.parse(readFileSync(path, 'utf8'));
    return cluster === clusterId && Number.isSafeInteger(epoch) && typeof mac === 'string' ? { epoch, mac } : undefined;
  } catch {
    return undefined;
  }
}
