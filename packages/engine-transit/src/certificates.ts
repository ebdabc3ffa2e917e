// Routes that create a CSR for a signing key and store the resulting certificate chain.
import { type Call, type Decision, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import { bitString, type Der, encode, oid, sequence } from '@lockstep/x509/der';
import { encodePem, parsePemBlocks } from '@lockstep/contract/pem';
import { selectSignatureAlgorithm } from '@lockstep/x509/sign-der';
import { parseUntrustedCertificate } from '@lockstep/x509/untrusted-key';
import { verifyCsr } from '@lockstep/x509/verify-csr';
import { encodeCsrInfo } from '@lockstep/x509/write-csr';
import type { TransitFact } from './facts.generated.ts';
import { keyVersionField, keyNameField } from './input-fields.ts';
import type { KeyType } from './key-types.ts';
import { runCryptoOperation } from './run-work.ts';
import { x509SignatureScheme } from './signature-job.ts';
import {
  type SelectedKeyVersion,
  loadPrivateKey,
  loadPublicKey,
  requireUsableKey,
  selectEncryptionVersion,
} from './usable-key.ts';
import { transitKey } from './inventory.ts';

/** Maximum length of a PEM certificate chain. Reading a key returns the chain of every version. */
const certificateChainPemLengthMax = 32 * 1024;

const route = createRouteFactory<TransitFact>();
const keyFields = { name: keyNameField, version: keyVersionField };

export const certificateRoutes: readonly Route<TransitFact>[] = [
  route.reviewed({
    operation: 'write',
    path: 'keys/:name/csr',
    uses: { name: transitKey },
    summary: 'Create a certificate request for a key',
    fields: {
      ...keyFields,
      csr: textField({
        description: 'A request in PEM whose subject and extensions are copied',
        default: '',
        max: certificateChainPemLengthMax,
      }),
    },
    handle: createCsr,
  }),
  route.reviewed({
    operation: 'write',
    path: 'keys/:name/set-certificate',
    summary: "Store a key's certificate chain",
    fields: {
      ...keyFields,
      certificate_chain: textField({
        description: 'Certificate chain in PEM, leaf first',
        required: true,
        max: certificateChainPemLengthMax,
      }),
    },
    handle: setCertificate,
  }),
];

interface KeyRequest {
  readonly name: string;
  readonly version: number;
}

function refuse(rule: string): never {
  throw new LockstepError('invalid-input', rule);
}

function requireSigningVersion(call: Call, request: KeyRequest): SelectedKeyVersion & { readonly type: KeyType } {
  const key = requireUsableKey(call, request.name, `key with provided name '${request.name}' not found`);
  if (!key.type.canSign) refuse(`key type '${key.type.name}' does not support signing`);
  if (key.settings.isDerived) refuse('operation not supported on keys with derivation enabled');
  return { type: key.type, ...selectEncryptionVersion(key, request.version) };
}

async function createCsr(call: Call, request: KeyRequest & { readonly csr: string }): Promise<Decision<TransitFact>> {
  const { type, version } = requireSigningVersion(call, request);
  const key = loadPrivateKey(type, version) ?? refuse('this version has only a public key, which cannot sign');
  const template = request.csr === '' ? undefined : verifyCsr(request.csr);
  const input = encodeCsrInfo({
    subject: template?.subject ?? sequence(),
    publicKey: { spki: Buffer.from(version.publicKey) },
    extensions: template?.extensions.map(({ der }) => der) ?? [],
  });
  const { der, hash } = getCsrAlgorithm(type);
  const work = { ...x509SignatureScheme, key, input, hash: hash ?? undefined };
  const signature =
    (await runCryptoOperation(call, 'makeSignature', work, Number.POSITIVE_INFINITY)) ?? refuse('the key cannot sign');
  const csr = `${encodePem('CERTIFICATE REQUEST', encode(sequence(input, der, bitString(signature))))}\n`;
  return { reply: { data: { csr, name: request.name, type: type.name } } };
}

function getCsrAlgorithm(type: KeyType): { readonly der: Der; readonly hash: string | null } {
  if ('oid' in type) return { der: sequence(oid(type.oid)), hash: null };
  const bits = 'bits' in type ? type.bits : 0;
  // brainpoolP512r1 uses SHA-512, like P-521.
  return selectSignatureAlgorithm({ type: type.family, bits: bits === 512 ? 521 : bits });
}

function setCertificate(
  call: Call,
  request: KeyRequest & { readonly certificate_chain: string },
): Decision<TransitFact> {
  const { name, certificate_chain } = request;
  const { type, number, version } = requireSigningVersion(call, request);
  const chain = parsePemBlocks(certificate_chain, 'certificate_chain').map(({ der }) =>
    parseUntrustedCertificate(der, 'certificate_chain'),
  );
  const [leaf, ...issuers] = chain;
  if (leaf === undefined) refuse('could not decode a PEM block in the certificate chain');
  if (issuers.some(({ ca }) => !ca)) refuse('only the first certificate of the chain may be a leaf');
  const versionPublicKey = loadPublicKey(version);
  if (
    leaf.publicKey.asymmetricKeyType !== versionPublicKey.asymmetricKeyType ||
    !leaf.publicKey.equals(versionPublicKey)
  )
    refuse('the first certificate is not for this version of the key');
  return {
    facts: [{ type: 'versionWritten', name, number, ...version, certificateChain: chain.map(({ raw }) => raw) }],
    reply: { data: { certificate_chain, name, type: type.name } },
  };
}
