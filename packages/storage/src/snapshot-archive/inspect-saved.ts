import { createReadStream } from 'node:fs';
import { decodeSealConfiguration, sharesOf } from '@lockstep/seal/seal-configuration';
import { unarchived } from './archive.ts';
import { SavedFileParser } from './saved-file.ts';
import type { SavedSnapshot } from '@lockstep/contract/log.generated';

/** What a saved snapshot's file tells without a key. */
export interface InspectedSnapshot extends SavedSnapshot {
  /** The file's own hash, in hexadecimal. */
  readonly fileId: string;
  readonly fileBytes: number;
  /** What unseals a cluster that it was restored to by force: each of these by itself. */
  readonly sealKinds: readonly string[];
  readonly unsealShares: number;
  readonly unsealThreshold: number;
}

/** Reads a file to its end and checks every checksum. Refuses with `invalid-input` what is no whole saved snapshot. Needs no node. */
export async function inspectSaved(path: string): Promise<InspectedSnapshot> {
  return await inspectStream(createReadStream(path));
}

/** The same for one that comes from elsewhere. */
export async function inspectStream(file: AsyncIterable<Uint8Array>): Promise<InspectedSnapshot> {
  const parser = new SavedFileParser({ onHead: () => undefined });
  let fileBytes = 0;
  const counted = async function* (): AsyncGenerator<Uint8Array> {
    for await (const data of file) {
      fileBytes += data.length;
      yield data;
    }
  };
  for await (const data of unarchived(counted())) parser.push(data);
  const { id, saved } = parser.finish();
  const seal = decodeSealConfiguration(saved.seal);
  const { shares = 0, threshold = 0 } = sharesOf(seal) ?? {};
  const sealKinds = seal.seals.map(({ kind }) => kind);
  return { ...saved, fileId: id, fileBytes, sealKinds, unsealShares: shares, unsealThreshold: threshold };
}
