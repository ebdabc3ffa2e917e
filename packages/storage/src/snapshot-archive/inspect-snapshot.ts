import { decodeSealConfiguration, findShamirSeal } from '@lockstep/seal/seal-configuration';
import { hasKeyVersions, listKeyVersions } from '@lockstep/seal/wrappings';
import { extractSnapshotArchive } from './archive.ts';
import { SavedSnapshotParser, savedSnapshotFormat } from './saved-file.ts';
import type { SavedSnapshot } from '@lockstep/contract/log.generated';

/** Snapshot file metadata that is readable without decryption. */
export interface InspectedSnapshot extends SavedSnapshot {
  /** Version of the file format. */
  readonly format: number;
  /** Hex SHA-256 checksum that identifies the file. */
  readonly fileId: string;
  readonly fileBytes: number;
  /** Types of the snapshot's seals. Any one of them can unseal a cluster after a forced restore. */
  readonly sealKinds: readonly string[];
  /** Names of those seals. */
  readonly sealNames: readonly string[];
  /** The key versions with which those seals unseal, as `SEAL: VERSION`. */
  readonly sealKeys: readonly string[];
  readonly unsealShares: number;
  readonly unsealThreshold: number;
}

/**
 * Reads a snapshot file offline, verifies its checksums and returns its metadata. Throws `invalid-input` if the file is
 * malformed or truncated.
 */
export async function inspectSnapshotStream(file: AsyncIterable<Uint8Array>): Promise<InspectedSnapshot> {
  const parser = new SavedSnapshotParser();
  let fileBytes = 0;
  const countBytes = async function* (): AsyncGenerator<Uint8Array> {
    for await (const data of file) {
      fileBytes += data.length;
      yield data;
    }
  };
  for await (const data of extractSnapshotArchive(countBytes())) parser.push(data);
  const { id, saved } = parser.finish();
  const seal = decodeSealConfiguration(saved.seal);
  const { shares = 0, threshold = 0 } = findShamirSeal(seal) ?? {};
  const sealKinds = seal.seals.map(({ kind }) => kind);
  return {
    ...saved,
    format: savedSnapshotFormat,
    fileId: id,
    fileBytes,
    sealKinds,
    sealNames: seal.seals.map(({ name }) => name),
    sealKeys: seal.seals.filter(hasKeyVersions).map((one) => `${one.name}: ${listKeyVersions(one).join(' or ')}`),
    unsealShares: shares,
    unsealThreshold: threshold,
  };
}
