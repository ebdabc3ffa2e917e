import { hash } from 'node:crypto';
import { fieldError } from '@lockstep/contract/errors';
import { checkEdwardsPoint, checkRsaKeyComponents, unsupportedAlgorithmMessage } from './key-checks.ts';

/**
 * Maximum self-signatures in an OpenPGP key. Limits the time spent verifying them. A key needs one per user ID and one
 * per subkey.
 */
const pgpSelfSignaturesMax = 32;
/** Maximum self-signatures in an Ed448 OpenPGP key. OpenPGP.js verifies these in JavaScript, about ten times slower. */
const pgpEd448SelfSignaturesMax = 4;
/** Maximum packets in an OpenPGP key, including third-party certifications, which are parsed but not verified. */
const pgpPacketsMax = 512;
/** Maximum size of an OpenPGP key or signature packet. An RSA-8192 subkey binding has about 2,200 bytes. */
const pgpPacketBytesMax = 4096;

// OpenPGP packet tags and public key algorithm IDs (RFC 9580, sections 5 and 9.1).
const tags = { signature: 2, secretKey: 5, publicKey: 6, subkey: 14 };
/** Tags of packets whose content is not checked: marker, trust, user ID, user attribute and padding. */
const opaqueTags = new Set([10, 12, 13, 17, 21]);
const algorithms = { rsa: [1, 2, 3], ecdsa: 19, legacyEd25519: 22, ed25519: 27, ed448: 28 };

interface Packet {
  readonly tag: number;
  readonly body: Buffer;
}

/**
 * Rejects a binary OpenPGP public key (RFC 9580, section 10.1) that would be too expensive to validate or encrypt to.
 *
 * @throws {LockstepError} `invalid-input` for unexpected packets, a DSA primary key, oversized numbers or too many
 * self-signatures.
 */
export function checkPgpKey(bytes: Buffer, field: string): void {
  try {
    checkPackets(splitPackets(bytes, field), field);
  } catch (cause) {
    if (cause instanceof RangeError) throw fieldError(field, 'must be public keys in OpenPGP format', { cause });
    throw cause;
  }
}

function checkPackets([primary, ...rest]: readonly Packet[], field: string): void {
  if (primary?.tag === tags.secretKey) throw fieldError(field, 'must be public keys: it is a private key');
  if (primary?.tag !== tags.publicKey) throw new RangeError('no primary key');
  const algorithm = checkKeyPacket(primary, field);
  for (const packet of rest) {
    if (packet.tag === tags.subkey) checkKeyPacket(packet, field);
    else if (packet.tag !== tags.signature && !opaqueTags.has(packet.tag))
      throw fieldError(field, 'must be public keys, one per value, without other packets');
  }
  // Count the signatures that contain the primary key's ID. OpenPGP.js verifies only these self-signatures.
  const keyId = computeKeyId(primary.body);
  const selfSignatures = rest.filter(({ tag, body }) => tag === tags.signature && body.includes(keyId));
  const max = algorithm === algorithms.ed448 ? pgpEd448SelfSignaturesMax : pgpSelfSignaturesMax;
  if (selfSignatures.length > max)
    throw fieldError(field, `must have at most ${max} self-signatures; use gpg --export-options export-minimal`);
}

/**
 * Checks a key packet and returns its algorithm ID. Checks only RSA, ECDSA and EdDSA keys. Other subkeys are harmless:
 * they either have a fixed size or are never used by OpenPGP.js (DSA, ElGamal).
 */
function checkKeyPacket({ tag, body }: Packet, field: string): number {
  const version = body.readUInt8(0);
  const algorithm = body.readUInt8(5);
  const isPrimary = tag === tags.publicKey;
  if (isPrimary && version !== 4 && version !== 6) throw fieldError(field, 'must be public keys of version 4 or 6');
  const key = body.subarray(version === 4 ? 6 : 10);
  let length = key.length;
  if (algorithms.rsa.includes(algorithm)) {
    const n = readMpi(key, 0);
    const e = readMpi(key, 2 + n.length);
    checkRsaKeyComponents({ n, e }, field);
    length = 4 + n.length + e.length;
  } else if (algorithm === algorithms.ecdsa || algorithm === algorithms.legacyEd25519) {
    const oidEnd = 1 + key.readUInt8(0);
    const point = readMpi(key, oidEnd);
    if (algorithm === algorithms.legacyEd25519) checkEdwardsPoint('Ed25519', point.subarray(1), field);
    length = oidEnd + 2 + point.length;
  } else if (algorithm === algorithms.ed25519) checkEdwardsPoint('Ed25519', key, field);
  else if (algorithm === algorithms.ed448) checkEdwardsPoint('Ed448', key, field);
  else if (isPrimary) throw fieldError(field, unsupportedAlgorithmMessage);
  // Reject non-canonical packets. OpenPGP.js re-encodes a packet before computing its key ID. For a non-canonical
  // packet, that ID would differ from the result of `computeKeyId`.
  if (length !== key.length || (version === 6 && body.readUInt32BE(6) !== length))
    throw new RangeError('non-canonical key packet');
  return algorithm;
}

function readMpi(bytes: Buffer, at: number): Buffer {
  const bits = bytes.readUInt16BE(at);
  if (bytes.readUInt8(at + 2) >> ((bits - 1) % 8) !== 1) throw new RangeError('non-canonical integer');
  return readBytes(bytes, at + 2, Math.ceil(bits / 8));
}

function readBytes(bytes: Buffer, at: number, length: number): Buffer {
  if (at + length > bytes.length) throw new RangeError('truncated packet');
  return bytes.subarray(at, at + length);
}

/** Computes an OpenPGP key ID (RFC 9580, section 5.5.4). */
function computeKeyId(body: Buffer): Buffer {
  const length = [body.length >> 8, body.length & 0xff];
  return body[0] === 4
    ? hash('sha1', Buffer.from([0x99, ...length, ...body]), 'buffer').subarray(-8)
    : hash('sha256', Buffer.from([0x9b, 0, 0, ...length, ...body]), 'buffer').subarray(0, 8);
}

function splitPackets(bytes: Buffer, field: string): readonly Packet[] {
  const packets: Packet[] = [];
  for (let at = 0; at < bytes.length;) {
    const { tag, start, length } = readHeader(bytes.subarray(at));
    packets.push({ tag, body: readBytes(bytes, at + start, length) });
    if (packets.length > pgpPacketsMax || (length > pgpPacketBytesMax && !opaqueTags.has(tag)))
      throw fieldError(field, `must have at most ${pgpPacketsMax} packets of at most ${pgpPacketBytesMax} bytes`);
    at += start + length;
  }
  return packets;
}

/**
 * Parses a packet header (RFC 9580, section 4.2). Rejects partial and indeterminate lengths, which only data packets
 * may use.
 */
function readHeader(bytes: Buffer): { readonly tag: number; readonly start: number; readonly length: number } {
  const first = bytes.readUInt8(0);
  const second = bytes.readUInt8(1);
  if (first >= 0xc0) {
    const tag = first & 0x3f;
    if (second < 192) return { tag, start: 2, length: second };
    if (second < 224) return { tag, start: 3, length: ((second - 192) << 8) + bytes.readUInt8(2) + 192 };
    if (second === 255) return { tag, start: 6, length: bytes.readUInt32BE(2) };
  } else if (first >= 0x80 && (first & 3) !== 3) {
    const size = 1 << (first & 3);
    return { tag: (first >> 2) & 0x0f, start: 1 + size, length: bytes.readUIntBE(1, size) };
  }
  throw new RangeError('invalid packet header');
}
