// The messages between a node and the child process that has loaded a PKCS#11 library.

/** Selects the one token that matches every member that is not empty. */
export interface TokenSelector {
  readonly label: string;
  readonly serial: string;
  /** A decimal number, or a hexadecimal one that starts with `0x`. See {@link isSlotNumber}. */
  readonly slot: string;
}

/** Selects the one key that matches every member that is not empty. */
export interface KeySelector {
  readonly label: string;
  /** `CKA_ID` in hexadecimal. */
  readonly id: string;
}

export const cipherNames = [
  'aes-gcm',
  'rsa-oaep-sha1',
  'rsa-oaep-sha224',
  'rsa-oaep-sha256',
  'rsa-oaep-sha384',
  'rsa-oaep-sha512',
] as const;
export type CipherName = (typeof cipherNames)[number];

/** The operations on a token. Each one refuses a secret or private key that is extractable or not sensitive. */
export interface TokenOperations {
  readonly logIn: (nothing: undefined) => undefined;
  /** Returns the public half of a signing key as a JWK (RFC 7517). */
  readonly readPublicKey: (key: KeySelector) => { readonly [name: string]: string };
  /** `data` is a digest, or the message for Ed25519. An ECDSA signature is r followed by s. */
  readonly sign: (request: {
    readonly key: KeySelector;
    readonly keyType: 'rsa' | 'ec' | 'ed25519';
    readonly hash: string | null;
    readonly isPss: boolean;
    readonly data: Uint8Array;
  }) => Uint8Array;
  /** Uses the first of `ciphers` for which the token has a key. */
  readonly encrypt: (request: {
    readonly key: KeySelector;
    readonly ciphers: readonly CipherName[];
    readonly plaintext: Uint8Array;
  }) => { readonly cipher: CipherName; readonly ciphertext: Uint8Array };
  readonly decrypt: (request: {
    readonly key: KeySelector;
    readonly cipher: CipherName;
    readonly ciphertext: Uint8Array;
  }) => Uint8Array;
}

export interface ChildRequest {
  readonly token: TokenSelector;
  readonly pin: Uint8Array;
  readonly operation: keyof TokenOperations;
  readonly argument: unknown;
  /** If false, the child process responds with `loginTo` instead of sending the PIN to the token. */
  readonly mayLogIn: boolean;
}

export type ChildResponse =
  | { readonly result: unknown }
  /** The token's own serial number and label, which are the same for every node and selector. */
  | { readonly loginTo: string }
  | { readonly reason: Pkcs11Failure; readonly message: string };

/** A later attempt may succeed only after `unavailable`. */
export type Pkcs11Failure = 'unavailable' | 'misconfigured' | 'wrong-pin';

/** A failed operation. The message names the library, token or key, and never contains a PIN. */
export class Pkcs11Error extends Error {
  readonly reason: Pkcs11Failure;

  constructor(reason: Pkcs11Failure, message: string) {
    super(message);
    this.name = 'Pkcs11Error';
    this.reason = reason;
  }
}

export function isSlotNumber(text: string): boolean {
  return /^(?:\d{1,19}|0x[0-9a-f]{1,16})$/i.test(text);
}

/** Reports whether a text is a `CKA_ID` in hexadecimal, which may start with `0x`. */
export function isKeyId(text: string): boolean {
  return /^(?:0x)?(?:[0-9a-f]{2})+$/i.test(text);
}

export function describeToken({ label, serial, slot }: TokenSelector): string {
  const parts = [label && `"${label}"`, serial && `with serial ${serial}`, slot && `in slot ${slot}`];
  return `token ${parts.filter((part) => part !== '').join(' ')}`;
}
