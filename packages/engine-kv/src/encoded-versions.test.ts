import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { EncodedVersions } from './encoded-versions.ts';
import { secretMetadataCodec } from './facts.generated.ts';

const anyVersion = fc.record({
  version: fc.nat(),
  createdMs: fc.maxSafeNat(),
  deletionMs: fc.nat(1),
  isDestroyed: fc.boolean(),
  author: fc.option(
    fc.record({
      actor: fc.string({ size: 'large' }),
      entityId: fc.string(),
      operation: fc.string(),
      name: fc.string(),
    }),
    {
      nil: undefined,
    },
  ),
  origin: fc.option(fc.record({ version: fc.nat(), createdMs: fc.nat() }), { nil: undefined }),
  hasReferences: fc.boolean(),
});
const anyMetadata = fc.record({
  createdMs: fc.maxSafeNat(),
  updatedMs: fc.maxSafeNat(),
  currentVersion: fc.nat(),
  oldestVersion: fc.nat(1),
  versions: fc.array(anyVersion, { maxLength: 4 }),
  fieldLoss: fc.option(fc.constant({ removed: ['a'], added: [], timeMs: 1 }), { nil: undefined }),
});

it('gives the same values and bytes as decoding and encoding the whole record', async () => {
  await fc.assert(
    fc.property(anyMetadata, anyMetadata, anyVersion, fc.nat(5), (before, after, added, prunedCount) => {
      const encoded = new EncodedVersions(secretMetadataCodec.encode(before));
      expect(encoded.count).toBe(before.versions.length);
      expect(encoded.decodeWithoutVersions()).toEqual({ ...before, versions: [] });
      expect(encoded.decodeOldest(prunedCount)).toEqual(before.versions.slice(0, prunedCount));
      const newest = new EncodedVersions(secretMetadataCodec.encode({ ...after, versions: [added] }));
      const versions = [...before.versions.slice(prunedCount), added];
      expect(newest.prepend(encoded.sliceFrom(prunedCount))).toEqual(
        secretMetadataCodec.encode({ ...after, versions }),
      );
    }),
  );
});
