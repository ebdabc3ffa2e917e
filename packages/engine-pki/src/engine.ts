// Entry point of the PKI engine: its route tables and engine definition.
import { defineEngine, type Engine, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { type Fields, textField } from '@lockstep/contract/fields';
import { listPageFields } from '@lockstep/contract/list-page';
import { serialNumberTextLengthMax } from '@lockstep/x509/limits';
import { bundleReportPrefix, expireBundleReport } from '@lockstep/x509/bundle-reports';
import { formatSerial } from '@lockstep/x509/serials';
import { runScheduledAcmeJob } from './acme/due.ts';
import { authorizationPrefix } from './acme/keys.ts';
import { acmeRoutes } from './acme/routes.ts';
import { applyPkiFact } from './apply.ts';
import { repeatsLostFact } from './certificates/lost-facts.ts';
import { withCrlRotation } from './conditional-read.ts';
import { generateIntermediateFields, caKeyFields, generateRootFields } from './issuers/ca-fields.ts';
import { deleteIssuer, deleteAllIssuersAndKeys } from './issuers/delete-issuers.ts';
import { crossSign, crossSignFields, generateIntermediate } from './issuers/generate-intermediate.ts';
import { generateRoot, rotateRoot } from './issuers/generate-root.ts';
import {
  pemBundleFields,
  importBundle,
  importCertificates,
  importKey,
  keyImportFields,
} from './issuers/import-bundle.ts';
import { storedIssuerImportRoutes } from './issuers/import-stored-issuers.ts';
import * as keys from './issuers/manage-keys.ts';
import * as issuers from './issuers/read-issuers.ts';
import { revokeIssuer } from './issuers/revoke-issuer.ts';
import { signIntermediate, signIntermediateFields } from './issuers/sign-intermediate.ts';
import { signSelfIssuedFields, signSelfIssued } from './issuers/sign-self-issued.ts';
import { issuerUpdateFields, patchIssuer, updateIssuer } from './issuers/update-issuer.ts';
import { certificateGauges } from './certificates/expiring.ts';
import { importCertificatesRoute } from './certificates/import-certificates.ts';
import { issueCertificate, revokeLeasedCertificate } from './certificates/issue-certificate.ts';
import { issueFields, issuerPathFields, rolePathFields, signFields } from './certificates/issue-fields.ts';
import {
  issueCertificateBatch,
  batchIssuanceFields,
  isIssuanceCombinable,
  signCsrBatch,
} from './certificates/issue-many.ts';
import { detailedListFields, listCertificateDetails } from './certificates/list-detailed.ts';
import { pageFields } from './certificates/list-page.ts';
import * as certificates from './certificates/read-certificates.ts';
import { signCsr } from './certificates/sign-csr.ts';
import { signVerbatim, signVerbatimFields } from './certificates/sign-verbatim.ts';
import { outageBudgetGauge } from './external-keys/outage-budget.ts';
import { signStoredCrls } from './external-keys/sign-stored-crls.ts';
import { type PkiFact, pkiFacts } from './facts.generated.ts';
import {
  certificatePrefix,
  crlSigningStorageKey,
  expiryScanStorageKey,
  rotationStorageKey,
  tidyStatusKey,
} from './keys.ts';
import { resourceNameLengthMax } from './limits.ts';
import { handleOcspPost, handleOcspGet, ocspPathFields } from './revocation/ocsp-responder.ts';
import {
  createCrlDerHandler,
  createCrlJsonHandler,
  createCrlPemHandler,
  createIssuerCrlHandler,
  readCrlShardDer,
  readCrlShardPem,
  rotateCrl,
  shardPathFields,
} from './revocation/read-crl.ts';
import { revokeCertificate, revokeFields } from './revocation/revoke-certificate.ts';
import { revokeWithKey, revokeWithKeyFields } from './revocation/revoke-with-key.ts';
import { resignCrls, resignCrlsFields, signCrlFields, signRevocationList } from './revocation/sign-crls.ts';
import { celRoutes } from './cel/cel-roles.ts';
import { deleteRole, listRoles, readRole } from './roles/read-roles.ts';
import { makeFieldsOptional, roleFields, unsupportedRoleFields } from './roles/role-fields.ts';
import { patchRole, writeRole } from './roles/write-role.ts';
import { runScheduledRotation } from './rotation/advance.ts';
import { isAwaitedByRotation, readRotationState } from './rotation/records.ts';
import { rotationRoutes } from './rotation/routes.ts';
import { handleChildRequest } from './rotation/serve-child.ts';
import { rotationGauge } from './rotation/status.ts';
import * as configure from './settings/configure.ts';
import { crlConfigFields, readCrlConfig, writeCrlConfig } from './settings/crl-config.ts';
import { expireServiceCertificate } from './tidy/service-certificates.ts';
import * as tidy from './tidy/tidy.ts';
import { tidyFields } from './tidy/tidy-fields.ts';
import { withRevocationEvents } from './events/certificate-events.ts';
import { expiryEventConfigFields, readExpiryEventConfig, writeExpiryEventConfig } from './events/expiry-config.ts';
import { scanExpiringCertificates } from './events/scan-expiry.ts';
import { expectedIssuerRefFields, withIssuerRefMismatchCheck } from './issuers/expected-issuer.ts';
import { vaultFields } from './vault-fields.ts';
import { certificateStore } from './certificates/credential-store.ts';
import { issuesWithRole } from './inventory.ts';
import { listMountReferences } from './settings/mount-references.ts';

const route = createRouteFactory<PkiFact>();

const name = textField({
  required: true,
  max: resourceNameLengthMax,
  description: "the role's name",
});
const serial = textField({
  required: true,
  max: serialNumberTextLengthMax,
  description: 'serial number in hex, with colons or hyphens',
});

const issuanceRoutes: readonly Route<PkiFact>[] = [
  route({
    operation: 'write',
    path: 'issue/:role',
    ...issuesWithRole,
    summary: 'Generate a key and certificate',
    fields: { ...issueFields, ...expectedIssuerRefFields },
    onRepeat: 'supersede',
    isCombinable: isIssuanceCombinable,
    handle: withIssuerRefMismatchCheck(issueCertificate),
  }),
  route({
    operation: 'write',
    path: 'issuer/:issuer_ref/issue/:role',
    ...issuesWithRole,
    restrictedBy: ['issue/:role'],
    summary: 'Generate a key and certificate with a specific issuer',
    fields: { ...issueFields, ...issuerPathFields },
    onRepeat: 'supersede',
    handle: issueCertificate,
  }),
  route({
    operation: 'write',
    path: 'sign/:role',
    ...issuesWithRole,
    summary: 'Sign a CSR',
    fields: { ...signFields, ...expectedIssuerRefFields },
    handle: withIssuerRefMismatchCheck(signCsr),
  }),
  route({
    operation: 'write',
    path: 'issuer/:issuer_ref/sign/:role',
    ...issuesWithRole,
    restrictedBy: ['sign/:role'],
    summary: 'Sign a CSR with a specific issuer',
    fields: { ...signFields, ...issuerPathFields },
    handle: signCsr,
  }),
  route.harmless({
    operation: 'write',
    path: 'sign-verbatim',
    issues: 'certificate',
    summary: 'Sign a CSR verbatim',
    fields: { ...signVerbatimFields, ...expectedIssuerRefFields },
    handle: withIssuerRefMismatchCheck(signVerbatim),
  }),
  route({
    operation: 'write',
    path: 'sign-verbatim/:role',
    ...issuesWithRole,
    summary: "Sign a CSR verbatim with a role's validity and issuer",
    fields: { ...signVerbatimFields, ...rolePathFields, ...expectedIssuerRefFields },
    handle: withIssuerRefMismatchCheck(signVerbatim),
  }),
  route.harmless({
    operation: 'write',
    path: 'issuer/:issuer_ref/sign-verbatim',
    issues: 'certificate',
    restrictedBy: ['sign-verbatim'],
    summary: 'Sign a CSR verbatim with a specific issuer',
    fields: { ...signVerbatimFields, ...issuerPathFields },
    handle: signVerbatim,
  }),
  route({
    operation: 'write',
    path: 'issuer/:issuer_ref/sign-verbatim/:role',
    ...issuesWithRole,
    restrictedBy: ['sign-verbatim/:role'],
    summary: 'Sign a CSR verbatim with a specific issuer and role',
    fields: { ...signVerbatimFields, ...rolePathFields, ...issuerPathFields },
    handle: signVerbatim,
  }),
  route({
    operation: 'write',
    path: 'issue-many/:role',
    ...issuesWithRole,
    rejectsUnknownFields: true,
    restrictedBy: ['issue/:role'],
    summary: 'Generate a batch of keys and certificates',
    fields: batchIssuanceFields,
    onRepeat: 'supersede',
    handle: issueCertificateBatch,
  }),
  route({
    operation: 'write',
    path: 'issuer/:issuer_ref/issue-many/:role',
    ...issuesWithRole,
    rejectsUnknownFields: true,
    restrictedBy: ['issue/:role', 'issue-many/:role', 'issuer/:issuer_ref/issue/:role'],
    summary: 'Generate a batch of keys and certificates with a specific issuer',
    fields: { ...batchIssuanceFields, ...issuerPathFields },
    onRepeat: 'supersede',
    handle: issueCertificateBatch,
  }),
  route({
    operation: 'write',
    path: 'sign-many/:role',
    ...issuesWithRole,
    rejectsUnknownFields: true,
    restrictedBy: ['sign/:role'],
    summary: 'Sign a batch of CSRs',
    fields: batchIssuanceFields,
    handle: signCsrBatch,
  }),
  route({
    operation: 'write',
    path: 'issuer/:issuer_ref/sign-many/:role',
    ...issuesWithRole,
    rejectsUnknownFields: true,
    restrictedBy: ['sign/:role', 'sign-many/:role', 'issuer/:issuer_ref/sign/:role'],
    summary: 'Sign a batch of CSRs with a specific issuer',
    fields: { ...batchIssuanceFields, ...issuerPathFields },
    handle: signCsrBatch,
  }),
  route.reviewed({
    operation: 'write',
    path: 'revoke',
    summary: 'Revoke a certificate',
    fields: revokeFields,
    allowedWhenDiskFull: true,
    isPriority: true,
    lockExemption: 'revocation',
    handle: revokeCertificate,
  }),
  route.reviewed({
    operation: 'write',
    path: 'revoke-with-key',
    summary: 'Revoke a certificate by presenting its private key',
    fields: revokeWithKeyFields,
    allowedWhenDiskFull: true,
    isPriority: true,
    lockExemption: 'revocation',
    handle: revokeWithKey,
  }),
];

const certificateRoutes: readonly Route<PkiFact>[] = [
  route.harmless({
    operation: 'list',
    path: 'certs',
    summary: 'List the serial numbers of stored certificates',
    fields: pageFields,
    handle: certificates.listCertificates,
  }),
  route.harmless({
    operation: 'list',
    path: 'certs/detailed',
    restrictedBy: ['certs'],
    summary: 'List or search stored certificates with details',
    fields: detailedListFields,
    handle: listCertificateDetails,
  }),
  route.harmless({
    operation: 'list',
    path: 'certs/revoked',
    summary: 'List the serial numbers of revoked certificates',
    fields: pageFields,
    handle: certificates.listRevokedCertificates,
  }),
  route.harmless({
    operation: 'read',
    path: 'cert/:serial',
    summary: 'Read a certificate and its revocation status',
    fields: { serial },
    isPublic: true,
    handle: certificates.readCertificate,
  }),
  route.harmless({
    operation: 'read',
    path: 'cert/:serial/raw',
    summary: 'Read a certificate in DER',
    fields: { serial },
    isPublic: true,
    handle: certificates.readCertificateDer,
  }),
  route.harmless({
    operation: 'read',
    path: 'cert/:serial/raw/pem',
    summary: 'Read a certificate in PEM',
    fields: { serial },
    isPublic: true,
    handle: certificates.readCertificatePem,
  }),
];

const withIssuerRef = <S extends Fields>(fields: S): S & typeof issuerPathFields => ({
  ...fields,
  ...issuerPathFields,
});

const caRoutes: readonly Route<PkiFact>[] = [
  route.reviewed({
    operation: 'write',
    path: 'root/generate/:exported',
    summary: 'Generate a self-signed root CA',
    fields: generateRootFields,
    form: { common: ['common_name', 'ttl', 'key_type'] },
    handle: generateRoot,
  }),
  route.reviewed({
    operation: 'write',
    path: 'issuers/generate/root/:exported',
    aliasOf: 'root/generate/:exported',
    summary: 'Generate a self-signed root CA',
    fields: generateRootFields,
    handle: generateRoot,
  }),
  route.reviewed({
    operation: 'write',
    path: 'root/rotate/:exported',
    restrictedBy: ['root/generate/:exported'],
    summary: 'Generate a successor root CA',
    fields: generateRootFields,
    handle: rotateRoot,
  }),
  route.reviewed({
    operation: 'write',
    path: 'root/replace',
    restrictedBy: ['config/issuers'],
    summary: 'Make the successor root the default issuer',
    fields: configure.replaceRootFields,
    handle: configure.replaceRoot,
  }),
  route.reviewed({
    operation: 'delete',
    path: 'root',
    summary: 'Delete all issuers and keys',
    fields: {},
    needsSudo: true,
    handle: deleteAllIssuersAndKeys,
  }),
  route.reviewed({
    operation: 'write',
    path: 'intermediate/generate/:exported',
    summary: 'Generate a key and CSR for an intermediate CA',
    fields: generateIntermediateFields,
    handle: generateIntermediate,
  }),
  route.reviewed({
    operation: 'write',
    path: 'issuers/generate/intermediate/:exported',
    aliasOf: 'intermediate/generate/:exported',
    summary: 'Generate a key and CSR for an intermediate CA',
    fields: generateIntermediateFields,
    handle: generateIntermediate,
  }),
  route.reviewed({
    operation: 'write',
    path: 'intermediate/cross-sign',
    restrictedBy: ['intermediate/generate/existing', 'issuers/generate/intermediate/existing'],
    summary: 'Generate a cross-signing CSR for an existing key',
    fields: crossSignFields,
    handle: crossSign,
  }),
  route.reviewed({
    operation: 'write',
    path: 'intermediate/set-signed',
    summary: 'Import a signed intermediate CA certificate',
    fields: pemBundleFields,
    handle: importCertificates,
  }),
  route.reviewed({
    operation: 'write',
    path: 'issuers/import/cert',
    aliasOf: 'intermediate/set-signed',
    summary: 'Import CA certificates',
    fields: pemBundleFields,
    handle: importCertificates,
  }),
  route.reviewed({
    operation: 'write',
    path: 'issuers/import/bundle',
    aliasOf: 'config/ca',
    summary: 'Import CA certificates and keys',
    fields: pemBundleFields,
    handle: importBundle,
  }),
  route.reviewed({
    operation: 'write',
    path: 'config/ca',
    summary: 'Import CA certificates and keys',
    fields: pemBundleFields,
    handle: importBundle,
  }),
  route.reviewed({
    operation: 'write',
    path: 'root/sign-intermediate',
    issues: 'certificate',
    summary: "Sign an intermediate CA's CSR",
    fields: { ...signIntermediateFields, ...expectedIssuerRefFields },
    handle: withIssuerRefMismatchCheck(signIntermediate),
  }),
  route.reviewed({
    operation: 'write',
    path: 'issuer/:issuer_ref/sign-intermediate',
    issues: 'certificate',
    restrictedBy: ['root/sign-intermediate'],
    summary: "Sign an intermediate CA's CSR with a specific issuer",
    fields: withIssuerRef(signIntermediateFields),
    handle: signIntermediate,
  }),
  route.reviewed({
    operation: 'write',
    path: 'root/sign-self-issued',
    issues: 'certificate',
    summary: 'Cross-sign a self-issued CA certificate',
    fields: { ...signSelfIssuedFields, ...expectedIssuerRefFields },
    needsSudo: true,
    handle: withIssuerRefMismatchCheck(signSelfIssued),
  }),
  route.reviewed({
    operation: 'write',
    path: 'issuer/:issuer_ref/sign-self-issued',
    issues: 'certificate',
    restrictedBy: ['root/sign-self-issued'],
    summary: 'Cross-sign a self-issued CA certificate with a specific issuer',
    fields: withIssuerRef(signSelfIssuedFields),
    needsSudo: true,
    handle: signSelfIssued,
  }),
  route.harmless({
    operation: 'read',
    path: 'ca',
    summary: "Read the default issuer's certificate in DER",
    fields: {},
    isPublic: true,
    handle: issuers.readCaDer,
  }),
  route.harmless({
    operation: 'read',
    path: 'ca/pem',
    summary: "Read the default issuer's certificate in PEM",
    fields: {},
    isPublic: true,
    handle: issuers.readCaPem,
  }),
  route.harmless({
    operation: 'read',
    path: 'ca_chain',
    summary: "Read the default issuer's chain in PEM",
    fields: {},
    isPublic: true,
    handle: issuers.readCaChain,
  }),
  route.harmless({
    operation: 'read',
    path: 'cert/ca',
    summary: "Read the default issuer's certificate",
    fields: {},
    isPublic: true,
    handle: issuers.readCaJson,
  }),
  route.harmless({
    operation: 'read',
    path: 'cert/ca_chain',
    summary: "Read the default issuer's chain",
    fields: {},
    isPublic: true,
    handle: issuers.readCaChainJson,
  }),
];

const issuerRoutes: readonly Route<PkiFact>[] = [
  route.harmless({
    operation: 'list',
    path: 'issuers',
    summary: 'List issuers',
    fields: listPageFields,
    isPublic: true,
    handle: issuers.listIssuers,
  }),
  route.harmless({
    operation: 'read',
    path: 'issuer/:issuer_ref',
    summary: 'Read an issuer and its settings',
    fields: issuerPathFields,
    handle: issuers.readIssuer,
  }),
  route.reviewed({
    operation: 'write',
    path: 'issuer/:issuer_ref',
    summary: "Replace an issuer's settings, resetting omitted fields",
    fields: withIssuerRef(issuerUpdateFields),
    handle: updateIssuer,
  }),
  route.reviewed({
    operation: 'patch',
    path: 'issuer/:issuer_ref',
    summary: 'Update selected settings of an issuer',
    fields: withIssuerRef(issuerUpdateFields),
    handle: patchIssuer,
  }),
  route.reviewed({
    operation: 'delete',
    path: 'issuer/:issuer_ref',
    summary: 'Delete an issuer, keeping its key and certificates',
    fields: issuerPathFields,
    handle: deleteIssuer,
  }),
  route.reviewed({
    operation: 'write',
    path: 'issuer/:issuer_ref/revoke',
    summary: 'Revoke an issuer',
    fields: issuerPathFields,
    allowedWhenDiskFull: true,
    isPriority: true,
    lockExemption: 'revocation',
    handle: revokeIssuer,
  }),
  route.harmless({
    operation: 'read',
    path: 'issuer/:issuer_ref/json',
    summary: "Read an issuer's certificate and chain",
    fields: issuerPathFields,
    isPublic: true,
    handle: issuers.readIssuerJson,
  }),
  route.harmless({
    operation: 'read',
    path: 'issuer/:issuer_ref/der',
    summary: "Read an issuer's certificate in DER",
    fields: issuerPathFields,
    isPublic: true,
    handle: issuers.readIssuerDer,
  }),
  route.harmless({
    operation: 'read',
    path: 'issuer/:issuer_ref/p7c',
    summary: "Read an issuer's certificate and chain in PKCS #7",
    fields: issuerPathFields,
    isPublic: true,
    handle: issuers.readIssuerP7c,
  }),
  route.harmless({
    operation: 'read',
    path: 'issuer/:issuer_ref/pem',
    summary: "Read an issuer's certificate in PEM",
    fields: issuerPathFields,
    isPublic: true,
    handle: issuers.readIssuerPem,
  }),
];

const keyRoutes: readonly Route<PkiFact>[] = [
  route.harmless({
    operation: 'list',
    path: 'keys',
    summary: 'List keys',
    fields: listPageFields,
    handle: keys.listKeys,
  }),
  route.harmless({
    operation: 'read',
    path: 'key/:key_ref',
    summary: "Read a key's metadata",
    fields: keys.keyPathFields,
    handle: keys.readKey,
  }),
  route.reviewed({
    operation: 'write',
    path: 'key/:key_ref',
    summary: 'Rename a key',
    fields: { ...keys.keyPathFields, key_name: caKeyFields.key_name },
    handle: keys.renameKey,
  }),
  route.reviewed({
    operation: 'delete',
    path: 'key/:key_ref',
    summary: 'Delete an unused key',
    fields: keys.keyPathFields,
    handle: keys.deleteKey,
  }),
  route.reviewed({
    operation: 'write',
    path: 'keys/generate/:exported',
    summary: 'Generate a key',
    fields: keys.generateKeyFields,
    handle: keys.generateCaKey,
  }),
  route.reviewed({
    operation: 'write',
    path: 'keys/import',
    summary: 'Import a key',
    fields: keyImportFields,
    handle: importKey,
  }),
];

const crlRoutes: readonly Route<PkiFact>[] = [
  route.harmless({
    operation: 'read',
    path: 'crl',
    summary: "Read the default issuer's CRL in DER",
    fields: {},
    isPublic: true,
    handle: createCrlDerHandler('complete'),
  }),
  route.harmless({
    operation: 'read',
    path: 'crl/pem',
    summary: "Read the default issuer's CRL in PEM",
    fields: {},
    isPublic: true,
    handle: createCrlPemHandler('complete'),
  }),
  route.harmless({
    operation: 'read',
    path: 'crl/delta',
    summary: "Read the default issuer's delta CRL in DER",
    fields: {},
    isPublic: true,
    handle: createCrlDerHandler('delta'),
  }),
  route.harmless({
    operation: 'read',
    path: 'crl/delta/pem',
    summary: "Read the default issuer's delta CRL in PEM",
    fields: {},
    isPublic: true,
    handle: createCrlPemHandler('delta'),
  }),
  route.harmless({
    operation: 'read',
    path: 'cert/crl',
    summary: "Read the default issuer's CRL",
    fields: {},
    isPublic: true,
    handle: createCrlJsonHandler('complete'),
  }),
  route.harmless({
    operation: 'read',
    path: 'cert/delta-crl',
    summary: "Read the default issuer's delta CRL",
    fields: {},
    isPublic: true,
    handle: createCrlJsonHandler('delta'),
  }),
  route.harmless({
    operation: 'read',
    path: 'issuer/:issuer_ref/crl',
    summary: "Read an issuer's CRL",
    fields: issuerPathFields,
    isPublic: true,
    handle: createIssuerCrlHandler('complete'),
  }),
  route.harmless({
    operation: 'read',
    path: 'issuer/:issuer_ref/crl/der',
    summary: "Read an issuer's CRL in DER",
    fields: issuerPathFields,
    isPublic: true,
    handle: createCrlDerHandler('complete'),
  }),
  route.harmless({
    operation: 'read',
    path: 'issuer/:issuer_ref/crl/pem',
    summary: "Read an issuer's CRL in PEM",
    fields: issuerPathFields,
    isPublic: true,
    handle: createCrlPemHandler('complete'),
  }),
  route.harmless({
    operation: 'read',
    path: 'issuer/:issuer_ref/crl/delta',
    summary: "Read an issuer's delta CRL",
    fields: issuerPathFields,
    isPublic: true,
    handle: createIssuerCrlHandler('delta'),
  }),
  route.harmless({
    operation: 'read',
    path: 'issuer/:issuer_ref/crl/delta/der',
    summary: "Read an issuer's delta CRL in DER",
    fields: issuerPathFields,
    isPublic: true,
    handle: createCrlDerHandler('delta'),
  }),
  route.harmless({
    operation: 'read',
    path: 'issuer/:issuer_ref/crl/delta/pem',
    summary: "Read an issuer's delta CRL in PEM",
    fields: issuerPathFields,
    isPublic: true,
    handle: createCrlPemHandler('delta'),
  }),
  route.harmless({
    operation: 'read',
    path: 'issuer/:issuer_ref/crl/shard/:shard/der',
    summary: 'Read a CRL shard (see {{crl_shard}}) in DER',
    fields: withIssuerRef(shardPathFields),
    isPublic: true,
    handle: readCrlShardDer,
  }),
  route.harmless({
    operation: 'read',
    path: 'issuer/:issuer_ref/crl/shard/:shard/pem',
    summary: 'Read a CRL shard in PEM',
    fields: withIssuerRef(shardPathFields),
    isPublic: true,
    handle: readCrlShardPem,
  }),
  route.reviewed({
    operation: 'write',
    path: 'issuer/:issuer_ref/resign-crls',
    summary: "Merge and re-sign an issuer's CRLs from several clusters",
    fields: withIssuerRef(resignCrlsFields),
    handle: resignCrls,
  }),
  route.reviewed({
    operation: 'write',
    path: 'issuer/:issuer_ref/sign-revocation-list',
    summary: 'Sign a CRL with the given entries',
    fields: withIssuerRef(signCrlFields),
    handle: signRevocationList,
  }),
  route.harmless({ operation: 'read', path: 'crl/rotate', summary: 'Rotate the CRLs', fields: {}, handle: rotateCrl }),
  route.harmless({
    operation: 'read',
    path: 'crl/rotate-delta',
    restrictedBy: ['crl/rotate'],
    summary: 'Rotate the CRLs, including delta CRLs',
    fields: {},
    handle: rotateCrl,
  }),
  route.harmless({
    operation: 'read',
    path: 'ocsp/:req*',
    summary: 'Query certificate status with an OCSP request in the path (RFC 6960)',
    fields: ocspPathFields,
    isPublic: true,
    handle: handleOcspGet,
  }),
  route.harmless({
    operation: 'write',
    path: 'ocsp',
    summary: 'Query certificate status with an OCSP request in the body',
    fields: {},
    isPublic: true,
    takesBody: true,
    handle: handleOcspPost,
  }),
];

const roleRoutes: readonly Route<PkiFact>[] = [
  route.harmless({ operation: 'list', path: 'roles', summary: 'List roles', fields: pageFields, handle: listRoles }),
  route.harmless({
    operation: 'read',
    path: 'roles/:name',
    summary: 'Read a role',
    fields: { name },
    handle: readRole,
  }),
  route.reviewed({
    operation: 'write',
    path: 'roles/:name',
    summary: 'Create or replace a role, resetting omitted fields',
    fields: { ...unsupportedRoleFields, ...roleFields, name },
    form: { common: ['allowed_domains', 'allow_subdomains', 'allow_bare_domains', 'ttl', 'max_ttl', 'key_type'] },
    handle: writeRole,
  }),
  route.reviewed({
    operation: 'patch',
    path: 'roles/:name',
    summary: 'Update selected fields of a role',
    fields: { ...makeFieldsOptional(unsupportedRoleFields), ...makeFieldsOptional(roleFields), name },
    handle: patchRole,
  }),
  route.reviewed({
    operation: 'delete',
    path: 'roles/:name',
    summary: 'Delete a role',
    fields: { name },
    handle: deleteRole,
  }),
];

const configRoutes: readonly Route<PkiFact>[] = [
  route.harmless({
    operation: 'read',
    path: 'config/issuers',
    summary: 'Read the default issuer configuration',
    fields: {},
    handle: configure.readIssuersConfig,
  }),
  route.reviewed({
    operation: 'write',
    path: 'config/issuers',
    summary: 'Set the default issuer',
    fields: configure.issuersConfigFields,
    handle: configure.writeIssuersConfig,
  }),
  route.harmless({
    operation: 'read',
    path: 'config/keys',
    summary: "Read the default key's ID",
    fields: {},
    handle: configure.readKeysConfig,
  }),
  route.reviewed({
    operation: 'write',
    path: 'config/keys',
    summary: 'Set the default key',
    fields: configure.keysConfigFields,
    handle: configure.writeKeysConfig,
  }),
  route.harmless({
    operation: 'read',
    path: 'config/urls',
    summary: 'Read the AIA and CRL URLs for new certificates',
    fields: {},
    handle: configure.readUrlsConfig,
  }),
  route.reviewed({
    operation: 'write',
    path: 'config/urls',
    summary: 'Set the AIA and CRL URLs for new certificates',
    fields: configure.urlsConfigFields,
    handle: configure.writeUrlsConfig,
  }),
  route.harmless({
    operation: 'read',
    path: 'config/cluster',
    summary: "Read the mount's external URLs",
    fields: {},
    handle: configure.readClusterConfig,
  }),
  route.reviewed({
    operation: 'write',
    path: 'config/cluster',
    summary: "Set the mount's external URLs",
    fields: configure.clusterConfigFields,
    handle: configure.writeClusterConfig,
  }),
  route.harmless({
    operation: 'read',
    path: 'config/crl',
    summary: 'Read the CRL and OCSP configuration',
    fields: {},
    handle: readCrlConfig,
  }),
  route.reviewed({
    operation: 'write',
    path: 'config/crl',
    summary: 'Configure CRLs and OCSP',
    fields: crlConfigFields,
    form: { common: ['expiry', 'auto_rebuild', 'disable', 'ocsp_disable'] },
    handle: writeCrlConfig,
  }),
  route.harmless({
    operation: 'read',
    path: 'config/expiry-events',
    summary: 'Read the expiry event configuration',
    fields: {},
    handle: readExpiryEventConfig,
  }),
  route.reviewed({
    operation: 'write',
    path: 'config/expiry-events',
    summary: 'Configure events for expiring certificates and issuers',
    fields: expiryEventConfigFields,
    handle: writeExpiryEventConfig,
  }),
  route.harmless({
    operation: 'read',
    path: 'config/auto-tidy',
    summary: 'Read the automatic tidy configuration',
    fields: {},
    handle: tidy.readAutoTidy,
  }),
  route.reviewed({
    operation: 'write',
    path: 'config/auto-tidy',
    summary: 'Configure automatic tidy',
    fields: tidy.autoTidyFields,
    form: { common: ['enabled', 'interval_duration', 'tidy_cert_store', 'tidy_revoked_certs', 'safety_buffer'] },
    handle: tidy.writeAutoTidy,
  }),
  route.reviewed({
    operation: 'write',
    path: 'tidy',
    summary: 'Start deleting expired certificates, issuers or ACME accounts',
    fields: tidyFields,
    allowedWhenDiskFull: true,
    handle: tidy.startTidy,
  }),
  route.reviewed({
    operation: 'write',
    path: 'tidy-cancel',
    summary: 'Cancel the running tidy operation',
    fields: {},
    handle: tidy.cancelTidy,
  }),
  route.harmless({
    operation: 'read',
    path: 'tidy-status',
    summary: 'Read the status of the latest tidy operation',
    fields: {},
    handle: tidy.readTidyStatus,
  }),
];

/** The Vault-compatible PKI secrets engine: CAs, certificate issuance, CRLs, OCSP and ACME. */
export const pki: Engine = defineEngine<PkiFact>({
  kind: 'pki',
  description: 'certificate authorities',
  isWorkerSafe: true,
  inventory: { listMountReferences },
  irreplaceableLists: { keys: 'private keys', issuers: 'issuers', certs: 'certificates', eab: 'ACME account keys' },
  facts: pkiFacts,
  standby: {
    ordinaryWrites: [
      '*issue/:role',
      '*issue-many/*',
      '*sign/:role',
      '*sign-*',
      '*acme/new-eab',
      'trust-bundle/report',
      'tidy*',
    ],
    publicRevocations: ['*acme/revoke-cert', '*acme/key-change', '*acme/account/:kid'],
    keyFacts: {
      keyAdded: true,
      issuerAdded: (fact, state) => !isAwaitedByRotation(fact.issuer, state),
      defaultIssuerSet: true,
    },
  },
  vaultFields,
  secretFields: ['key', 'pkcs12'],
  routes: [
    ...issuanceRoutes,
    ...certificateRoutes,
    ...caRoutes,
    ...issuerRoutes,
    ...keyRoutes,
    ...crlRoutes,
    ...roleRoutes,
    ...celRoutes,
    ...configRoutes,
    ...rotationRoutes,
    ...acmeRoutes,
    ...storedIssuerImportRoutes,
    importCertificatesRoute,
  ].map((row) => ({ ...row, handle: withRevocationEvents(withCrlRotation(row.handle)) })),
  apply: applyPkiFact,
  repeatsLostFact,
  gauges: [...certificateGauges, rotationGauge, outageBudgetGauge],
  revoke: withRevocationEvents(revokeLeasedCertificate),
  findLeasedName: (payload) => formatSerial(Buffer.from(payload).toString('hex')),
  credentials: certificateStore,
  isSelfContained: true,
  // Anyone can start ACME's timers, so they must not use up the quota of the namespace's other timers.
  timers: [
    {
      prefix: rotationStorageKey,
      class: 'ca-rotation',
      isCalendar: true,
      rotationPath: 'rotation',
      findDueMs: (state, name) => (name === '' ? readRotationState(state).dueMs : undefined),
    },
    { prefix: crlSigningStorageKey, class: 'ca-rotation', isCalendar: true, firesAfterRollback: true },
    { prefix: 'acme/', class: 'exempt' },
    { prefix: certificatePrefix, class: 'exempt' },
  ],
  externalSystem: (job, state) => {
    if (job.kind !== 'due') return undefined;
    if (job.key.startsWith(authorizationPrefix)) return 'acme';
    // A blocked rotation may be waiting for an external key, which can be the parent's.
    const isBlocked = job.key === rotationStorageKey && readRotationState(state).problem !== undefined;
    return isBlocked || job.key === crlSigningStorageKey ? 'external-keys' : undefined;
  },
  handleDelegated: (call, request, child) => withRevocationEvents(handleChildRequest)(call, { ...request, child }),
  due: async (call, key) => {
    if (key === rotationStorageKey)
      return await withRevocationEvents(withCrlRotation(runScheduledRotation))(call, undefined);
    if (key.startsWith(bundleReportPrefix)) return expireBundleReport(call, key);
    if (key.startsWith(certificatePrefix)) return expireServiceCertificate(call, key);
    if (key === crlSigningStorageKey) return await signStoredCrls(call);
    if (key === expiryScanStorageKey) return await scanExpiringCertificates(call);
    return await (key === tidyStatusKey
      ? withCrlRotation(tidy.runTidyStep)(call, undefined)
      : runScheduledAcmeJob(call, key));
  },
});
