import { outputBytesMax } from '../limits.ts';
import { type KeySelector, Pkcs11Error } from '../protocol.ts';
import { type Cryptoki, CryptokiError, readWords, wordBytes } from './cryptoki.ts';

const objectClasses = { public: 2, private: 3, secret: 4 } as const;
export type KeyClass = keyof typeof objectClasses;

const attributes = {
  CKA_CLASS: 0x0,
  CKA_LABEL: 0x3,
  CKA_KEY_TYPE: 0x100,
  CKA_ID: 0x102,
  CKA_SENSITIVE: 0x103,
  CKA_ENCRYPT: 0x104,
  CKA_DECRYPT: 0x105,
  CKA_SIGN: 0x108,
  CKA_MODULUS: 0x120,
  CKA_PUBLIC_EXPONENT: 0x122,
  CKA_EXTRACTABLE: 0x162,
  CKA_EC_PARAMS: 0x180,
  CKA_EC_POINT: 0x181,
  CKA_ALWAYS_AUTHENTICATE: 0x202,
} as const;
type Attribute = keyof typeof attributes;

/** Values of `CKA_KEY_TYPE`. */
const keyTypes = { rsa: 0x0, ec: 0x3, aes: 0x1f, ed25519: 0x40 } as const;
export type KeyType = keyof typeof keyTypes;

/** Curves by their `CKA_EC_PARAMS`, which is an OID or, for Ed25519, may be a name. */
const curves: { readonly [hex: string]: { readonly crv: string; readonly pointBytes: number } } = {
  '06082a8648ce3d030107': { crv: 'P-256', pointBytes: 65 },
  '06052b81040022': { crv: 'P-384', pointBytes: 97 },
  '06052b81040023': { crv: 'P-521', pointBytes: 133 },
  '06032b6570': { crv: 'Ed25519', pointBytes: 32 },
  '130c656477617264733235353139': { crv: 'Ed25519', pointBytes: 32 },
};

export interface TokenKey {
  readonly handle: bigint;
  readonly type: KeyType;
}

/** No key matches. The key may not exist, or the library may have lost its token without ending the session. */
export class MissingKeyError extends Pkcs11Error {
  constructor(name: string) {
    super('misconfigured', `the token has no ${name}`);
  }
}

/** Finds keys in a session, and reads their attributes. No handle is cached, because an operator may replace a key. */
export class TokenKeys {
  readonly #cryptoki: Cryptoki;
  readonly #session: bigint;

  constructor(cryptoki: Cryptoki, session: bigint) {
    this.#cryptoki = cryptoki;
    this.#session = session;
  }

  /** Returns the handles of up to two matching keys. */
  find(keyClass: KeyClass, { label, id }: KeySelector): readonly bigint[] {
    const { call, pack } = this.#cryptoki;
    const values: readonly (readonly [Attribute, Buffer])[] = [
      ['CKA_CLASS', pack(objectClasses[keyClass])],
      ['CKA_LABEL', Buffer.from(label)],
      ['CKA_ID', Buffer.from(id, 'hex')],
    ];
    const given = values.filter(([, value]) => value.length > 0);
    const template = pack(...given.flatMap(([name, value]) => [attributes[name], value, value.length]));
    const handles = pack(0, 0);
    const count = pack(0);
    call('C_FindObjectsInit', this.#session, template, given.length);
    call('C_FindObjects', this.#session, handles, 2, count);
    call('C_FindObjectsFinal', this.#session);
    return readWords(handles, count);
  }

  /** Returns the only matching key. It must have one of `types`, allow `uses`, and be unable to leave the token. */
  require(keyClass: KeyClass, selector: KeySelector, types: readonly KeyType[], uses: readonly Attribute[]): TokenKey {
    const handle = this.#requireOne(keyClass, selector);
    const name = describeKey(keyClass, selector);
    const value = this.#read(handle, 'CKA_KEY_TYPE').readUInt32LE();
    const type = types.find((allowed) => keyTypes[allowed] === value);
    if (type === undefined)
      throw new Pkcs11Error('misconfigured', `${name} has the wrong type; it must be ${types.join(' or ')}`);
    for (const attribute of ['CKA_EXTRACTABLE', 'CKA_SENSITIVE', ...uses] as const) {
      const expected = attribute !== 'CKA_EXTRACTABLE';
      if ((this.#read(handle, attribute).readUInt8() !== 0) !== expected)
        throw new Pkcs11Error('misconfigured', `${name} must have ${attribute} set to ${expected}`);
    }
    return { handle, type };
  }

  /** Reports whether a private key needs the PIN for each use, as the signing key of a PIV card does. */
  needsOwnLogin(handle: bigint): boolean {
    try {
      return this.#read(handle, 'CKA_ALWAYS_AUTHENTICATE').some(Boolean);
    } catch (error) {
      // Some tokens do not know the attribute. The operation itself reports any other failure.
      if (error instanceof CryptokiError) return false;
      throw error;
    }
  }

  /** Returns the public half of a private key as a JWK. */
  readPublicKey({ handle, type }: TokenKey, selector: KeySelector): { readonly [name: string]: string } {
    const encode = (bytes: Buffer): string => bytes.toString('base64url');
    if (type === 'rsa') {
      const n = this.#read(handle, 'CKA_MODULUS');
      const e = this.#read(handle, 'CKA_PUBLIC_EXPONENT');
      return { kty: 'RSA', n: encode(n), e: encode(e) };
    }
    const curve = curves[this.#read(handle, 'CKA_EC_PARAMS').toString('hex')];
    if (curve === undefined)
      throw new Pkcs11Error(
        'misconfigured',
        `${describeKey('private', selector)} must use the curve P-256, P-384, P-521 or Ed25519`,
      );
    // The halves of a pair have the same ID by convention, but not always the same label.
    const id = this.#read(handle, 'CKA_ID').toString('hex');
    const byId = id === '' ? [] : this.find('public', { label: '', id });
    const publicKey = (byId.length === 1 ? byId[0] : undefined) ?? this.#requireOne('public', selector);
    // Most tokens wrap the point in an OCTET STRING, but not all.
    const point = this.#read(publicKey, 'CKA_EC_POINT').subarray(-curve.pointBytes);
    if (type === 'ed25519') return { kty: 'OKP', crv: curve.crv, x: encode(point) };
    const middle = (point.length + 1) / 2;
    return { kty: 'EC', crv: curve.crv, x: encode(point.subarray(1, middle)), y: encode(point.subarray(middle)) };
  }

  #requireOne(keyClass: KeyClass, selector: KeySelector): bigint {
    const [handle, other] = this.find(keyClass, selector);
    const name = describeKey(keyClass, selector);
    if (handle === undefined) throw new MissingKeyError(name);
    if (other !== undefined) throw new Pkcs11Error('misconfigured', `the token has more than one ${name}`);
    return handle;
  }

  #read(handle: bigint, attribute: Attribute): Buffer {
    const value = Buffer.alloc(outputBytesMax);
    const template = this.#cryptoki.pack(attributes[attribute], value, value.length);
    this.#cryptoki.call('C_GetAttributeValue', this.#session, handle, template, 1);
    return value.subarray(0, Number(template.readBigUInt64LE(2 * wordBytes)));
  }
}

function describeKey(keyClass: KeyClass, { label, id }: KeySelector): string {
  return [`${keyClass} key`, label && `"${label}"`, id && `with ID ${id}`].filter((part) => part !== '').join(' ');
}
