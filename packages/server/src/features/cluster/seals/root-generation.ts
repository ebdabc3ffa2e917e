import type { JsonObject } from '@lockstep/contract/json';
import type { Secret } from '@lockstep/contract/secret';
import { encryptWithPgp, type PgpKey } from '@lockstep/seal/pgp-keys';
import type { Random } from '@lockstep/seal/random';
import type { KeyShareQuorum } from './share-quorum.ts';

/** Length of the one-time password. Equals the length of a token, because the two are XORed. */
export const rootTokenOtpLength = 36;

const alphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';

/** Generates a uniformly random alphanumeric one-time password. */
export function generateOtp(random: Random): string {
  let otp = '';
  while (otp.length < rootTokenOtpLength) {
    const [byte = 255] = random(1);
    // Reject bytes from 248 (4 × 62) upward to avoid modulo bias.
    if (byte < 4 * alphabet.length) otp += alphabet.charAt(byte % alphabet.length);
  }
  return otp;
}

/** One-time password or PGP key that makes the token readable only to the operator who started the attempt. */
type TokenProtection = { readonly otp: string } | PgpKey;

/** A generate-root attempt, which creates a root token once a quorum of key shares is submitted. */
export class RootTokenGeneration {
  readonly quorum: KeyShareQuorum;
  readonly #protection: TokenProtection;
  readonly #createToken: () => Promise<Secret>;

  constructor(
    quorum: KeyShareQuorum,
    options: { readonly protection: TokenProtection; readonly createToken: () => Promise<Secret> },
  ) {
    this.quorum = quorum;
    this.#protection = options.protection;
    this.#createToken = options.createToken;
  }

  /** Returns the status for the initiating request, the only response that includes the one-time password. */
  initialStatus(): JsonObject {
    return 'otp' in this.#protection ? { ...this.status(), otp: this.#protection.otp } : this.status();
  }

  status(): JsonObject {
    const { nonce, submitted: progress, threshold: required } = this.quorum;
    const status = buildGenerateRootStatus({ nonce, progress, required });
    return 'otp' in this.#protection
      ? status
      : { ...status, pgp_fingerprint: this.#protection.fingerprint, otp_length: 0 };
  }

  /** Submits a share. At the threshold, returns the root token, encrypted with the one-time password or PGP key. */
  async update(share: string): Promise<{ readonly reply: JsonObject; readonly isOver: boolean }> {
    if (!this.quorum.submit(share)) return { reply: { ...this.status(), otp_length: 0 }, isOver: false };
    const token = await this.#createToken();
    const encoded =
      'otp' in this.#protection
        ? encodeWithOtp(token, this.#protection.otp)
        : (await encryptWithPgp(this.#protection, token.reveal())).toString('base64');
    token.wipe();
    const { threshold: needed } = this.quorum;
    const done = {
      progress: needed,
      complete: true,
      encoded_token: encoded,
      encoded_root_token: encoded,
      otp_length: 0,
    };
    return { reply: { ...this.status(), ...done }, isOver: true };
  }
}

/** Builds the generate-root status in Vault's format. An empty nonce means that no attempt is in progress. */
export function buildGenerateRootStatus(options: {
  readonly nonce: string;
  readonly progress: number;
  readonly required: number;
}): JsonObject {
  return {
    nonce: options.nonce,
    started: options.nonce !== '',
    progress: options.progress,
    required: options.required,
    complete: false,
    encoded_token: '',
    encoded_root_token: '',
    pgp_fingerprint: '',
    otp: '',
    otp_length: rootTokenOtpLength,
  };
}

/** XORs the token with the one-time password and encodes it as unpadded base64, as Vault clients expect. */
function encodeWithOtp(token: Secret, otp: string): string {
  const bytes = token.reveal();
  if (bytes.length !== otp.length)
    throw new Error('invariant broken: the one-time password and the token must have the same length');
  const password = Buffer.from(otp);
  return Buffer.from(bytes.map((byte, index) => byte ^ (password[index] ?? 0)))
    .toString('base64')
    .replaceAll('=', '');
}
