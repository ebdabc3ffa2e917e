import { generateKeyPair, type KeyObject, randomBytes } from 'node:crypto';
import { promisify } from 'node:util';
import type { JsonObject } from '@lockstep/client/client';
import { RequestError } from '@lockstep/client/request-error';
import { requireText } from '@lockstep/client/rotation/responses';
import { decodePkiCertificate } from '@lockstep/client/rotation/trust-bundle';
import { Secret } from '@lockstep/contract/secret';
import type { ConcurrencyLimiter } from '@lockstep/net/concurrency-limiter';
import { encode, octetString, sequence } from '@lockstep/x509/der';
import { encodeGeneralNames, parseIpAddress } from '@lockstep/x509/general-names';
import { encodeMlDsaPkcs8, exportPkcs8, getMlDsaParameterSet, mlDsaSeedBytes } from '@lockstep/x509/ml-dsa';
import * as oids from '@lockstep/x509/oids';
import { encodePem } from '@lockstep/contract/pem';
import { selectSignatureAlgorithm } from '@lockstep/x509/sign-der';
import { extractPublicKey, loadStoredPrivateKey } from '@lockstep/x509/stored-key';
import { writeCsr } from '@lockstep/x509/write-csr';
import type { CertificateRequest } from '@lockstep/service/delivery/file-spec';
import type { Requester } from '../workload/options.ts';
import { sendRequest } from '../workload/send-request.ts';
import { RenewalSchedule } from './renewal-schedule.ts';
import type { RenewedCertificateOptions, WorkloadCertificate } from './renewed-certificate.ts';

interface PkiClients {
  readonly client: Requester;
  /** Reads the mount's trust bundle. The certificates with the same one share a poll. */
  readonly bundleClient: Requester;
  readonly keyQueue: ConcurrencyLimiter;
}

/** Says how a `RenewedCertificate` obtains a certificate from a PKI role. */
export function describePkiCertificate(
  request: CertificateRequest,
  { client, bundleClient, keyQueue }: PkiClients,
): Pick<RenewedCertificateOptions, 'action' | 'issue' | 'schedule' | 'location'> {
  const obtain = request.hasIssuedKey === true ? requestCertificateWithKey : requestCertificate;
  return {
    action: `obtain a certificate from ${getRequestPath(request)}`,
    issue: (signal) => obtain(client, request, { signal, keyQueue }),
    schedule: new RenewalSchedule(),
    location: { kind: 'pki', mount: request.mount, client: bundleClient },
  };
}

/** Generates a key, and has a PKI role sign it. */
export async function requestCertificate(
  client: Requester,
  request: CertificateRequest,
  { signal, keyQueue }: { readonly signal: AbortSignal; readonly keyQueue: ConcurrencyLimiter },
): Promise<WorkloadCertificate> {
  const [type = '', bits = '0'] = request.keyType.split('-');
  const generate = (): Promise<KeyPair> => generateKey(type, Number(bits));
  const pair = await (type === 'rsa' ? keyQueue.tryRun(generate, { key: client, signal }) : generate());
  if (pair === undefined) throw signal.reason;
  const { publicKey, privateKey } = pair;
  const record = { type, bits: Number(bits), pkcs8: exportPkcs8(privateKey, 'the key') };
  const content = {
    subject: sequence(),
    publicKey: { spki: publicKey.export({ type: 'spki', format: 'der' }) },
    extensions: buildExtensions(request),
  };
  const csr = writeCsr(content, { record, key: privateKey }, selectSignatureAlgorithm(record));
  const response = await sendCertificateRequest(
    client,
    request,
    { csr: encodePem('CERTIFICATE REQUEST', csr) },
    signal,
  );
  return decodeCertificate(response, encodePem('PRIVATE KEY', record.pkcs8), type);
}

/** Has a PKI role generate a key and its certificate. */
async function requestCertificateWithKey(
  client: Requester,
  request: CertificateRequest,
  { signal }: { readonly signal: AbortSignal },
): Promise<WorkloadCertificate> {
  const [type = '', bits = '0'] = request.keyType.split('-');
  const keyFields = { key_type: type, key_bits: Number(bits), private_key_format: 'pkcs8' };
  const response = await sendCertificateRequest(client, request, keyFields, signal);
  return decodeCertificate(response, requireText(response, 'private_key').trim(), type);
}

function getRequestPath({ mount, role, hasIssuedKey }: CertificateRequest): string {
  return `${mount}/${hasIssuedKey === true ? 'issue' : 'sign'}/${role}`;
}

function sendCertificateRequest(
  client: Requester,
  request: CertificateRequest,
  keyFields: JsonObject,
  signal: AbortSignal,
): Promise<JsonObject> {
  // A role reads the alternative names from either the CSR or the request, depending on its use_csr_sans.
  const data = {
    ...keyFields,
    common_name: request.commonName,
    alt_names: request.altNames.join(','),
    ip_sans: request.ipSans,
    uri_sans: request.uriSans,
    ttl: request.ttlSeconds,
  };
  return sendRequest(
    client,
    { operation: 'write', path: getRequestPath(request), data },
    { signal, idempotencyKeys: 'none' },
  ).catch((error: unknown) => {
    if (!(error instanceof RequestError) || error.subcode !== 'key-not-allowed') throw error;
    const message = `${error.message}; key_type is ${request.keyType}, so change it in the file's settings or in the role`;
    throw new RequestError({ ...error.outcome, message });
  });
}

function decodeCertificate(response: JsonObject, keyPem: string, keyType: string): WorkloadCertificate {
  return {
    ...decodePkiCertificate(response),
    key: Secret.fromText(`${keyPem}\n`),
    serialNumber: requireText(response, 'serial_number'),
    pkiFields: { issuing_ca: response['issuing_ca'], ca_chain: response['ca_chain'], private_key_type: keyType },
  };
}

interface KeyPair {
  readonly privateKey: KeyObject;
  readonly publicKey: KeyObject;
}

async function generateKey(type: string, bits: number): Promise<KeyPair> {
  const generate = promisify(generateKeyPair);
  if (type === 'mldsa') return generateMlDsaKey(bits);
  if (type === 'rsa') return await generate('rsa', { modulusLength: bits });
  return await (type === 'ec' ? generate('ec', { namedCurve: `P-${bits}` }) : generate('ed25519'));
}

function generateMlDsaKey(bits: number): KeyPair {
  try {
    const privateKey = loadStoredPrivateKey(encodeMlDsaPkcs8(getMlDsaParameterSet(bits), randomBytes(mlDsaSeedBytes)));
    return { privateKey, publicKey: extractPublicKey(privateKey) };
  } catch (cause) {
    const message = `key_type mldsa-${bits} needs Node.js 26, but the agent runs on ${process.version}`;
    throw new Error(message, { cause });
  }
}

function buildExtensions({ altNames, ipSans, uriSans }: CertificateRequest): readonly Buffer[] {
  if (altNames.length + ipSans.length + uriSans.length === 0) return [];
  const names = encodeGeneralNames({
    dns: altNames.filter((name) => !name.includes('@')),
    emails: altNames.filter((name) => name.includes('@')),
    ips: ipSans.flatMap((text) => parseIpAddress(text) ?? []),
    uris: uriSans,
    others: [],
  });
  return [encode(sequence(oids.subjectAltName, octetString(names)))];
}
