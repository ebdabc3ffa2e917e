import { encode, integer, octetString, oid, sequence } from '@lockstep/x509/der';
import { DerReader } from '@lockstep/x509/der-reader';

const rsaPssOid = '1.2.840.113549.1.1.10';
const ed25519Oid = '1.3.101.112';
/** Encoded names of the Ed25519 curve: that of RFC 8410, and the older one that NSS and SoftHSM use. */
const ed25519Curves: readonly Buffer[] = [oid(ed25519Oid), oid('1.3.6.1.4.1.11591.15.1')];

/**
 * Converts the encodings of a private key that Vault imports to the standard ones. The result is still untrusted.
 *
 * - Bytes after the key are dropped, because some HSMs pad a key before they wrap it.
 * - An RSA-PSS key (RFC 4055) becomes a plain RSA key, without its restrictions.
 * - An Ed25519 key in an ECPrivateKey (RFC 5915), as PKCS #11 modules export it, gets the encoding of RFC 8410.
 */
export function normalizePrivateKey(der: Uint8Array): Uint8Array {
  const outer = new DerReader(der, 'key');
  const element = outer.next(0x30);
  const key = outer.inside(element);
  if (key.optional(0x02) === undefined || key.peek !== 0x30) return element.whole;
  const algorithm = key.enter(0x30);
  const algorithmOid = algorithm.next(0x06).whole;
  const inner = key.next(0x04).content;
  if (oid(rsaPssOid).equals(algorithmOid)) return inner;
  const curve = algorithm.optional(0x06)?.whole;
  if (curve === undefined || !ed25519Curves.some((known) => known.equals(curve))) return element.whole;
  const ecKey = new DerReader(inner, 'key').enter(0x30);
  ecKey.next(0x02);
  return encode(sequence(integer(0), sequence(oid(ed25519Oid)), octetString(ecKey.next(0x04).whole)));
}
