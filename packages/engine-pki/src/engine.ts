// START HERE: what a mount of certificate authorities answers to, one row for each operation on a path.
import { defineEngine, type Engine, type Route, routesOf } from '@lockstep/contract/engine';
import { type FieldSpec, type Fields, textField } from '@lockstep/contract/fields';
import { listPageFields } from '@lockstep/contract/list-page';
import { serialTextMax } from '@lockstep/x509/limits';
import { doAcmeWork } from './acme/due.ts';
import { authorizationPrefix } from './acme/keys.ts';
import { acmeRoutes } from './acme/routes.ts';
import { applyPki } from './apply.ts';
import { intermediateFields, keyFields, rootFields } from './issuers/authority-fields.ts';
import { deleteIssuer, deleteRoot } from './issuers/delete-authorities.ts';
import { crossSign, crossSignFields, generateIntermediate } from './issuers/generate-intermediate.ts';
import { generateRoot, rotateRoot } from './issuers/generate-root.ts';
import { bundleFields, importBundle, importCertificates, importKey, keyImportFields } from './issuers/import-bundle.ts';
import * as keys from './issuers/manage-keys.ts';
import * as issuers from './issuers/read-issuers.ts';
import { revokeIssuer } from './issuers/revoke-issuer.ts';
import { signIntermediate, signIntermediateFields } from './issuers/sign-intermediate.ts';
import { selfIssuedFields, signSelfIssued } from './issuers/sign-self-issued.ts';
import { issuerUpdateFields, patchIssuer, updateIssuer } from './issuers/update-issuer.ts';
import { certificateGauges } from './certificates/expiring.ts';
import { issueCertificate, revokeLeased } from './certificates/issue-certificate.ts';
import { issueFields, issuerInPath, roleInPath, signFields } from './certificates/issue-fields.ts';
import { issueMany, manyFields, signMany } from './certificates/issue-many.ts';
import { detailedFields, listDetailed } from './certificates/list-detailed.ts';
import { pageFields } from './certificates/list-page.ts';
import * as certificates from './certificates/read-certificates.ts';
import { signCsr } from './certificates/sign-csr.ts';
import { signVerbatim, verbatimFields } from './certificates/sign-verbatim.ts';
import { type PkiFact, pkiFacts } from './facts.generated.ts';
import { expiryScanKey, tidyKey } from './keys.ts';
import { nameLengthMax } from './limits.ts';
import { answerOcspInBody, answerOcspInPath, ocspInPath } from './revocation/answer-ocsp.ts';
import {
  readCrlDer,
  readCrlJson,
  readCrlPem,
  readIssuerCrl,
  readShardDer,
  readShardPem,
  rotateCrl,
  shardInPath,
} from './revocation/read-crl.ts';
import { revokeCertificate, revokeFields } from './revocation/revoke-certificate.ts';
import { revokeWithKey, revokeWithKeyFields } from './revocation/revoke-with-key.ts';
import { resignCrls, resignFields, signListFields, signRevocationList } from './revocation/sign-lists.ts';
import { celRoutes } from './cel/cel-roles.ts';
import { deleteRole, listRoles, readRole } from './roles/read-roles.ts';
import { optional, roleFields, unsupportedRoleFields } from './roles/role-fields.ts';
import { patchRole, writeRole } from './roles/write-role.ts';
import * as configure from './settings/configure.ts';
import { crlConfigFields, readCrlConfig, writeCrlConfig } from './settings/crl-config.ts';
import * as tidy from './tidy/tidy.ts';
import { tidyFields } from './tidy/tidy-fields.ts';
import { reportingRevocations } from './events/certificate-events.ts';
import { expiryFields, readExpiryConfig, writeExpiryConfig } from './events/expiry-config.ts';
import { scanExpiry } from './events/scan-expiry.ts';

const route = routesOf<PkiFact>();

const name: FieldSpec<string> = textField({ required: true, max: nameLengthMax, description: "the role's name" });
const serial: FieldSpec<string> = textField({
  required: true,
  max: serialTextMax,
  description: 'the serial, with colons or hyphens',
});

// biome-ignore format: a table, one row for each route
const issuing: readonly Route<PkiFact>[] = [
  route({ operation: 'write', path: 'issue/:role', summary: 'make a key and a certificate for it', fields: issueFields, onRepeat: 'supersede', handle: issueCertificate }),
  route({ operation: 'write', path: 'issuer/:issuer_ref/issue/:role', summary: 'the same, by a certain issuer', fields: { ...issueFields, ...issuerInPath }, onRepeat: 'supersede', handle: issueCertificate }),
  route({ operation: 'write', path: 'sign/:role', summary: 'sign a certificate request', fields: signFields, handle: signCsr }),
  route({ operation: 'write', path: 'issuer/:issuer_ref/sign/:role', summary: 'the same, by a certain issuer', fields: { ...signFields, ...issuerInPath }, handle: signCsr }),
  route({ operation: 'write', path: 'sign-verbatim', summary: 'sign a certificate request as it is', fields: verbatimFields, handle: signVerbatim }),
  route({ operation: 'write', path: 'sign-verbatim/:role', summary: 'the same, with validity and issuer of a role', fields: { ...verbatimFields, ...roleInPath }, handle: signVerbatim }),
  route({ operation: 'write', path: 'issuer/:issuer_ref/sign-verbatim', summary: 'the same, by a certain issuer', fields: { ...verbatimFields, ...issuerInPath }, handle: signVerbatim }),
  route({ operation: 'write', path: 'issuer/:issuer_ref/sign-verbatim/:role', summary: 'both', fields: { ...verbatimFields, ...roleInPath, ...issuerInPath }, handle: signVerbatim }),
  route({ operation: 'write', path: 'issue-many/:role', summary: 'many keys and certificates by one request', fields: manyFields, onRepeat: 'supersede', handle: issueMany }),
  route({ operation: 'write', path: 'issuer/:issuer_ref/issue-many/:role', summary: 'the same, by a certain issuer', fields: { ...manyFields, ...issuerInPath }, onRepeat: 'supersede', handle: issueMany }),
  route({ operation: 'write', path: 'sign-many/:role', summary: 'sign many certificate requests by one', fields: manyFields, handle: signMany }),
  route({ operation: 'write', path: 'issuer/:issuer_ref/sign-many/:role', summary: 'the same, by a certain issuer', fields: { ...manyFields, ...issuerInPath }, handle: signMany }),
  route({ operation: 'write', path: 'revoke', summary: 'revoke a certificate', fields: revokeFields, allowedWhenDiskFull: true, handle: revokeCertificate }),
  route({ operation: 'write', path: 'revoke-with-key', summary: 'revoke a certificate whose private key one has', fields: revokeWithKeyFields, allowedWhenDiskFull: true, handle: revokeWithKey }),
];

// biome-ignore format: a table, one row for each route
const certificateRoutes: readonly Route<PkiFact>[] = [
  route({ operation: 'list', path: 'certs', summary: 'serials of stored certificates', fields: pageFields, handle: certificates.listCertificates }),
  route({ operation: 'list', path: 'certs/detailed', summary: 'stored certificates, and what is in them', fields: detailedFields, handle: listDetailed }),
  route({ operation: 'list', path: 'certs/revoked', summary: 'serials of revoked certificates', fields: pageFields, handle: certificates.listRevoked }),
  route({ operation: 'read', path: 'cert/:serial', summary: 'a certificate, and whether it is revoked', fields: { serial }, isPublic: true, handle: certificates.readCertificate }),
  route({ operation: 'read', path: 'cert/:serial/raw', summary: 'a certificate in DER', fields: { serial }, isPublic: true, handle: certificates.readCertificateDer }),
  route({ operation: 'read', path: 'cert/:serial/raw/pem', summary: 'a certificate in PEM', fields: { serial }, isPublic: true, handle: certificates.readCertificatePem }),
];

const ofIssuer = <S extends Fields>(fields: S): S & typeof issuerInPath => ({ ...fields, ...issuerInPath });

// biome-ignore format: a table, one row for each route
const authorityRoutes: readonly Route<PkiFact>[] = [
  route({ operation: 'write', path: 'root/generate/:exported', summary: 'make a self-signed authority', fields: rootFields, handle: generateRoot }),
  route({ operation: 'write', path: 'issuers/generate/root/:exported', summary: 'the same', fields: rootFields, handle: generateRoot }),
  route({ operation: 'write', path: 'root/rotate/:exported', summary: 'make the root that takes over later', fields: rootFields, handle: rotateRoot }),
  route({ operation: 'write', path: 'root/replace', summary: 'let it take over', fields: configure.replaceRootFields, handle: configure.replaceRoot }),
  route({ operation: 'delete', path: 'root', summary: 'delete all issuers and keys', fields: {}, needsSudo: true, handle: deleteRoot }),
  route({ operation: 'write', path: 'intermediate/generate/:exported', summary: 'make a key, and a request for an authority elsewhere to sign', fields: intermediateFields, handle: generateIntermediate }),
  route({ operation: 'write', path: 'issuers/generate/intermediate/:exported', summary: 'the same', fields: intermediateFields, handle: generateIntermediate }),
  route({ operation: 'write', path: 'intermediate/cross-sign', summary: 'make a request for a key that the mount has', fields: crossSignFields, handle: crossSign }),
  route({ operation: 'write', path: 'intermediate/set-signed', summary: 'bring the signed certificate', fields: bundleFields, handle: importCertificates }),
  route({ operation: 'write', path: 'issuers/import/cert', summary: 'import certificates of authorities', fields: bundleFields, handle: importCertificates }),
  route({ operation: 'write', path: 'issuers/import/bundle', summary: 'import certificates and keys of authorities', fields: bundleFields, handle: importBundle }),
  route({ operation: 'write', path: 'config/ca', summary: 'the same', fields: bundleFields, handle: importBundle }),
  route({ operation: 'write', path: 'root/sign-intermediate', summary: 'sign an authority elsewhere', fields: signIntermediateFields, handle: signIntermediate }),
  route({ operation: 'write', path: 'issuer/:issuer_ref/sign-intermediate', summary: 'the same, by a certain issuer', fields: ofIssuer(signIntermediateFields), handle: signIntermediate }),
  route({ operation: 'write', path: 'root/sign-self-issued', summary: 'sign another root as it is', fields: selfIssuedFields, needsSudo: true, handle: signSelfIssued }),
  route({ operation: 'write', path: 'issuer/:issuer_ref/sign-self-issued', summary: 'the same, by a certain issuer', fields: ofIssuer(selfIssuedFields), needsSudo: true, handle: signSelfIssued }),
  route({ operation: 'read', path: 'ca', summary: "the default issuer's certificate in DER", fields: {}, isPublic: true, handle: issuers.readCaDer }),
  route({ operation: 'read', path: 'ca/pem', summary: "the default issuer's certificate in PEM", fields: {}, isPublic: true, handle: issuers.readCaPem }),
  route({ operation: 'read', path: 'ca_chain', summary: "the default issuer's chain in PEM", fields: {}, isPublic: true, handle: issuers.readCaChain }),
  route({ operation: 'read', path: 'cert/ca', summary: "the default issuer's certificate", fields: {}, isPublic: true, handle: issuers.readCaJson }),
  route({ operation: 'read', path: 'cert/ca_chain', summary: "the default issuer's chain", fields: {}, isPublic: true, handle: issuers.readCaJson }),
];

// biome-ignore format: a table, one row for each route
const issuerRoutes: readonly Route<PkiFact>[] = [
  route({ operation: 'list', path: 'issuers', summary: 'the authorities of this mount', fields: listPageFields, isPublic: true, handle: issuers.listIssuers }),
  route({ operation: 'read', path: 'issuer/:issuer_ref', summary: 'an authority and its settings', fields: issuerInPath, handle: issuers.readIssuer }),
  route({ operation: 'write', path: 'issuer/:issuer_ref', summary: 'set its settings; what is left out goes back to its default', fields: ofIssuer(issuerUpdateFields), handle: updateIssuer }),
  route({ operation: 'patch', path: 'issuer/:issuer_ref', summary: 'change some of its settings', fields: ofIssuer(issuerUpdateFields), handle: patchIssuer }),
  route({ operation: 'delete', path: 'issuer/:issuer_ref', summary: 'delete it; its key and its certificates stay', fields: issuerInPath, handle: deleteIssuer }),
  route({ operation: 'write', path: 'issuer/:issuer_ref/revoke', summary: 'revoke it: it issues nothing more', fields: issuerInPath, allowedWhenDiskFull: true, handle: revokeIssuer }),
  route({ operation: 'read', path: 'issuer/:issuer_ref/json', summary: 'its certificate and chain', fields: issuerInPath, isPublic: true, handle: issuers.readIssuerJson }),
  route({ operation: 'read', path: 'issuer/:issuer_ref/der', summary: 'its certificate in DER', fields: issuerInPath, isPublic: true, handle: issuers.readIssuerDer }),
  route({ operation: 'read', path: 'issuer/:issuer_ref/p7c', summary: 'its certificate and chain in PKCS #7', fields: issuerInPath, isPublic: true, handle: issuers.readIssuerP7c }),
  route({ operation: 'read', path: 'issuer/:issuer_ref/pem', summary: 'its certificate in PEM', fields: issuerInPath, isPublic: true, handle: issuers.readIssuerPem }),
];

// biome-ignore format: a table, one row for each route
const keyRoutes: readonly Route<PkiFact>[] = [
  route({ operation: 'list', path: 'keys', summary: 'the keys of this mount', fields: listPageFields, handle: keys.listKeys }),
  route({ operation: 'read', path: 'key/:key_ref', summary: 'what kind of key it is; never the key', fields: keys.keyInPath, handle: keys.readKey }),
  route({ operation: 'write', path: 'key/:key_ref', summary: 'rename a key', fields: { ...keys.keyInPath, key_name: keyFields.key_name }, handle: keys.renameKey }),
  route({ operation: 'delete', path: 'key/:key_ref', summary: 'delete a key that no issuer needs', fields: keys.keyInPath, handle: keys.deleteKey }),
  route({ operation: 'write', path: 'keys/generate/:exported', summary: 'make a key', fields: keys.generateKeyFields, handle: keys.generateAuthorityKey }),
  route({ operation: 'write', path: 'keys/import', summary: 'import a key', fields: keyImportFields, handle: importKey }),
];

// biome-ignore format: a table, one row for each route
const crlRoutes: readonly Route<PkiFact>[] = [
  route({ operation: 'read', path: 'crl', summary: "the default issuer's CRL in DER", fields: {}, isPublic: true, handle: readCrlDer('complete') }),
  route({ operation: 'read', path: 'crl/pem', summary: "the default issuer's CRL in PEM", fields: {}, isPublic: true, handle: readCrlPem('complete') }),
  route({ operation: 'read', path: 'crl/delta', summary: "the default issuer's delta CRL in DER", fields: {}, isPublic: true, handle: readCrlDer('delta') }),
  route({ operation: 'read', path: 'crl/delta/pem', summary: "the default issuer's delta CRL in PEM", fields: {}, isPublic: true, handle: readCrlPem('delta') }),
  route({ operation: 'read', path: 'cert/crl', summary: "the default issuer's CRL", fields: {}, isPublic: true, handle: readCrlJson('complete') }),
  route({ operation: 'read', path: 'cert/delta-crl', summary: "the default issuer's delta CRL", fields: {}, isPublic: true, handle: readCrlJson('delta') }),
  route({ operation: 'read', path: 'issuer/:issuer_ref/crl', summary: "an issuer's CRL", fields: issuerInPath, isPublic: true, handle: readIssuerCrl('complete') }),
  route({ operation: 'read', path: 'issuer/:issuer_ref/crl/der', summary: "an issuer's CRL in DER", fields: issuerInPath, isPublic: true, handle: readCrlDer('complete') }),
  route({ operation: 'read', path: 'issuer/:issuer_ref/crl/pem', summary: "an issuer's CRL in PEM", fields: issuerInPath, isPublic: true, handle: readCrlPem('complete') }),
  route({ operation: 'read', path: 'issuer/:issuer_ref/crl/delta', summary: "an issuer's delta CRL", fields: issuerInPath, isPublic: true, handle: readIssuerCrl('delta') }),
  route({ operation: 'read', path: 'issuer/:issuer_ref/crl/delta/der', summary: "an issuer's delta CRL in DER", fields: issuerInPath, isPublic: true, handle: readCrlDer('delta') }),
  route({ operation: 'read', path: 'issuer/:issuer_ref/crl/delta/pem', summary: "an issuer's delta CRL in PEM", fields: issuerInPath, isPublic: true, handle: readCrlPem('delta') }),
  route({ operation: 'read', path: 'issuer/:issuer_ref/crl/shard/:shard/der', summary: "one of an issuer's lists (see {{crl_shard}}) in DER", fields: ofIssuer(shardInPath), isPublic: true, handle: readShardDer }),
  route({ operation: 'read', path: 'issuer/:issuer_ref/crl/shard/:shard/pem', summary: 'the same in PEM', fields: ofIssuer(shardInPath), isPublic: true, handle: readShardPem }),
  route({ operation: 'write', path: 'issuer/:issuer_ref/resign-crls', summary: 'join lists of an issuer that several clusters have', fields: ofIssuer(resignFields), handle: resignCrls }),
  route({ operation: 'write', path: 'issuer/:issuer_ref/sign-revocation-list', summary: 'sign a list of just these entries', fields: ofIssuer(signListFields), handle: signRevocationList }),
  route({ operation: 'read', path: 'crl/rotate', summary: 'make CRLs with a higher number', fields: {}, handle: rotateCrl }),
  route({ operation: 'read', path: 'crl/rotate-delta', summary: 'the same', fields: {}, handle: rotateCrl }),
  route({ operation: 'read', path: 'ocsp/:req*', summary: 'is a certificate revoked? (RFC 6960)', fields: ocspInPath, isPublic: true, handle: answerOcspInPath }),
  route({ operation: 'write', path: 'ocsp', summary: 'the same, with the request as the body', fields: {}, isPublic: true, takesBody: true, handle: answerOcspInBody }),
];

// biome-ignore format: a table, one row for each route
const roleRoutes: readonly Route<PkiFact>[] = [
  route({ operation: 'list', path: 'roles', summary: 'names of roles', fields: pageFields, handle: listRoles }),
  route({ operation: 'read', path: 'roles/:name', summary: 'a role', fields: { name }, handle: readRole }),
  route({ operation: 'write', path: 'roles/:name', summary: 'set a role; what is left out goes back to its default', fields: { ...unsupportedRoleFields, ...roleFields, name }, handle: writeRole }),
  route({ operation: 'patch', path: 'roles/:name', summary: "change some of a role's fields", fields: { ...optional(unsupportedRoleFields), ...optional(roleFields), name }, handle: patchRole }),
  route({ operation: 'delete', path: 'roles/:name', summary: 'delete a role', fields: { name }, handle: deleteRole }),
];

// biome-ignore format: a table, one row for each route
const configRoutes: readonly Route<PkiFact>[] = [
  route({ operation: 'read', path: 'config/issuers', summary: 'the default issuer', fields: {}, handle: configure.readIssuersConfig }),
  route({ operation: 'write', path: 'config/issuers', summary: 'choose the default issuer', fields: configure.issuersConfigFields, handle: configure.writeIssuersConfig }),
  route({ operation: 'read', path: 'config/keys', summary: 'the default key', fields: {}, handle: configure.readKeysConfig }),
  route({ operation: 'write', path: 'config/keys', summary: 'choose the default key', fields: configure.keysConfigFields, handle: configure.writeKeysConfig }),
  route({ operation: 'read', path: 'config/urls', summary: 'URLs in certificates', fields: {}, handle: configure.readUrlsConfig }),
  route({ operation: 'write', path: 'config/urls', summary: 'set URLs in certificates', fields: configure.urlsConfigFields, handle: configure.writeUrlsConfig }),
  route({ operation: 'read', path: 'config/cluster', summary: 'where this mount is reached', fields: {}, handle: configure.readClusterConfig }),
  route({ operation: 'write', path: 'config/cluster', summary: 'say where this mount is reached', fields: configure.clusterConfigFields, handle: configure.writeClusterConfig }),
  route({ operation: 'read', path: 'config/crl', summary: 'how CRLs are made', fields: {}, handle: readCrlConfig }),
  route({ operation: 'write', path: 'config/crl', summary: 'set how CRLs are made', fields: crlConfigFields, handle: writeCrlConfig }),
  route({ operation: 'read', path: 'config/expiry-events', summary: 'when expiring certificates and issuers are reported', fields: {}, handle: readExpiryConfig }),
  route({ operation: 'write', path: 'config/expiry-events', summary: 'set when expiring certificates and issuers are reported', fields: expiryFields, handle: writeExpiryConfig }),
  route({ operation: 'read', path: 'config/auto-tidy', summary: 'what is tidied by itself', fields: {}, handle: tidy.readAutoTidy }),
  route({ operation: 'write', path: 'config/auto-tidy', summary: 'set what is tidied by itself', fields: tidy.autoTidyFields, handle: tidy.writeAutoTidy }),
  route({ operation: 'write', path: 'tidy', summary: 'take away what has expired', fields: tidyFields, allowedWhenDiskFull: true, handle: tidy.startTidy }),
  route({ operation: 'write', path: 'tidy-cancel', summary: 'end the tidy that runs', fields: {}, handle: tidy.cancelTidy }),
  route({ operation: 'read', path: 'tidy-status', summary: 'what the last tidy did', fields: {}, handle: tidy.readTidyStatus }),
];

export const pki: Engine = defineEngine<PkiFact>({
  kind: 'pki',
  description: 'certificate authorities',
  facts: pkiFacts,
  routes: [
    ...issuing,
    ...certificateRoutes,
    ...authorityRoutes,
    ...issuerRoutes,
    ...keyRoutes,
    ...crlRoutes,
    ...roleRoutes,
    ...celRoutes,
    ...configRoutes,
    ...acmeRoutes,
  ].map((row) => ({ ...row, handle: reportingRevocations(row.handle) })),
  apply: applyPki,
  gauges: certificateGauges,
  revoke: reportingRevocations(revokeLeased),
  isSelfContained: true,
  externalSystem: (job) => (job.kind === 'due' && job.key.startsWith(authorizationPrefix) ? 'acme' : undefined),
  due: async (call, key) => {
    if (key === expiryScanKey) return await scanExpiry(call);
    return await (key === tidyKey ? tidy.advanceTidy(call) : doAcmeWork(call, key));
  },
});
