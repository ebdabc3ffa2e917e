import { constants, publicEncrypt } from 'node:crypto';
import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { textField, type FieldValues } from '@lockstep/contract/fields';
import { encodeMlDsaPkcs8 } from '@lockstep/x509/ml-dsa';
import { wrapKey } from './ciphers.ts';
import { selectExportVersions } from './export-key.ts';
import type { KeyVersion, TransitFact } from './facts.generated.ts';
import { requireOaepHash } from './import-key.ts';
import type { KeyType } from './key-types.ts';
import { formatKeyVersionMap } from './read-key.ts';
import { loadPrivateKey, loadPublicKey, requireUsableKey, selectEncryptionVersion } from './usable-key.ts';
import { exportVersionField } from './input-fields.ts';

export type ByokExportRequest = FieldValues<typeof byokExportFields>;
export const byokExportFields = {
  destination: textField({
    description: "Name of the RSA key in this mount that holds the destination's wrapping key",
    required: true,
  }),
  source: textField({ description: 'Name of the key to export', required: true }),
  version: exportVersionField,
  hash: textField({ description: 'SHA1, SHA224, SHA256, SHA384 or SHA512', default: 'SHA256' }),
};

/** Wraps a key in the format that another cluster's `import` endpoint accepts (bring your own key). */
export async function exportWrappedKey(call: Call, request: ByokExportRequest): Promise<Decision<TransitFact>> {
  const destination = requireUsableKey(call, request.destination, 'no such destination key to export to');
  const source = requireUsableKey(call, request.source, 'no such source key for export');
  if (!source.settings.isExportable) throw new LockstepError('invalid-input', 'key is not exportable');
  if (destination.type.family !== 'rsa')
    throw new LockstepError('invalid-input', `key wrapping is not supported for key type ${destination.type.name}`);
  const key = loadPublicKey(selectEncryptionVersion(destination, 0).version);
  const oaepHash = requireOaepHash(request.hash);
  const wrapVersion = (version: KeyVersion): string => {
    const ephemeralKey = call.random(32);
    const encryptedEphemeralKey = publicEncrypt(
      { key, padding: constants.RSA_PKCS1_OAEP_PADDING, oaepHash },
      ephemeralKey,
    );
    return Buffer.concat([
      encryptedEphemeralKey,
      wrapKey(exportKeyMaterial(source.type, version), ephemeralKey),
    ]).toString('base64');
  };
  const versions = selectExportVersions(call, { name: request.source, version: request.version }, source.settings);
  const keys = await formatKeyVersionMap(call, versions, wrapVersion);
  return { reply: { data: { keys, name: request.source, type: source.type.name } } };
}

function exportKeyMaterial(type: KeyType, version: KeyVersion): Buffer {
  if (type.family === 'aead' || type.family === 'hmac') return Buffer.from(version.secret);
  const key = loadPrivateKey(type, version);
  if (key === undefined) throw new LockstepError('invalid-input', 'a version has only a public key');
  return type.family === 'mldsa'
    ? encodeMlDsaPkcs8(type, version.secret)
    : key.export({ format: 'der', type: 'pkcs8' });
}
