import { crlSignedCodec, crlSigningCodec, type PkiFact } from '@lockstep/engine-pki/facts.generated';

const issuerId = 'external-issuer';
const keyId = 'external-key';
const external = { reference: 'hsm:root', publicKey: Buffer.from('key'), fingerprint: 'fingerprint' };

/** The facts of a CA with an external key. A recording has no HSM, so they go directly to the log. */
export const crlSigningScenarioFacts: readonly PkiFact[] = [
  { type: 'keyAdded', keyId, key: { name: '', type: 'ec', bits: 256, pkcs8: Buffer.alloc(0), external } },
  { ...crlSignedCodec.initial, type: 'crlSigned', issuerId, scope: 'complete', der: Buffer.from('crl') },
  { type: 'keyDeleted', keyId },
  { ...crlSigningCodec.initial, type: 'crlSigningAdvanced', changeCount: 1 },
];
