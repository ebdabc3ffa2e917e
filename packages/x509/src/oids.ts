// Pre-encoded DER object identifiers.
import { oid } from './der.ts';

export const ecPublicKey: Buffer = oid('1.2.840.10045.2.1');
export const rsaEncryption: Buffer = oid('1.2.840.113549.1.1.1');
export const ed25519: Buffer = oid('1.3.101.112');

export const p256: Buffer = oid('1.2.840.10045.3.1.7');
export const p384: Buffer = oid('1.3.132.0.34');
export const p521: Buffer = oid('1.3.132.0.35');

export const ecdsaSha1: Buffer = oid('1.2.840.10045.4.1');
export const rsaSha1: Buffer = oid('1.2.840.113549.1.1.5');
export const oiwRsaSha1: Buffer = oid('1.3.14.3.2.29');
export const ecdsaSha256: Buffer = oid('1.2.840.10045.4.3.2');
export const ecdsaSha384: Buffer = oid('1.2.840.10045.4.3.3');
export const ecdsaSha512: Buffer = oid('1.2.840.10045.4.3.4');
export const rsaSha256: Buffer = oid('1.2.840.113549.1.1.11');
export const rsaSha384: Buffer = oid('1.2.840.113549.1.1.12');
export const rsaSha512: Buffer = oid('1.2.840.113549.1.1.13');
export const rsaPss: Buffer = oid('1.2.840.113549.1.1.10');
export const mgf1: Buffer = oid('1.2.840.113549.1.1.8');

export const sha1: Buffer = oid('1.3.14.3.2.26');
export const sha256: Buffer = oid('2.16.840.1.101.3.4.2.1');
export const sha384: Buffer = oid('2.16.840.1.101.3.4.2.2');
export const sha512: Buffer = oid('2.16.840.1.101.3.4.2.3');

export const ocspBasic: Buffer = oid('1.3.6.1.5.5.7.48.1.1');
export const ocspNonce: Buffer = oid('1.3.6.1.5.5.7.48.1.2');

export const acmeIdentifier: Buffer = oid('1.3.6.1.5.5.7.1.31');

export const pkcs7Data: Buffer = oid('1.2.840.113549.1.7.1');
export const pkcs7SignedData: Buffer = oid('1.2.840.113549.1.7.2');
export const shroudedKeyBag: Buffer = oid('1.2.840.113549.1.12.10.1.2');
export const certificateBag: Buffer = oid('1.2.840.113549.1.12.10.1.3');
export const x509Certificate: Buffer = oid('1.2.840.113549.1.9.22.1');
export const pbkdf2: Buffer = oid('1.2.840.113549.1.5.12');
export const pbmac1: Buffer = oid('1.2.840.113549.1.5.14');
export const hmacWithSha256: Buffer = oid('1.2.840.113549.2.9');
export const javaTrustedKeyUsage: Buffer = oid('2.16.840.1.113894.746875.1.1');
export const localKeyId: Buffer = oid('1.2.840.113549.1.9.21');

export const extensionRequest: Buffer = oid('1.2.840.113549.1.9.14');

export const subjectKeyIdentifier: Buffer = oid('2.5.29.14');
export const keyUsage: Buffer = oid('2.5.29.15');
export const subjectAltName: Buffer = oid('2.5.29.17');
export const basicConstraints: Buffer = oid('2.5.29.19');
export const crlNumber: Buffer = oid('2.5.29.20');
export const nameConstraints: Buffer = oid('2.5.29.30');
export const crlDistributionPoints: Buffer = oid('2.5.29.31');
export const freshestCrl: Buffer = oid('2.5.29.46');
export const deltaCrlIndicator: Buffer = oid('2.5.29.27');
export const issuingDistributionPoint: Buffer = oid('2.5.29.28');
export const certificatePolicies: Buffer = oid('2.5.29.32');
export const policyMappings: Buffer = oid('2.5.29.33');
export const policyConstraints: Buffer = oid('2.5.29.36');
export const inhibitAnyPolicy: Buffer = oid('2.5.29.54');
export const authorityKeyIdentifier: Buffer = oid('2.5.29.35');
export const extendedKeyUsage: Buffer = oid('2.5.29.37');
export const authorityInfoAccess: Buffer = oid('1.3.6.1.5.5.7.1.1');
export const cpsQualifier: Buffer = oid('1.3.6.1.5.5.7.2.1');
export const userNoticeQualifier: Buffer = oid('1.3.6.1.5.5.7.2.2');
export const accessOcsp: Buffer = oid('1.3.6.1.5.5.7.48.1');
export const accessCaIssuers: Buffer = oid('1.3.6.1.5.5.7.48.2');

export const anyExtendedKeyUsage: Buffer = oid('2.5.29.37.0');
export const clientAuth: Buffer = oid('1.3.6.1.5.5.7.3.2');
export const serverAuth: Buffer = oid('1.3.6.1.5.5.7.3.1');
export const ocspSigning: Buffer = oid('1.3.6.1.5.5.7.3.9');

export const commonName: Buffer = oid('2.5.4.3');
export const organization: Buffer = oid('2.5.4.10');
export const organizationalUnit: Buffer = oid('2.5.4.11');
export const emailAddress: Buffer = oid('1.2.840.113549.1.9.1');
export const serialNumber: Buffer = oid('2.5.4.5');
export const userId: Buffer = oid('0.9.2342.19200300.100.1.1');
export const subjectDirectoryAttributes: Buffer = oid('2.5.29.9');
