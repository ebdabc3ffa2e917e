import type { JsonObject } from '@lockstep/contract/json';
import type { Secret } from '@lockstep/contract/secret';
import { encryptedFor, type PgpKey } from '@lockstep/seal/pgp-keys';
import type { Random } from '@lockstep/seal/random';
import type { ShareQuorum } from './share-quorum.ts';

/** Of a token, which the one-time password must cover. */
export const otpLength = 36;

const letters = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';

/** A one-time password of letters and digits, each as likely as any other. */
export function drawOtp(random: Random): string {
  let otp = '';
  while (otp.length < otpLength) {
    const [byte = 255] = random(1);
    // 248 is the largest multiple of 62 in a byte: what is above would make some letters likelier.
    if (byte < 4 * letters.length) otp += letters.charAt(byte % letters.length);
  }
  return otp;
}

/** What makes the token readable to who began only. */
type Cover = { readonly otp: string } | PgpKey;

/** A new root token for operators who have lost theirs: they prove by their shares that they may. */
export class RootGeneration {
  readonly quorum: ShareQuorum;
  readonly #cover: Cover;
  readonly #createToken: () => Promise<Secret>;

  constructor(quorum: ShareQuorum, of: { readonly cover: Cover; readonly createToken: () => Promise<Secret> }) {
    this.quorum = quorum;
    this.#cover = of.cover;
    this.#createToken = of.createToken;
  }

  /** Only who began is told the password, once. */
  started(): JsonObject {
    return 'otp' in this.#cover ? { ...this.status(), otp: this.#cover.otp } : this.status();
  }

  status(): JsonObject {
    const { nonce, given: progress, needed: required } = this.quorum;
    const told = generationStatus({ nonce, progress, required });
    return 'otp' in this.#cover ? told : { ...told, pgp_fingerprint: this.#cover.fingerprint, otp_length: 0 };
  }

  /** With the last share needed it answers the token, which only the one-time password makes readable. */
  async update(share: string): Promise<{ readonly reply: JsonObject; readonly isOver: boolean }> {
    if (!this.quorum.give(share)) return { reply: { ...this.status(), otp_length: 0 }, isOver: false };
    const token = await this.#createToken();
    const encoded =
      'otp' in this.#cover
        ? covered(token, this.#cover.otp)
        : (await encryptedFor(this.#cover, token.reveal())).toString('base64');
    token.wipe();
    const { needed } = this.quorum;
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

/** As Vault tells it, also while there is none. */
export function generationStatus(of: {
  readonly nonce: string;
  readonly progress: number;
  readonly required: number;
}): JsonObject {
  return {
    nonce: of.nonce,
    started: of.nonce !== '',
    progress: of.progress,
    required: of.required,
    complete: false,
    encoded_token: '',
    encoded_root_token: '',
    pgp_fingerprint: '',
    otp: '',
    otp_length: otpLength,
  };
}

/** Exclusive or, in base64 without padding, as Vault's clients decode it. */
function covered(token: Secret, otp: string): string {
  const bytes = token.reveal();
  if (bytes.length !== otp.length) throw new Error('invariant broken: a one-time password is as long as a token');
  const password = Buffer.from(otp);
  return Buffer.from(bytes.map((byte, at) => byte ^ (password[at] ?? 0)))
    .toString('base64')
    .replaceAll('=', '');
}
