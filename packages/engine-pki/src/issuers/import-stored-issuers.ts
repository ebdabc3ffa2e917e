// Imports keys and issuers under their IDs in a source Vault. Roles refer to issuer IDs, and so do the CRL and AIA URLs
// in certificates that are already issued.
import type { Call, Route } from '@lockstep/contract/engine';
import { fieldError } from '@lockstep/contract/errors';
import { type FieldValues, integerField, textField } from '@lockstep/contract/fields';
import {
  createImportRoute,
  type ImportDecision,
  importedIdField,
  overwriteField,
} from '@lockstep/contract/import-route';
import { certificatePemLengthMax } from '@lockstep/x509/limits';
import { parsePemBlocks } from '@lockstep/contract/pem';
import { isSameKey } from '@lockstep/x509/public-key';
import { decodeCrlConfig } from '../apply.ts';
import { type Issuer, issuerCodec, type PkiFact } from '../facts.generated.ts';
import { caKeyStorageKey, crlConfigKey } from '../keys.ts';
import { caChainLengthMax, issuersPerMountMax } from '../limits.ts';
import { requireUnusedIssuerName } from './ca-certificate.ts';
import { createIssuerRecord } from './generate-root.ts';
import { importKey, keyImportFields, parseCaCertificates } from './import-bundle.ts';
import {
  buildIssuerChain,
  buildIssuerChangeFacts,
  checkIssuerAndKeyLimit,
  type IssuersAndKeys,
  loadIssuersAndKeys,
} from './issuer-chains.ts';
import { parseIssuerRecord } from './load-issuer.ts';
import { checkSignatureAlgorithm, issuerUpdateFields, mergeIssuerSettings } from './update-issuer.ts';

/** Highest CRL number of a source Vault that the numbers of this mount are certain to exceed. */
const importedCrlNumberMax = 2 ** 32 - 1;

const issuerFields = {
  ...issuerUpdateFields,
  issuer_id: importedIdField,
  certificate: textField({
    display: 'multiline',
    description: 'CA certificate in PEM',
    required: true,
    max: certificatePemLengthMax,
  }),
  revocation_time: integerField({ description: 'Unix time of the revocation; 0 if not revoked', default: 0 }),
  crl_number: integerField({
    description: 'Number of the last CRL; later CRLs get higher numbers',
    default: 0,
    max: importedCrlNumberMax,
  }),
  overwrite: overwriteField,
};
type IssuerRequest = FieldValues<typeof issuerFields>;

export const storedIssuerImportRoutes: readonly Route<PkiFact>[] = [
  createImportRoute({
    path: 'keys/:key_id',
    restrictedBy: ['keys/import', 'key/:key_id'],
    summary: 'Import a key from the storage of another Vault, keeping its ID',
    fields: { ...keyImportFields, key_id: importedIdField },
    handle: async (call, request): Promise<ImportDecision<PkiFact>> => {
      if (call.state.get(caKeyStorageKey(request.key_id)) !== undefined) return {};
      const { facts = [] } = await importKey(call, request, request.key_id);
      return facts.length === 0 ? { conflict: otherIdConflict } : { facts };
    },
  }),
  createImportRoute({
    path: 'issuers/:issuer_id',
    restrictedBy: ['config/ca', 'issuer/:issuer_id'],
    summary: 'Import an issuer from another Vault, keeping its ID',
    fields: issuerFields,
    handle: importIssuer,
  }),
];

const otherIdConflict = 'it has another ID here, as after an import without --raw: disable the mount here first';

async function importIssuer(call: Call, request: IssuerRequest): Promise<ImportDecision<PkiFact>> {
  const { issuer_id: id } = request;
  const [certificate, ...others] = await parseCaCertificates(parsePemBlocks(request.certificate, 'certificate'));
  if (certificate === undefined || others.length > 0) throw fieldError('certificate', 'must be one certificate');
  if ((request.manual_chain ?? []).length > caChainLengthMax)
    throw fieldError('manual_chain', `must have at most ${caChainLengthMax} issuers`);
  const all = await loadIssuersAndKeys(call.state);
  const before = all.issuers.find((entry) => entry.id === id)?.issuer.record;
  const holder = all.issuers.find(({ issuer }) => Buffer.compare(issuer.record.certificate, certificate.der) === 0);
  if (holder !== undefined && holder.id !== id) return { conflict: otherIdConflict };
  if (before !== undefined && holder === undefined) return { conflict: 'it has another certificate here' };
  const keyId = all.keys.find(({ publicKey }) => isSameKey(publicKey, certificate.publicKey))?.id ?? '';
  const base = before ?? createIssuerRecord({ name: '', keyId, certificate: certificate.der });
  const revokedAtMs = base.revokedAtMs ?? (Math.min(request.revocation_time * 1000, call.now) || undefined);
  const keepRevoked = (record: Issuer): Issuer =>
    revokedAtMs === undefined ? record : { ...record, revokedAtMs, mayIssue: false };
  const wanted = keepRevoked({ ...base, ...mergeIssuerSettings(request) });
  const record = before === undefined || request.overwrite ? wanted : keepRevoked(before);
  checkSignatureAlgorithm(record);
  if (record.name !== before?.name) requireUnusedIssuerName(call.state, record.name);
  return {
    facts: [...(await buildIssuerFacts(all, { id, before, record })), ...advanceCrlNumber(call, request.crl_number)],
    ...(isSameIssuer(record, wanted) ? {} : { conflict: 'it has other settings here' }),
  };
}

async function buildIssuerFacts(
  all: IssuersAndKeys,
  { id, before, record }: { readonly id: string; readonly before: Issuer | undefined; readonly record: Issuer },
): Promise<readonly PkiFact[]> {
  if (before === undefined) {
    checkIssuerAndKeyLimit(issuersPerMountMax - 1, { issuers: all.issuers, keys: [] });
    return await buildIssuerChangeFacts(all.issuers, [{ id, record }]);
  }
  if (isSameIssuer(before, record)) return [];
  const chain = await buildIssuerChain({ id, issuer: parseIssuerRecord(record) }, all.issuers);
  return [{ type: 'issuerUpdated', issuerId: id, issuer: { ...record, chain } }];
}

function isSameIssuer(one: Issuer, other: Issuer): boolean {
  return issuerCodec.encode(one).equals(issuerCodec.encode(other));
}

/** After one rotation, every CRL number exceeds `importedCrlNumberMax`; see `encodeCrlNumber`. */
function advanceCrlNumber(call: Call, crlNumber: number): readonly PkiFact[] {
  return crlNumber > 0 && decodeCrlConfig(call.state.get(crlConfigKey)).generation === 0
    ? [{ type: 'crlRotated' }]
    : [];
}
