// Builds well-formed cryptographic keys with very large parameters. The parameters are not prime, but a parser needs a
// lot of CPU time to detect that.
import { createHash } from 'node:crypto';

const bigEndian = (value: number, bytes: number): Buffer =>
  Buffer.from(value.toString(16).padStart(2 * bytes, '0'), 'hex');

function der(tag: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const length = content.length < 128 ? [content.length] : [0x82, ...bigEndian(content.length, 2)];
  return Buffer.concat([Buffer.from([tag, ...length]), content]);
}

function pem(label: string, bytes: Buffer): string {
  return `-----BEGIN ${label}-----\n${bytes.toString('base64').replaceAll(/.{1,64}/g, '$&\n')}-----END ${label}-----\n`;
}

/**
 * Builds a PKCS #8 DSA private key (RFC 5958). OpenSSL computes g^x mod p when parsing it. `bytes` must be at least
 * 256.
 */
export function buildDsaPrivateKey(bytes: number): string {
  const integer = (fill: number): Buffer => der(2, Buffer.alloc(bytes, fill));
  const parameters = der(0x30, integer(0x7f), integer(0x7d), integer(0x35));
  const algorithm = der(0x30, der(6, Buffer.from('2a8648ce380401', 'hex')), parameters);
  const key = der(0x30, der(2, Buffer.alloc(1)), algorithm, der(4, integer(0x5b)));
  return pem('PRIVATE KEY', key);
}

/** Builds a PEM RSA key pair whose private parameters are sized independently of the modulus. */
export function buildRsaKeyPair(modulusBytes: number, factorBytes: number): { privateKey: string; publicKey: string } {
  const integer = (bytes: number, fill: number): Buffer => der(2, Buffer.alloc(1), Buffer.alloc(bytes, fill));
  const publicPart = [integer(modulusBytes, 0xfd), der(2, bigEndian(65_537, 3))];
  const privatePart = [0x91, 0xfb, 0xf7, 0x93, 0x95, 0x97].map((fill) => integer(factorBytes, fill));
  const algorithm = Buffer.from('300d06092a864886f70d0101010500', 'hex');
  return {
    privateKey: pem('RSA PRIVATE KEY', der(0x30, der(2, Buffer.alloc(1)), ...publicPart, ...privatePart)),
    publicKey: pem('PUBLIC KEY', der(0x30, algorithm, der(3, Buffer.alloc(1), der(0x30, ...publicPart)))),
  };
}

/**
 * Builds a base64 OpenPGP DSA public key with an invalid self-signature. A parser must fully verify the signature to
 * reject the key (RFC 4880, section 5.2.4).
 */
export function buildPgpDsaKey(bytes: number): string {
  const join = (...parts: readonly (Buffer | readonly number[])[]): Buffer =>
    Buffer.concat(parts.map((part) => Buffer.from(part)));
  const packet = (tag: number, body: Buffer): Buffer => join([0xc0 | tag, 0xff], bigEndian(body.length, 4), body);
  const integer = (fill: number): Buffer => join(bigEndian(8 * bytes, 2), Buffer.alloc(bytes, fill));
  const created = bigEndian(1_600_000_000, 4);
  const key = join([4], created, [17], ...[0xfd, 0xfb, 0x95, 0x97].map(integer));
  const hashedKey = join([0x99], bigEndian(key.length, 2), key);
  const keyId = createHash('sha1').update(hashedKey).digest().subarray(12);
  const user = Buffer.from('fuzz');
  const header = join([4, 0x13, 17, 8, 0, 16], [5, 2], created, [9, 16], keyId);
  const signed = join(
    hashedKey,
    [0xb4],
    bigEndian(user.length, 4),
    user,
    header,
    [4, 0xff],
    bigEndian(header.length, 4),
  );
  const digestPrefix = createHash('sha256').update(signed).digest().subarray(0, 2);
  const signature = join(header, [0, 0], digestPrefix, integer(0x99), [0, 2, 2]);
  return join(packet(6, key), packet(13, user), packet(2, signature)).toString('base64');
}
