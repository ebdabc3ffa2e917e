import type { Capability } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { bool, message, repeatedText, text, uint } from '@lockstep/contract/wire';
import { ClientHeldValueEncryptor, type KeyringSource } from '../client-held-value-encryptor.ts';

/** A denied request: its caller, its path and the capabilities it required. */
export interface Denial {
  /** Time of the denial on the cluster's clock, in milliseconds since the Unix epoch. */
  readonly atMs: number;
  readonly accessor: string;
  readonly displayName: string;
  /**
   * The caller's policy names. Empty if they do not fit in the denial id; the token's current policies are then used.
   */
  readonly policies: readonly string[];
  /** The path checked against policies. Empty if it is too long to encode in the denial id. */
  readonly path: string;
  /** The capabilities that would have allowed the request. Any one of them is enough. */
  readonly anyOf: readonly Capability[];
  readonly needsSudo: boolean;
  /** The violated parameter constraint, if any. Parameter values are never included. */
  readonly broken: string;
  /** The equivalent path whose rule refused the request, if any. Empty too if it is too long to encode. */
  readonly equivalentPath: string;
  /** Id of the request's namespace, to which `path` is relative. Empty for root. */
  readonly namespace: string;
  /** Id of the token's namespace. Empty for root. */
  readonly tokenNamespace: string;
}

// This format must stay compatible: a node with a different build may decode the id.
const denialWire = message({
  atMs: uint(1),
  accessor: text(2),
  displayName: text(3),
  policies: repeatedText(4),
  path: text(5),
  anyOf: repeatedText(6),
  needsSudo: bool(7),
  broken: text(8),
  namespace: text(9),
  tokenNamespace: text(10),
  equivalentPath: text(11),
});

/** Size limits for the fields encoded in the id of a denied request. The id must fit in a gRPC status message. */
const denialPathBytesMax = 320;
const policyBytesMax = 192;
const nameBytesMax = 64;
/** Room for two capabilities, `needsSudo`, and the path's tag, length and trailing slash. */
const routeBytesMax = 22;
/** Maximum length of the encrypted id that identifies a denied request. It leaves room for future fields. */
export const denialIdLengthMax = 2048;

/** Creates and decodes the encrypted ids in permission errors. Only an unsealed node of this cluster can read them. */
export class DenialIdCodec {
  readonly #sealer: ClientHeldValueEncryptor;

  constructor(sealController: KeyringSource) {
    this.#sealer = new ClientHeldValueEncryptor(sealController, 'denial');
  }

  /**
   * The capabilities and the canonical path depend on the route, so their size would reveal whether a mount exists. The
   * plaintext is therefore padded to a size that depends only on the caller and on the path that it sent.
   */
  createId(denied: Denial, requestPath: string): string {
    const bounded: Denial = {
      ...denied,
      displayName: fits([denied.displayName], nameBytesMax) ? denied.displayName : '',
      policies: fits(denied.policies, policyBytesMax) ? denied.policies : [],
      path: fits([denied.path], denialPathBytesMax) ? denied.path : '',
      equivalentPath: fits([denied.path, denied.equivalentPath], denialPathBytesMax) ? denied.equivalentPath : '',
      broken: fits([denied.broken], nameBytesMax * 2) ? denied.broken : 'a parameter is not allowed',
    };
    const encoded = denialWire.encode(bounded);
    const callerBytes = denialWire.encode({ ...bounded, path: '', anyOf: [], needsSudo: false }).length;
    const size = callerBytes + Math.min(Buffer.byteLength(requestPath), denialPathBytesMax) + routeBytesMax;
    // No field's tag is zero, so leading zeros are unambiguous.
    const padded = Buffer.concat([Buffer.alloc(Math.max(0, size - encoded.length)), encoded]);
    return this.#sealer.seal(padded).toString('base64url');
  }

  /** Decrypts a denial id. Throws `invalid-input` if this cluster did not issue it. */
  open(id: string): Denial {
    try {
      const padded = this.#sealer.open(Buffer.from(id.trim(), 'base64url'));
      const opened = denialWire.decode(padded.subarray(padded.findIndex((byte) => byte !== 0)));
      return { ...opened, anyOf: opened.anyOf.map((name) => name as Capability) };
    } catch (cause) {
      if (cause instanceof LockstepError && cause.code === 'sealed') throw cause;
      throw createInvalidDenialIdError(cause);
    }
  }
}

export function createInvalidDenialIdError(cause?: unknown): LockstepError {
  return fieldError('id', 'is incomplete, or was not issued by this cluster', { cause });
}

function fits(texts: readonly string[], bytes: number): boolean {
  return texts.reduce((sum, item) => sum + Buffer.byteLength(item) + 2, 0) <= bytes;
}
