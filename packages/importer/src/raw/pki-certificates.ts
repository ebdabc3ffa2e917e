import { parseUntrustedCertificate, parseUntrustedCertificates } from '@lockstep/x509/untrusted-key';
import { rawImportBatchSize } from '../limits.ts';
import { listNames } from '../migration.ts';
import { getStringField } from '../migration-client.ts';
import {
  listSingleObject,
  mapConcurrently,
  type RawCollection,
  type RawMount,
  sendImport,
  splitIntoBatches,
} from './collection.ts';
import { StorageFormatError } from './storage.ts';

interface StoredCertificate {
  readonly serial: string;
  readonly certificate: string;
  /** Unix time in seconds, or 0 if the certificate is not revoked. */
  readonly revocation_time: number;
}

/**
 * Returns a collection with one entry: the certificates that were issued or revoked since it was last written. A
 * response does not reach the journal, so new certificates are found by listing all serial numbers.
 */
export function createCertificateCollection(mount: RawMount): RawCollection {
  const isRevokedBySerial = new Map<string, boolean>();
  const listSerials = async (path: string): Promise<readonly string[]> =>
    (await listNames(mount.from, `${mount.path}${path}`)).map((serial) => serial.replaceAll(':', '-'));
  return {
    path: 'certs',
    list: listSingleObject,
    read: async () => {
      const revoked = new Set(await listSerials('certs/revoked'));
      const serials = [...new Set([...(await listSerials('certs')), ...revoked])].filter(
        (serial) => isRevokedBySerial.get(serial) !== revoked.has(serial),
      );
      const found = await mapConcurrently(serials, mount.parallel, (serial) =>
        revoked.has(serial) ? readRevoked(mount, serial) : readIssued(mount, serial),
      );
      // The target keeps a revocation's time only if it arrives in order.
      const certificates = found.flat().toSorted((one, other) => one.revocation_time - other.revocation_time);
      return {
        state: certificates.map(({ serial, revocation_time }) => [serial, revocation_time]),
        write: async (migration, path) => {
          for (const batch of splitIntoBatches(certificates, rawImportBatchSize)) {
            const { isChanged } = await sendImport(migration, `${mount.path}import/certs`, {
              certificates: batch.map(({ certificate, revocation_time }) => ({ certificate, revocation_time })),
            });
            migration.report.count(path, isChanged ? 'moved' : 'same', batch.length);
            for (const { serial, revocation_time } of batch) isRevokedBySerial.set(serial, revocation_time > 0);
          }
        },
      };
    },
  };
}

/** Returns no certificate if `tidy` has deleted it since it was listed. */
async function readIssued({ from, path }: RawMount, serial: string): Promise<readonly StoredCertificate[]> {
  const source = await from.request('GET', `${path}cert/${serial}`);
  if (source === undefined) return [];
  const certificate = toPem(`certs/${serial}`, getStringField(source, 'certificate'));
  return [{ serial, certificate, revocation_time: Number(source['revocation_time'] ?? 0) }];
}

/** Reads a revocation from storage, because the API does not return a certificate that `tidy` left only there. */
async function readRevoked(mount: RawMount, serial: string): Promise<readonly StoredCertificate[]> {
  const key = `revoked/${serial}`;
  const stored = (await mount.storage.read(key)) ?? (await mount.storage.require(key.replaceAll('-', ':')));
  const certificate = toPem(key, Buffer.from(stored.text('certificate_bytes'), 'base64'));
  return [{ serial, certificate, revocation_time: Math.max(stored.number('revocation_time'), 1) }];
}

function toPem(key: string, certificate: string | Buffer): string {
  try {
    return typeof certificate === 'string'
      ? parseUntrustedCertificates(certificate, key).join('')
      : parseUntrustedCertificate(certificate, key).toString();
  } catch {
    throw new StorageFormatError(key, 'has no valid certificate');
  }
}
